// The view of an operator.

import { expect } from "@playwright/test";
import { button, ENDLESS, logIn, run, test } from "./fixture";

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
