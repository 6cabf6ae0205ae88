// The session of the editor, behind a proxy with a path prefix.

import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { expect } from "@playwright/test";
import { button, cells, run, test } from "./fixture";

test("the editor keeps temporary tables and a transaction, below a prefix", async ({ page, node }) => {
  const proxy = createServer((incoming, outgoing) => {
    const { host, ...others } = incoming.headers;
    if (!incoming.url?.startsWith("/db/")) return outgoing.writeHead(404).end();
    const headers = { ...others, "x-forwarded-host": host, "x-forwarded-prefix": "/db" };
    const forwarded = request(
      new URL(incoming.url.slice(3), node.url),
      { method: incoming.method, headers },
      (response) => response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
    );
    return incoming.pipe(forwarded.on("error", () => outgoing.destroy()));
  });
  await once(proxy.listen(0, "127.0.0.1").unref(), "listening");
  await page.goto(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/db/`);
  await page.getByLabel("Token").fill(node.tokens.reader);
  await button(page, "Log in").click();
  await run(page, "CREATE TEMP TABLE t AS FROM (VALUES (NULL), (''), ('a')) v(s); BEGIN; DELETE FROM t");
  await expect(page.getByRole("status")).toContainText("DELETE 3");
  await expect(page.getByText("A transaction is open")).toBeVisible();
  await run(page, "ROLLBACK; FROM t");
  for (const [row, text] of ["NULL", "", "a"].entries()) await expect(cells(page, row)).toHaveText([text]);
  await expect(page.getByText("A transaction is open")).toHaveCount(0);
  await button(page, "Download").click();
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "CSV").click()]);
  expect(await download.failure()).toBeNull();
  proxy.close();
});
