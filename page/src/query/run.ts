// Runs statements. Their rows stay on the server, and the page fetches those that it shows.

import { indexAt, subquery, withoutLimit } from "../gql";
import { type Cell, type Column, parseLines } from "../rows";
import { api, type Details, data, detailsOf, Problem, request, type Schemas } from "../server";
import type { Shown } from "./fields";
import { beginSession, noteReport, sessionHeaders } from "./session";

const POLL_MS_MAX = 400;

export type Checked = Omit<Schemas["CheckedScript"], "problem"> & { problem?: Details | null };
export type Progress = Schemas["ListedQuery"];
export type Warning = Schemas["QueryWarning"];

/** The order that a click on a heading gave to the rows of `query`. */
export interface Sort {
  query: string;
  column: Shown;
  isDescending: boolean;
}

export function isSortedBy(sort: Sort | undefined, { index, field }: Shown): boolean {
  return sort?.column.index === index && sort.column.field === field;
}

/** The result of a statement, as far as it is there. */
export interface StatementResult {
  progress: Progress;
  statement: string;
  isQuery: boolean;
  isComplete: boolean;
  sort?: Sort;
  /** Undefined before the first rows, and for statements without any. */
  columns?: Column[];
  rows: number;
  message?: string;
  /** The warnings of the script so far, each with the text that causes it. */
  warnings: (Warning & { cause: string })[];
}

export function check(query: string): Promise<Checked> {
  return data(api.POST("/v1/check", { body: { query }, headers: sessionHeaders() })) as Promise<Checked>;
}

/** The run of a script: one statement after the other, up to the first that fails. */
export class Run {
  private result?: StatementResult;
  private isStopped = false;

  constructor(private readonly onResult: (result: StatementResult) => void) {}

  /** Runs the statements; the offset of an error counts from the beginning of the script. */
  async all(script: string, { statements, problem }: Checked): Promise<void> {
    if (problem) throw new Problem(problem);
    for (const { offset, end, kind, needs_session } of statements) {
      try {
        if (needs_session) await beginSession();
        await this.one(script.slice(indexAt(script, offset), indexAt(script, end)), kind === "query");
      } catch (error) {
        const details = detailsOf(error);
        if (details.offset === undefined) throw error;
        throw new Problem({ ...details, offset: offset + details.offset, end: offset + (details.end ?? 0) });
      }
    }
  }

  /** Runs a query again, in another order. */
  async sorted(sort: Sort): Promise<void> {
    const { index, field, expression } = sort.column;
    const order = `${field === undefined ? index + 1 : expression} ${sort.isDescending ? "DESC" : "ASC"} NULLS LAST`;
    const { all, clause } = withoutLimit(sort.query);
    await this.one(`SELECT * FROM ${subquery(all)} ORDER BY ${order}${clause}`, true, sort);
  }

  /** Stops the statement that runs. Its outcome still comes: a change may have been made by then. */
  async stop(): Promise<void> {
    this.isStopped = true;
    if (!this.result) return;
    // The statement fails if the query has just ended.
    await api.query(`KILL QUERY '${this.result.progress.id}'`).catch(() => {});
  }

  /** Ends the run for good. */
  discard(): void {
    this.isStopped = true;
    this.free();
  }

  private free(): void {
    // A result that cannot be deleted expires.
    if (this.result)
      api.DELETE("/v1/queries/{id}", { params: { path: this.result.progress } }).catch(() => {});
  }

  async one(statement: string, isQuery: boolean, sort?: Sort): Promise<void> {
    if (this.isStopped) throw new Problem({ detail: "the script was stopped", code: "cancelled" });
    this.free();
    const progress = (await data(
      api.POST("/v1/query", {
        body: { query: statement },
        headers: { Prefer: "respond-async", ...sessionHeaders() },
      }),
    )) as Progress;
    const earlier = this.result?.warnings ?? [];
    this.result = { progress, statement, isQuery, sort, isComplete: false, rows: 0, warnings: earlier };
    if (this.isStopped) await this.stop();
    for (let pause = 5; !this.result.isComplete; pause = Math.min(pause * 1.5, POLL_MS_MAX)) {
      await new Promise((resolve) => setTimeout(resolve, pause));
      const state = await stateOf(progress.id);
      // A busy node forgets the metrics of a query sooner than its result.
      const latest = await data(api.GET("/v1/queries/{id}", { params: { path: progress } })).catch(
        () => progress,
      );
      const own = (latest.warnings ?? []).map((warning) => ({
        ...warning,
        cause: statement.slice(indexAt(statement, warning.offset ?? 0), indexAt(statement, warning.end ?? 0)),
      }));
      this.result = { ...this.result, ...state, progress: latest, warnings: [...earlier, ...own] };
      noteReport(state.message);
      this.onResult(this.result);
    }
  }
}

async function stateOf(id: string): Promise<Partial<StatementResult>> {
  try {
    const response = await request(`v1/queries/${id}/result?format=json&limit=0`);
    const { schema, message } = await response.json();
    const soFar = response.headers.get("X-GenomDB-Result-Rows-So-Far");
    const rows = Number(soFar ?? response.headers.get("X-GenomDB-Result-Rows"));
    return { columns: schema, message, rows, isComplete: soFar === null };
  } catch (error) {
    const { code, status } = detailsOf(error);
    if (code === "running") return {};
    throw status === 404
      ? new Problem({ detail: "the query was stopped elsewhere, or the server has restarted" })
      : error;
  }
}

/** Fetches some rows of a result. */
export async function rowsOf(
  result: StatementResult,
  offset: number,
  limit: number,
  signal?: AbortSignal,
): Promise<Cell[][]> {
  const path = `v1/queries/${result.progress.id}/result?offset=${offset}&limit=${limit}`;
  const response = await request(`${path}&format=csv-quoted`, { signal }).catch((error) => {
    throw detailsOf(error).status === 404 ? new Error("the result has expired; run the query again") : error;
  });
  const lines = parseLines(await response.text()).slice(1);
  if (!lines.some((cells) => cells.length === 1 && cells[0] === "")) return lines;
  // In a single column, CSV writes NULL as an empty string.
  const { rows }: { rows: object[] } = await (await request(`${path}&format=json`, { signal })).json();
  return lines.map((cells, index) =>
    cells[0] === "" && Object.values(rows[index] ?? {})[0] === null ? [null] : cells,
  );
}
