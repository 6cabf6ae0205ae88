// The session of the editor's statements. The first that needs one begins it; the other views run outside of it.

import { api, type Details, data } from "../server";

let id: string | undefined;
let isInTransaction = false;

export function sessionHeaders(): Record<string, string> {
  return id ? { "X-GenomDB-Session": id } : {};
}

export function inTransaction(): boolean {
  return isInTransaction;
}

export async function beginSession(): Promise<void> {
  id ??= (await data(api.POST("/v1/sessions"))).id;
}

export function endSession(): void {
  // A session that cannot be ended expires.
  if (id) api.DELETE("/v1/sessions/{id}", { params: { path: { id } } }).catch(() => {});
  [id, isInTransaction] = [undefined, false];
}

/** Follows the transaction by the report of a statement. */
export function noteReport(message = ""): void {
  if (/^(BEGIN|COMMIT|ROLLBACK)\b/.test(message)) isInTransaction = message === "BEGIN";
}

/** Follows the session by an error that the user sees. */
export function noteProblem({ code, detail }: Details): void {
  if (code === "session_lost") endSession();
  if (/nothing was committed|was rolled back|no transaction in progress/.test(detail))
    isInTransaction = false;
}
