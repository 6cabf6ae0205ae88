// Requests to the server, with the user's token.

import { connect, type Details, data, Problem, type Schemas } from "../client/src";

export { type Details, data, Problem, type Schemas };

const TOKEN = "genomdb.token";
const RENEWAL = "genomdb.renewal";

/** The event of `window` when the server refuses the token. */
export const REFUSED = "genomdb-refused";

/** The reason why the login was not renewed. */
export let renewalFailure: Details | undefined;

export type User = Schemas["User"];

export function detailsOf(error: unknown): Details {
  if (error instanceof Problem) return error.details;
  return { detail: error instanceof Error ? error.message : String(error) };
}

/** Keeps a token until the tab is closed. A cookie would also go to other servers of the same host. */
export function setToken(token: string | undefined): void {
  sessionStorage.removeItem(RENEWAL);
  renewalFailure = undefined;
  if (token) sessionStorage.setItem(TOKEN, token);
  else sessionStorage.removeItem(TOKEN);
}

/** Keeps the token of a single sign-on, which is renewed when most of its time has passed. */
export function setLogin({ token, expires_in, refresh_token }: Schemas["LoginToken"]): void {
  setToken(token);
  const dueAt = Date.now() + expires_in * 750;
  if (refresh_token) sessionStorage.setItem(RENEWAL, JSON.stringify({ refresh_token, dueAt }));
}

/** The renewal under way: a provider may accept a refresh token only once. */
let renewing: Promise<void> | undefined;

/** Renews the token of a single sign-on, if that is due. After a failure the old one stays, and may still be valid. */
export function renewLogin(): Promise<void> | undefined {
  const { refresh_token, dueAt } = JSON.parse(sessionStorage.getItem(RENEWAL) ?? "{}");
  if (renewing || !refresh_token || Date.now() < dueAt) return renewing;
  sessionStorage.setItem(RENEWAL, JSON.stringify({ refresh_token, dueAt: Date.now() + 5000 }));
  renewing = data(api.POST("/v1/login/token", { body: { refresh_token } }))
    .then(setLogin, (error) => {
      if (detailsOf(error).status !== 503) renewalFailure = detailsOf(error);
    })
    .finally(() => {
      renewing = undefined;
    });
  return renewing;
}

export function authorization(): { Authorization?: string } {
  const token = sessionStorage.getItem(TOKEN);
  return token ? { Authorization: `Bearer ${token}` } : {};
}

async function send(request: Request): Promise<Response> {
  // A DELETE is also sent while the page closes, and must not wait.
  if (request.method !== "DELETE" && !request.url.endsWith("/v1/login/token")) await renewLogin();
  const { Authorization } = authorization();
  if (Authorization && !request.headers.has("Authorization"))
    request.headers.set("Authorization", Authorization);
  const response = await fetch(request, {
    // With credentials, the browser would react to a 401 with a dialog of its own.
    credentials: "omit",
    cache: "no-store",
    keepalive: request.method === "DELETE",
  }).catch(() => {
    throw new Problem({ detail: "the server does not respond", code: "unreachable" });
  });
  if (response.ok) return response;
  throw refusal(response.status, await response.text());
}

/** The routes of the server, with their types. A call throws a {@link Problem} unless it succeeds. */
export const api = connect(".", { fetch: send });

/** Sends a request for a file, a stream, or a URL that the server gave; a body makes it a POST. */
export function request(
  path: string,
  { body, headers, signal }: { body?: object; headers?: Record<string, string>; signal?: AbortSignal } = {},
): Promise<Response> {
  const posted = body && { method: "POST", body: JSON.stringify(body) };
  return send(
    new Request(path, {
      ...posted,
      headers: { ...(body && { "Content-Type": "application/json" }), ...headers },
      signal,
    }),
  );
}

export function refusal(status: number, body: string): Problem {
  if (status === 401) dispatchEvent(new Event(REFUSED));
  return Problem.of(status, body);
}
