// A client of the HTTP API. `npm run generate -- URL/openapi.json` writes its types.

import createClient, { type Client } from "openapi-fetch";
import type { components, paths } from "./openapi.generated.js";

export type Schemas = components["schemas"];

/** An error as the server describes it. `offset` and `end` count bytes of the statement. */
export type Details = { detail: string } & {
  [Name in keyof Schemas["Problem"]]?: NonNullable<Schemas["Problem"][Name]>;
};

export class Problem extends Error {
  constructor(readonly details: Details) {
    super(details.detail);
  }

  /** Reads the body of a failed request: a problem, an error of htsget, or the page of a proxy. */
  static of(status: number, body: string): Problem {
    const unknown = `the server responded with status ${status}`;
    try {
      const sent = JSON.parse(body);
      return new Problem({ detail: sent.htsget?.message ?? unknown, ...sent, status });
    } catch {
      return new Problem({ detail: unknown, status });
    }
  }
}

export interface Options {
  token?: string;
  fetch?: (request: Request) => Promise<Response>;
}

export type Parameter = string | number | boolean | null;

export interface Result<Row> {
  rows: Row[];
  schema: { name: string; type: string; nullable: boolean }[];
  warnings: Schemas["QueryWarning"][];
  /** The report of a statement without rows. */
  message?: string;
}

/** Each call throws a {@link Problem} if the server refuses it. */
export interface Database extends Client<paths> {
  query<Row = Record<string, unknown>>(
    query: string,
    params?: Parameter[],
    signal?: AbortSignal,
  ): Promise<Result<Row>>;
}

export function connect(baseUrl: string, { token, fetch }: Options = {}): Database {
  const client = createClient<paths>({
    baseUrl,
    fetch,
    headers: token ? { Authorization: `Bearer ${token}` } : {},
  });
  client.use({
    async onResponse({ response }): Promise<void> {
      if (response.status >= 400) throw Problem.of(response.status, await response.text());
    },
  });
  const query: Database["query"] = async (query, params, signal) => {
    const body = { query, params, format: "json" };
    const { data = "", response } = await client.POST("/v1/query", { body, signal, parseAs: "text" });
    const warnings = JSON.parse(response.headers.get("X-GenomDB-Warnings") ?? "[]");
    return { rows: [], schema: [], warnings, ...JSON.parse(exact(data)) };
  };
  return { ...client, query };
}

/** Returns the body of a response that has one. */
export async function data<T>(call: Promise<{ data?: T }>): Promise<T> {
  const { data } = await call;
  if (data === undefined) throw new Problem({ detail: "the response is empty" });
  return data;
}

/** Refuses JSON with an integer that a JavaScript number would round. */
function exact(json: string): string {
  for (const [, digits] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[:,[](-?\d{16,})(?=[,\]}])/g)) {
    if (digits && !Number.isSafeInteger(Number(digits)))
      throw new Problem({ detail: `${digits} does not fit a JavaScript number`, hint: "cast it to TEXT" });
  }
  return json;
}
