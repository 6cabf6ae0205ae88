// Single sign-on against a real provider: in the page, in the shell, and with tokens that must be refused.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, type Page } from "@playwright/test";
import { test as base, button, cells, run } from "./fixture";
import { type Node, PROGRAM } from "./node";
import { CLIENT, Provider } from "./provider";

const COUNT = "SELECT count(*) AS n FROM variants";
const PYTHON = process.env.GENOMDB_PYTHON ?? "";
const READ_BY_FLIGHT = `import sys
from pyarrow import flight
client = flight.connect("grpc://" + sys.argv[1])
options = flight.FlightCallOptions(headers=[(b"authorization", b"Bearer " + sys.argv[2].encode())])
info = client.get_flight_info(flight.FlightDescriptor.for_path("variants"), options)
print(sum(client.do_get(part.ticket, options).read_all().num_rows for part in info.endpoints))`;

const test = base.extend<{ site: { node: Node; provider: Provider; records: number } }>({
  site: async ({ fresh }, use) => {
    const [node, provider] = [fresh(), await new Provider().start()];
    provider.people.ana = ["/lab", "/other"];
    node.genomdb("load", node.example("calls.vcf"));
    node.tokens.admin = node
      .genomdb("token", "create", "root", "--role", "admin", "--data", "genomdb-data")
      .trim();
    const secret = node.write("secret", `${CLIENT.secret}\n`);
    node.settings += `oidc: {issuer: '${provider.issuer}', client_id: ${CLIENT.id}, client_secret_file: ${secret}}\n`;
    await node.start();
    provider.register(node.url);
    for (const statement of [
      "CREATE GROUP lab",
      "ALTER GROUP lab SET claim = '/lab'",
      "GRANT SELECT ON variants TO GROUP lab",
    ])
      expect((await postQuery(node, node.tokens.admin, statement)).status).toBe(200);
    const records = Number(node.run("grep", "-vc", "^#", "calls.vcf"));
    await use({ node, provider, records });
    await provider.stop();
  },
});

async function postQuery(node: Node, token: string, body = COUNT) {
  const headers = { Authorization: `Bearer ${token}`, Accept: "text/csv" };
  const response = await fetch(`${node.url}v1/query`, { method: "POST", headers, body });
  return { status: response.status, text: await response.text() };
}

async function signIn(page: Page, name: string) {
  await page.getByLabel("Name").fill(name);
  await button(page, "Sign in").click();
}

test("a person logs in to the page, stays logged in, and has the rights of a group", async ({
  page,
  site,
}) => {
  const { node, provider, records } = site;
  provider.tokenSeconds = 8;
  await page.goto(`${node.url}#operate`);
  await button(page, "Single sign-on").click();
  await signIn(page, "ana");
  await expect(page.getByText("ana · reader")).toBeVisible();
  expect(page.url()).toBe(`${node.url}#operate`);

  const first = await page.evaluate(() => sessionStorage.getItem("genomdb.token") ?? "");
  await expect.poll(async () => (await postQuery(node, first)).text).toContain("it has expired");
  await page.goto(`${node.url}#ask`);
  await run(page, COUNT);
  await expect(cells(page, 0).last()).toHaveText(String(records));
});

test("the page refuses an unknown person, and a code that it has not asked for", async ({ page, site }) => {
  await page.goto(`${site.node.url}?code=1&state=2`);
  await expect(page.getByRole("alert")).toHaveText("this tab has not begun that login");
  await button(page, "Single sign-on").click();
  await signIn(page, "stranger");
  await expect(page.getByRole("alert")).toContainText("the login has no rights");
  await expect(button(page, "Log out")).toBeHidden();
});

test("a person logs in to the shell, whose login is renewed", async ({ page, site }) => {
  const { node, provider, records } = site;
  provider.tokenSeconds = 8;
  const env = { ...process.env, XDG_STATE_HOME: node.directory, GENOMDB_HOST: node.url };
  const start = (program: string, ...args: string[]) => {
    const child = spawn(program, args, { env });
    const output = { out: "", err: "" };
    child.stdout.on("data", (more) => (output.out += more));
    child.stderr.on("data", (more) => (output.err += more));
    return { output, ended: once(child, "close").then(([code]) => ({ code, ...output })) };
  };
  const gql = () => start(PROGRAM.replace(/genomdb$/, "gql"), "--format", "csv", "-c", COUNT).ended;
  expect((await gql()).code).not.toBe(0);

  const login = start(PROGRAM, "login");
  await expect.poll(() => login.output.err).toMatch(/open \S+ in a browser/);
  await page.goto(/open (\S+)/.exec(login.output.err)?.[1] ?? "");
  await button(page, "Continue").click();
  await signIn(page, "ana");
  expect(await login.ended).toMatchObject({ code: 0, out: "logged in as ana (reader)\n" });
  expect(await gql()).toMatchObject({ code: 0, out: `n\n${records}\n` });

  const first = (await start(PROGRAM, "login", "--print-token").ended).out.trim();
  await expect.poll(async () => (await postQuery(node, first)).status).toBe(401);
  const both = await Promise.all([gql(), gql()]);
  expect(both.map(({ out }) => out)).toEqual([`n\n${records}\n`, `n\n${records}\n`]);

  expect((await start(PROGRAM, "login", "--forget").ended).code).toBe(0);
  expect((await gql()).code).not.toBe(0);
});

test("tokens that are expired, or have a wrong issuer, audience or algorithm, are refused", async ({
  site,
}) => {
  const { node, provider, records } = site;
  const ana = { sub: "ana", groups: ["/lab"] };
  expect(await postQuery(node, provider.token(ana))).toEqual({ status: 200, text: `n\n${records}\n` });
  const now = Math.floor(Date.now() / 1000);
  for (const [token, reason] of [
    [provider.token({ ...ana, exp: now - 2 }), "it has expired"],
    [provider.token({ ...ana, nbf: now + 600 }), "it is not valid yet"],
    [provider.token({ ...ana, iss: `${provider.issuer}/other` }), "it is of another issuer"],
    [provider.token({ ...ana, aud: "other" }), "it is for another audience"],
    [provider.token({ ...ana, aud: undefined }), "it lacks"],
    [provider.token({ ...ana, exp: undefined }), "it lacks"],
    [provider.token(ana, "none"), "it is no JWT with a signature"],
    [provider.token(ana, "HS256"), "it is no JWT with a signature"],
    [provider.token(ana, "RS512"), "the provider has no key for it"],
    [provider.token(ana, "RS256", Provider.newKey().privateKey), "its signature is wrong"],
  ] as const)
    expect(await postQuery(node, token)).toEqual({ status: 401, text: expect.stringContaining(reason) });

  expect((await postQuery(node, provider.token({ sub: "stranger", groups: ["/other"] }))).status).toBe(403);
  const left = await postQuery(node, provider.token({ sub: "ana", groups: [], iat: now + 1 }));
  expect(left.text).toContain("unknown table");
});

test("Flight and gRPC take the token of a login, and refuse a wrong one", async ({ site }) => {
  test.skip(!PYTHON, "GENOMDB_PYTHON names no Python with pyarrow");
  const { node, provider, records } = site;
  const ana = { sub: "ana", groups: ["/lab"] };
  await postQuery(node, node.tokens.admin, "GRANT ALL ON KEYS 'a' TO GROUP lab");
  const headers = { Authorization: `Bearer ${node.tokens.admin}` };
  await fetch(`${node.url}v1/kv/a`, { method: "PUT", headers, body: "value" });
  // The node fetches the keys now: the provider cannot respond while this process waits for a client.
  expect((await postQuery(node, provider.token(ana))).status).toBe(200);
  const { host } = new URL(node.url);
  const flight = (token: string) => node.run(PYTHON, "-c", READ_BY_FLIGHT, host, token).trim();
  const get = (token: string) => {
    const call = ["-plaintext", "-H", `authorization: Bearer ${token}`, "-d", '{"key": "YQ=="}', host];
    return node.run("grpcurl", ...call, "genomdb.kv.v1.KeyValue/Get");
  };
  expect(flight(provider.token(ana))).toBe(String(records));
  expect(get(provider.token(ana))).toContain(btoa("value"));
  for (const client of [flight, get])
    expect(() => client(provider.token({ ...ana, aud: "other" }))).toThrow("it is for another audience");
});

test("the rotation of the provider's keys and its outage are survived", async ({ site }) => {
  const { node, provider } = site;
  const ana = { sub: "ana", groups: ["/lab"] };
  const status = async (token: string) => (await postQuery(node, token)).status;
  const old = provider.token(ana);
  expect(await status(old)).toBe(200);
  provider.rotate();
  const current = provider.token(ana);
  expect([await status(current), await status(old)]).toEqual([200, 401]);

  provider.isDown = true;
  expect([await status(current), await status(node.tokens.admin)]).toEqual([200, 200]);
  expect((await fetch(`${node.url}v1/login/device`, { method: "POST" })).status).toBe(503);
  await node.kill();
  await node.start();
  expect([await status(current), await status(node.tokens.admin)]).toEqual([503, 200]);
  provider.isDown = false;
  expect(await status(current)).toBe(200);
});
