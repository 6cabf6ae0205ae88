// The Admin view.

import { expect } from "@playwright/test";
import { BAM, button, ENDLESS, logIn, run, test, tracks, view } from "./fixture";

test("a killed node is seen first, with its lag", async ({ page, fresh }) => {
  const first = await fresh().start();
  await fresh().start("--join", first.address);
  const third = await fresh().start("--join", first.address);
  first.genomdb("cluster", "status", "--connect", first.address, "--wait", "120");
  await page.goto(`${first.url}#operate`);
  const nodes = page.getByRole("table", { name: "Nodes" }).locator("tbody tr");
  const attention = page.getByRole("region", { name: "Attention" });
  await expect(nodes).toHaveText([/active.*none/, /active.*none/, /active.*none/]);
  await third.kill();
  await expect(attention).toContainText(
    new RegExp(`Node 3 at ${third.address} is down.*fewer than 3 healthy replicas`),
  );
  await first.call("v1/query", "CREATE TABLE t AS SELECT 1");
  await expect(nodes).toHaveText([/^3 .*down for.*\d entr/, /active.*none/, /active.*none/]);
  await page.screenshot({ path: "test-results/views/operate-node-down.png" });
  await first.kill();
  await expect(attention).toContainText("the server does not respond");
  await expect(nodes).toHaveCount(0);
});

test("an admin makes a token, stops its query, and revokes it", async ({ page, node }) => {
  await logIn(page, node, "#operate");
  await expect(page.getByRole("row", { name: /^reader/ })).toContainText("timeout 600s");
  await page.getByLabel("Name").fill("guest");
  await page.getByLabel("Valid for days").fill("2");
  await button(page, "Create token").click();
  const token = await page.getByRole("textbox", { name: "Token" }).inputValue();
  await button(page, "Close").click();
  await expect(page.getByRole("region", { name: "Attention" })).toContainText(
    "The token guest expires in 48 h",
  );
  const guest = await page.context().newPage();
  await logIn(guest, node, "", token);
  await run(guest, ENDLESS);
  await page
    .getByRole("row", { name: /range.*guest/ })
    .getByRole("button", { name: "Stop" })
    .click();
  await expect(guest.getByRole("alert")).toHaveText("Stopped.");
  await page
    .getByRole("row", { name: /^guest/ })
    .getByRole("button", { name: "Revoke" })
    .click();
  await page.getByRole("dialog").getByRole("button", { name: "Revoke" }).click();
  await expect(page.getByRole("row", { name: /^guest/ })).toHaveCount(0);
  await guest.goto(`${node.url}#operate`);
  await expect(button(guest, "Log in")).toBeVisible();
});

test("graphs grow, quotas show their use, and a restricted user sees its own", async ({ page, node }) => {
  for (const statement of [
    "CREATE TENANT lab",
    "CREATE USER member IN TENANT lab",
    "CREATE VIEW lab.good AS FROM reads WHERE mapq >= 30",
    "ALTER TENANT lab SET bytes_scanned = '1GB/day', concurrent_queries = 8",
  ])
    await node.call("v1/query", statement);
  await logIn(page, node, "#operate");
  const quotas = page.getByRole("table", { name: "Quotas" });
  await expect(quotas).toContainText(/tenant lab.*concurrent queries.*0 of 8/);
  await expect(async () => {
    await node.call("v1/query", "SELECT 1");
    const lines = await page.locator(".graphs path[d*='L']").count();
    expect(lines).toBe(5);
  }).toPass();
  await page.screenshot({ path: "test-results/views/operate-graphs.png" });
  const token = node.genomdb("token", "create", "member", "--role", "reader", "--connect", node.address);
  const member = await page.context().newPage();
  await logIn(member, node, "#look?track=lab.good&locus=20:6028001-6029000", token.trim());
  const count = Number(node.run("samtools", "view", "-c", "-F4", "-q30", BAM, "20:6028001-6029000"));
  await expect(tracks(member).getByRole("link")).toHaveText(`${count} mapped reads`);
  await view(member, "Admin");
  await expect(member.getByRole("table", { name: "Quotas" })).toContainText(
    /bytes scanned.*[1-9][\d.]* [kK]i?B of/,
  );
  await expect(member.locator(".notice:visible, .graphs")).toHaveCount(0);
  for (const statement of ["DROP USER member", "DROP TENANT lab", "DROP DATASET lab CASCADE"])
    await node.call("v1/query", statement);
});
