// Requests to the server, with the user's token.

const TOKEN = "genomdb.token";

/** The event of `window` when the server refuses the token. */
export const REFUSED = "genomdb-refused";

export interface User {
  name: string;
  role: "reader" | "writer" | "admin";
  limits: Record<string, string>;
}

/** An error as the server describes it. `offset` and `end` count bytes of the statement. */
export interface Details {
  detail: string;
  status?: number;
  code?: string;
  hint?: string;
  offset?: number;
  end?: number;
}

export class Problem extends Error {
  constructor(readonly details: Details) {
    super(details.detail);
  }
}

export function detailsOf(error: unknown): Details {
  if (error instanceof Problem) return error.details;
  return { detail: error instanceof Error ? error.message : String(error) };
}

/** Keeps a token until the tab is closed. A cookie would also go to other servers of the same host. */
export function setToken(token: string | undefined): void {
  if (token) sessionStorage.setItem(TOKEN, token);
  else sessionStorage.removeItem(TOKEN);
}

export function authorization(): { Authorization?: string } {
  const token = sessionStorage.getItem(TOKEN);
  return token ? { Authorization: `Bearer ${token}` } : {};
}

interface Options {
  /** By default POST with a body, and GET without. */
  method?: "DELETE";
  body?: object;
  headers?: Record<string, string>;
  signal?: AbortSignal;
}

/** Sends a request; throws a {@link Problem} unless it succeeds. */
export async function request(
  path: string,
  { method, body, headers, signal }: Options = {},
): Promise<Response> {
  const response = await fetch(path, {
    method: method ?? (body ? "POST" : "GET"),
    body: body && JSON.stringify(body),
    headers: { ...authorization(), ...(body && { "Content-Type": "application/json" }), ...headers },
    // With credentials, the browser would answer a 401 with a dialog of its own.
    credentials: "omit",
    cache: "no-store",
    keepalive: method === "DELETE",
    signal,
  }).catch(() => {
    throw new Problem({ detail: "the server does not respond", code: "unreachable" });
  });
  if (response.ok) return response;
  throw refusal(response.status, await response.text());
}

export async function json<T>(path: string, options?: Options): Promise<T> {
  return (await request(path, options)).json();
}

/** Reads the body of a failed request: a problem, an error of htsget, or the words of a proxy. */
export function refusal(status: number, body: string): Problem {
  if (status === 401) dispatchEvent(new Event(REFUSED));
  const unknown = `the server responded with status ${status}`;
  try {
    const said = JSON.parse(body);
    return new Problem({ detail: said.htsget?.message ?? unknown, ...said, status });
  } catch {
    return new Problem({ detail: unknown, status });
  }
}
