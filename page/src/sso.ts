// Single sign-on: the browser goes to the identity provider, and comes back with a code (PKCE, RFC 7636).

import { api, data, Problem, type Schemas, setLogin } from "./server";

const BEGUN = "genomdb.login-begun";

interface Begun {
  state: string;
  verifier: string;
  /** The view to return to. */
  hash: string;
}

function base64url(bytes: Uint8Array): string {
  const text = btoa(String.fromCharCode(...bytes));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

const random = (): string => base64url(crypto.getRandomValues(new Uint8Array(32)));
const redirectUri = (): string => location.origin + location.pathname;

/** Returns the values for a login; null if the server has no single sign-on. */
export async function loginSettings(): Promise<Schemas["LoginSettings"] | null> {
  try {
    return await data(api.GET("/v1/login"));
  } catch (error) {
    if (error instanceof Problem && error.details.status === 404) return null;
    throw error;
  }
}

/** Leaves the page for the identity provider. */
export async function beginLogin(settings: Schemas["LoginSettings"]): Promise<void> {
  if (!isSecureContext) throw new Error("single sign-on needs the page at an https address");
  if (!settings.authorization_endpoint) throw new Error("the identity provider has no login for browsers");
  const begun: Begun = { state: random(), verifier: random(), hash: location.hash };
  const challenge = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(begun.verifier));
  const url = new URL(settings.authorization_endpoint);
  const fields = {
    response_type: "code",
    client_id: settings.client_id,
    scope: settings.scope,
    redirect_uri: redirectUri(),
    state: begun.state,
    code_challenge: base64url(new Uint8Array(challenge)),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(fields)) url.searchParams.set(name, value);
  sessionStorage.setItem(BEGUN, JSON.stringify(begun));
  location.assign(url);
}

/** Completes the login, if the identity provider has just sent the browser back; returns whether it has. */
export async function finishLogin(): Promise<boolean> {
  const response = new URLSearchParams(location.search);
  if (!response.has("state")) return false;
  const begun: Begun | null = JSON.parse(sessionStorage.getItem(BEGUN) ?? "null");
  sessionStorage.removeItem(BEGUN);
  history.replaceState(null, "", location.pathname);
  if (!begun || begun.state !== response.get("state")) throw new Error("this tab has not begun that login");
  if (begun.hash) location.replace(begun.hash);
  const code = response.get("code");
  if (!code)
    throw new Error(
      `the identity provider refuses: ${response.get("error_description") ?? response.get("error")}`,
    );
  const body = { code, code_verifier: begun.verifier, redirect_uri: redirectUri() };
  const login = await data(api.POST("/v1/login/token", { body }));
  await api.GET("/v1/user", { headers: { Authorization: `Bearer ${login.token}` } });
  setLogin(login);
  return true;
}
