// Logins at the providers that institutes have, with the settings that the manual gives for them.

import { execFile } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";
import { test as base, button } from "./fixture";
import { type Node, PROGRAM } from "./node";
import { Imitation, PROFILES, type Profile, SECRET } from "./profiles";

const GROUP = "CREATE GROUP lab; ALTER GROUP lab SET claim = 'lab', role = 'writer'";

const test = base.extend<{ start: (profile?: Profile) => Promise<[Node, Imitation]> }>({
  start: async ({ fresh }, use) => {
    let provider: Imitation | undefined;
    await use(async (profile = PROFILES.Keycloak as Profile) => {
      provider = await new Imitation(profile).start();
      const node = fresh();
      node.genomdb("query", "--data", "genomdb-data", GROUP);
      node.tokens.admin = node
        .genomdb("token", "create", "root", "--role", "admin", "--data", "genomdb-data")
        .trim();
      for (const name of ["web", "tv"]) node.write(name, SECRET);
      node.settings += `oidc: ${JSON.stringify({ issuer: provider.issuer, ...profile.settings })}\n`;
      return [await node.start(), provider];
    });
    await provider?.stop();
  },
});

/** Runs the program as a client of a node; returns its output, or its error. */
function genomdb(node: Node, ...args: string[]): Promise<string> {
  const env = { ...process.env, XDG_STATE_HOME: node.directory, GENOMDB_HOST: node.url };
  return new Promise((end) => execFile(PROGRAM, args, { env }, (error, out, err) => end(error ? err : out)));
}

function expireSavedLogin(node: Node) {
  const directory = join(node.directory, "genomdb/logins");
  const file = join(directory, readdirSync(directory)[0] ?? "");
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), expires_in: 0 }));
}

/** Makes the page's token one that is refused, and its renewal due. */
async function expireLoginOf(page: Page) {
  await page.evaluate(() => {
    const renewal = JSON.parse(sessionStorage.getItem("genomdb.renewal") ?? "{}");
    sessionStorage.setItem("genomdb.renewal", JSON.stringify({ ...renewal, dueAt: 0 }));
    sessionStorage.setItem("genomdb.token", "ended");
  });
  await page.reload();
}

async function roleOf(node: Node, token: string) {
  const response = await fetch(`${node.url}v1/user`, { headers: { Authorization: `Bearer ${token}` } });
  const { role, detail } = await response.json();
  return role ?? detail;
}

for (const [name, profile] of Object.entries(PROFILES)) {
  test(`${name}: the browser and the shell log in, and renew the login`, async ({ page, start }) => {
    const [node, provider] = await start(profile);
    expect(await genomdb(node, "login")).toBe(`logged in as ${profile.name} (writer)\n`);
    expireSavedLogin(node);
    expect(await genomdb(node, "query", "CREATE TEMP TABLE t AS SELECT 1; SELECT 7 AS n")).toContain("7");
    expect(provider.renewals).toBe(1);

    await page.goto(node.url);
    await button(page, "Single sign-on").click();
    await expect(page.getByText(`${profile.name} · writer`)).toBeVisible();
    await expireLoginOf(page);
    await expect(page.getByText(`${profile.name} · writer`)).toBeVisible();
    expect(provider.renewals).toBe(2);

    expect(await node.call("v1/query", `DROP USER "${profile.name}"`)).toMatchObject({
      message: "DROP USER",
    });
  });
}

test("a busy provider is asked again, and the reason of its refusal is shown", async ({ page, start }) => {
  const [node, provider] = await start();
  provider.failures = [[503, {}]];
  expect(await genomdb(node, "login")).toContain("logged in");
  await page.goto(node.url);
  await button(page, "Single sign-on").click();
  await expect(button(page, "Log out")).toBeVisible();

  const refusal = { error: "invalid_grant", error_description: "Session not active" };
  provider.failures = Array(9).fill([400, refusal]);
  expireSavedLogin(node);
  expect(await genomdb(node, "query", "SELECT 1")).toContain("Session not active (invalid_grant)");
  await expireLoginOf(page);
  await expect(page.getByRole("alert")).toContainText("Session not active (invalid_grant)");
});

test("unknown groups are those of an earlier token, until that expires", async ({ start }) => {
  const [node, provider] = await start();
  const now = Math.floor(Date.now() / 1000);
  const without = provider.token({ groups: undefined, iat: now + 1 });
  const tooMany = provider.token({ groups: undefined, _claim_names: { groups: "src1" } });
  expect(await roleOf(node, without)).toContain("the provider gave no claim");
  expect(await roleOf(node, tooMany)).toContain("too many groups");

  const first = provider.token({ iat: now - 9 });
  for (const token of [first, without, tooMany, first]) expect(await roleOf(node, token)).toBe("writer");
  expect(await roleOf(node, provider.token({ groups: [], iat: now - 8 }))).toBe("reader");
  expect(await roleOf(node, without)).toBe("reader");

  const brief = () => provider.token({ exp: Math.floor(Date.now() / 1000) + 2 });
  await expect.poll(() => roleOf(node, brief())).toBe("writer");
  await node.kill();
  await node.start();
  await expect.poll(() => roleOf(node, tooMany)).toContain("too many groups");
  expect(await roleOf(node, without)).toBe("reader");
});

test("an access token gets its groups from UserInfo, if that is of the same person", async ({ start }) => {
  const [node, provider] = await start(PROFILES["LS Login"]);
  expect(await roleOf(node, provider.token({ sub: "other" }, { typ: "at+jwt" }))).toContain("no rights");
  expect(await roleOf(node, provider.token({}, { typ: "at+jwt" }))).toBe("writer");
});

test("a name that cannot be shown, or that means something else, is replaced", async ({ start }) => {
  const [node, provider] = await start();
  for (const name of ["", "public", "local", "a\nb", "x".repeat(300), "山田 太郎"])
    expect(
      await roleOf(node, provider.token({ sub: `of ${name.slice(0, 9)}`, preferred_username: name })),
    ).toBe("writer");
  const names = (await node.call("v1/query", "SHOW USERS")).rows.map((row: object) => Object.values(row)[0]);
  expect(names.filter((name: string) => !/^user-[0-9a-f]{16}$/.test(name))).toEqual(["root", "山田 太郎"]);
});
