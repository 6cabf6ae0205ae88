// A real OpenID provider on loopback, whose keys can be replaced and which can be taken down.

import { createHmac, generateKeyPairSync, type KeyObject, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import OpenIdProvider from "oidc-provider";

export const CLIENT = { id: "genomdb", secret: "a secret: of the client" };

const encoded = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
const html = (body: string) => `<!doctype html><title>Provider</title>${body}`;

export class Provider {
  /** The groups of each person. */
  readonly people: Record<string, string[]> = {};
  issuer = "";
  isDown = false;
  tokenSeconds = 3600;
  private key = Provider.newKey();
  private redirectUri = "http://127.0.0.1/";
  private provider?: OpenIdProvider;
  private readonly server = createServer(async (request, response) => {
    if (this.isDown || !this.provider) return void request.socket.destroy();
    const url = new URL(request.url ?? "", this.issuer);
    if (!url.pathname.startsWith("/interaction/")) return this.provider.callback()(request, response);
    const accountId = url.searchParams.get("name");
    if (!accountId) {
      response.setHeader("Content-Type", "text/html");
      return void response.end(
        html('<form><input name="name" aria-label="Name"><button>Sign in</button></form>'),
      );
    }
    const { params } = await this.provider.interactionDetails(request, response);
    const grant = new this.provider.Grant({ accountId, clientId: CLIENT.id });
    grant.addOIDCScope(String(params.scope));
    const result = { login: { accountId }, consent: { grantId: await grant.save() } };
    await this.provider.interactionFinished(request, response, result);
  });

  static newKey() {
    return { kid: randomUUID(), ...generateKeyPairSync("rsa", { modulusLength: 2048 }) };
  }

  async start() {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.issuer = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this.configure();
  }

  register(redirectUri: string) {
    this.redirectUri = redirectUri;
    this.configure();
  }

  /** Replaces the key; the old one is no longer published. */
  rotate() {
    this.key = Provider.newKey();
    this.configure();
  }

  /** Returns a token with the provider's key, or with a signature of another kind. */
  token(claims: object, alg = "RS256", key: KeyObject = this.key.privateKey) {
    const now = Math.floor(Date.now() / 1000);
    const all = { iss: this.issuer, aud: CLIENT.id, iat: now, exp: now + 3600, ...claims };
    const message = `${encoded({ alg, kid: this.key.kid })}.${encoded(all)}`;
    const publicKey = this.key.publicKey.export({ type: "spki", format: "pem" });
    const signatures: Record<string, () => Buffer> = {
      RS256: () => sign("sha256", Buffer.from(message), key),
      RS512: () => sign("sha512", Buffer.from(message), key),
      HS256: () => createHmac("sha256", publicKey).update(message).digest(),
    };
    return `${message}.${signatures[alg]?.().toString("base64url") ?? ""}`;
  }

  async stop() {
    this.server.closeAllConnections();
    await once(this.server.close(), "close");
  }

  private configure() {
    const page = (context: { body: unknown }, form: string) => {
      context.body = html(`${form}<button form="${/id="(.*?)"/.exec(form)?.[1]}">Continue</button>`);
    };
    this.provider = new OpenIdProvider(this.issuer, {
      clients: [
        {
          client_id: CLIENT.id,
          client_secret: CLIENT.secret,
          redirect_uris: [this.redirectUri],
          grant_types: [
            "authorization_code",
            "refresh_token",
            "urn:ietf:params:oauth:grant-type:device_code",
          ],
        },
      ],
      jwks: { keys: [{ ...this.key.privateKey.export({ format: "jwk" }), kid: this.key.kid, alg: "RS256" }] },
      claims: { openid: ["sub"], profile: ["preferred_username", "groups"] },
      conformIdTokenClaims: false,
      pkce: { required: () => true },
      issueRefreshToken: () => true,
      rotateRefreshToken: true,
      ttl: {
        ...{
          AccessToken: 60,
          DeviceCode: 600,
          Grant: 3600,
          Interaction: 600,
          RefreshToken: 3600,
          Session: 3600,
        },
        IdToken: () => this.tokenSeconds,
      },
      findAccount: (_, name) => ({
        accountId: name,
        claims: () => ({ sub: name, preferred_username: name, groups: this.people[name] ?? [] }),
      }),
      // The pages that come with the provider load fonts from elsewhere.
      features: {
        devInteractions: { enabled: false },
        deviceFlow: {
          enabled: true,
          userCodeInputSource: page,
          userCodeConfirmSource: page,
          successSource: (context) => {
            context.body = html("<p>Confirmed</p>");
          },
        },
      },
      renderError: (context, out) => {
        context.body = JSON.stringify(out);
      },
    });
    return this;
  }
}
