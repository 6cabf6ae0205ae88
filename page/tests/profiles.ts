// Five OpenID providers on loopback, each of which refuses what its documentation says that the real one refuses.

import { createHash, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export const SECRET = "a secret: of the client";
const DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code";
const KEY = generateKeyPairSync("rsa", { modulusLength: 2048 });

type Claims = Record<string, unknown>;

/** A request to the endpoint `authorize`, `device` or `token`. */
interface Call {
  endpoint: string;
  form: Record<string, string>;
  client: string;
  method: "basic" | "post" | "none";
  /** Whether the login is that of a device. */
  isOfDevice: boolean;
}

export interface Profile {
  /** The settings of the manual's recipe; the files `web` and `tv` have the secret. */
  settings: Claims;
  discovery: Claims;
  token: Claims;
  userInfo?: Claims;
  /** The name that the user gets. */
  name: string;
  /** Returns the error of OAuth, if the provider has one for a call. */
  refuses(call: Call): string | false | undefined;
  givesRefreshToken?(call: Call): boolean;
}

const METHODS = { token_endpoint_auth_methods_supported: ["client_secret_basic", "client_secret_post"] };
const S256 = { code_challenge_methods_supported: ["S256"] };
const WEB = { client_id: "web", client_secret_file: "web" };
const hasOfflineScope = ({ form }: Call) => form.scope?.includes("offline_access") ?? false;
const lacksSecret = ({ endpoint, method }: Call) => endpoint !== "authorize" && method === "none";

export const PROFILES: Record<string, Profile> = {
  Keycloak: {
    settings: WEB,
    discovery: { ...METHODS, ...S256, scopes_supported: ["openid", "profile", "offline_access", "groups"] },
    token: { preferred_username: "Jürgen", groups: ["lab"] },
    name: "jürgen",
    refuses: (call) =>
      (lacksSecret(call) && "unauthorized_client") ||
      (call.form.scope?.includes("groups") && "invalid_scope") ||
      (call.endpoint !== "token" && call.form.code_challenge_method !== "S256" && "invalid_request"),
  },
  Entra: {
    settings: { ...WEB, groups_claim: "roles" },
    discovery: { ...METHODS, scopes_supported: ["openid", "profile", "email", "offline_access"] },
    token: { preferred_username: "pat.o'neil@example.org", roles: ["lab"], _claim_names: { groups: "src1" } },
    name: "pat.o'neil@example.org",
    refuses: (call) =>
      (call.endpoint === "device" && !call.form.client_id && "invalid_request") ||
      (call.endpoint === "token" && lacksSecret(call) !== call.isOfDevice && "invalid_client"),
    givesRefreshToken: hasOfflineScope,
  },
  Google: {
    settings: {
      ...{ ...WEB, device_client_id: "tv", device_client_secret_file: "tv" },
      ...{ scope: "openid email", name_claim: "email", groups_claim: "hd" },
    },
    discovery: { ...METHODS, ...S256, scopes_supported: ["openid", "email", "profile"] },
    token: { email: "kim+lab@example.org", hd: "lab" },
    name: "kim+lab@example.org",
    refuses: (call) =>
      (hasOfflineScope(call) && "invalid_scope") ||
      (call.endpoint === "device" && !call.form.client_id && "invalid_request") ||
      ((call.client === "tv") !== call.isOfDevice && "invalid_client") ||
      (call.endpoint === "token" && lacksSecret(call) && "invalid_request"),
    givesRefreshToken: ({ form, isOfDevice }) => isOfDevice || form.access_type === "offline",
  },
  Okta: {
    settings: { ...WEB, device_client_id: "native", scope: "openid profile offline_access groups" },
    discovery: { ...METHODS, ...S256, scopes_supported: ["openid", "profile", "offline_access", "groups"] },
    token: { preferred_username: "ana@example.org" },
    userInfo: { groups: ["Everyone", "lab"] },
    name: "ana@example.org",
    refuses: (call) =>
      (call.method === "basic" && call.form.client_id && "invalid_request") ||
      ((call.client === "native") !== call.isOfDevice && "unauthorized_client") ||
      (call.endpoint !== "authorize" && lacksSecret(call) !== call.isOfDevice && "invalid_client"),
    givesRefreshToken: hasOfflineScope,
  },
  "LS Login": {
    settings: {
      ...WEB,
      scope: "openid profile offline_access eduperson_entitlement",
      groups_claim: "eduperson_entitlement",
    },
    discovery: { ...METHODS, ...S256 },
    token: {},
    userInfo: { preferred_username: "ben", eduperson_entitlement: ["lab"] },
    name: "ben",
    refuses: (call) => call.endpoint !== "authorize" && call.method !== "basic" && "invalid_client",
    givesRefreshToken: hasOfflineScope,
  },
};

const encoded = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");

/** A provider whose one person confirms every login at once. */
export class Imitation {
  issuer = "";
  tokenSeconds = 3600;
  renewals = 0;
  /** The responses with which the token endpoint begins. */
  failures: [number, object][] = [];
  /** The first call of the login of each code, refresh token and access token. */
  private readonly logins = new Map<string, Call>();
  private readonly server = createServer((request, response) => this.respond(request, response));
  profile: Profile;

  constructor(profile: Profile) {
    this.profile = profile;
  }

  async start() {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.issuer = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  async stop() {
    this.server.closeAllConnections();
    await once(this.server.close(), "close");
  }

  token(claims: Claims = {}, header: Claims = {}) {
    const iat = Math.floor(Date.now() / 1000);
    const usual = { iss: this.issuer, sub: "auth0|1", aud: "web", iat, exp: iat + this.tokenSeconds };
    const message = `${encoded({ alg: "RS256", ...header })}.${encoded({ ...usual, ...this.profile.token, ...claims })}`;
    return `${message}.${sign("sha256", Buffer.from(message), KEY.privateKey).toString("base64url")}`;
  }

  private async respond(request: IncomingMessage, response: ServerResponse) {
    const url = new URL(request.url ?? "", this.issuer);
    const form = Object.fromEntries(new URLSearchParams((await text(request)) || url.search));
    const endpoint = url.pathname.slice(1);
    const [status, body] = this.answer(endpoint, form, request.headers.authorization ?? "");
    if (endpoint === "authorize") {
      const query = new URLSearchParams({ ...body, state: form.state ?? "" });
      response.writeHead(302, { Location: `${form.redirect_uri}?${query}` }).end();
    } else response.writeHead(status).end(JSON.stringify(body));
  }

  private answer(endpoint: string, form: Record<string, string>, authorization: string): [number, object] {
    const at = (name: string) => `${this.issuer}/${name}`;
    if (endpoint.endsWith("openid-configuration")) {
      const logins = { authorization_endpoint: at("authorize"), device_authorization_endpoint: at("device") };
      const others = { token_endpoint: at("token"), userinfo_endpoint: at("userinfo"), jwks_uri: at("keys") };
      return [200, { issuer: this.issuer, ...logins, ...others, ...this.profile.discovery }];
    }
    if (endpoint === "keys") return [200, { keys: [KEY.publicKey.export({ format: "jwk" })] }];
    const [scheme, credential = ""] = authorization.split(" ");
    if (endpoint === "userinfo") {
      const isAccessToken =
        this.logins.has(credential) || credential.startsWith(encoded({ alg: "RS256", typ: "at+jwt" }));
      return isAccessToken ? [200, { sub: "auth0|1", ...this.profile.userInfo }] : [401, {}];
    }
    const basic = new URLSearchParams(`id=${atob(credential).replace(":", "&secret=")}`);
    const method = scheme === "Basic" ? "basic" : form.client_secret ? "post" : "none";
    const client = (method === "basic" ? basic.get("id") : form.client_id) ?? "";
    const first = this.logins.get(form.code ?? form.device_code ?? form.refresh_token ?? "");
    const call: Call = {
      endpoint,
      form,
      client,
      method,
      isOfDevice: (first?.endpoint ?? endpoint) === "device",
    };
    const isWrong = method !== "none" && (basic.get("secret") ?? form.client_secret) !== SECRET;
    const error = isWrong ? "invalid_client" : this.profile.refuses(call);
    if (error) return [400, { error, error_description: `${endpoint} does not take this` }];
    if (endpoint === "token") return this.failures.shift() ?? this.issue(call, first);
    const code = this.remember(call);
    if (endpoint === "authorize") return [302, { code }];
    return [
      200,
      { device_code: code, user_code: "U", verification_url: at(""), expires_in: "600", interval: 1 },
    ];
  }

  private remember(call: Call) {
    const name = randomUUID();
    this.logins.set(name, call);
    return name;
  }

  private issue({ form, client }: Call, first?: Call): [number, object] {
    const isRenewal = form.grant_type === "refresh_token";
    const challenge =
      form.code_verifier && createHash("sha256").update(form.code_verifier).digest("base64url");
    if (
      first?.client !== client ||
      (!isRenewal && challenge !== first.form.code_challenge) ||
      (!isRenewal && first.isOfDevice !== (form.grant_type === DEVICE_GRANT))
    )
      return [400, { error: "invalid_grant" }];
    this.logins.delete(form.code ?? form.device_code ?? form.refresh_token ?? "");
    this.renewals += Number(isRenewal);
    const refresh_token =
      (this.profile.givesRefreshToken?.(first) ?? true) ? this.remember(first) : undefined;
    return [
      200,
      { id_token: this.token({ aud: client }), access_token: this.remember(first), refresh_token },
    ];
  }
}
