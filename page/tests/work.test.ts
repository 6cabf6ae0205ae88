// Work is not lost, and results can leave the page.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect } from "@playwright/test";
import { plain, sqlType, tabSeparated } from "../src/query/cells";
import { button, cells, editor, logIn, run, test, write } from "./fixture";

test("Enter makes a new line, and Tab takes a name", async ({ page, node }) => {
  await logIn(page, node);
  for (const line of ["SELECT count(*) AS n", "FROM reads r"]) {
    await editor(page).pressSequentially(line);
    await expect(page.getByRole("listbox")).toBeVisible();
    await editor(page).press("Enter");
  }
  await editor(page).pressSequentially("WHERE r.map");
  await expect(async () => {
    await editor(page).focus();
    await page.keyboard.press("Tab");
    await expect(page.locator(".cm-line")).toHaveText(
      ["SELECT count(*) AS n", "FROM reads r", "WHERE r.mapq"],
      { timeout: 500 },
    );
  }).toPass();
});

test("drafts outlast a reload, a link and another window, and each tab has its result", async ({
  page,
  fresh,
}) => {
  const { url } = await fresh().start();
  await page.goto(url);
  await write(page, "SELECT unfinished;\nSELECT 2");
  for (const key of ["Shift+Home", "Control+Enter"]) await editor(page).press(key);
  await expect(cells(page, 0)).toHaveText(["2"]);
  await page.reload();
  await expect(cells(page, 0)).toHaveText(["2"]);
  await expect(editor(page)).toContainText("unfinished");

  await page.goto(`${url}#ask?q=SELECT+3`);
  await expect(cells(page, 0)).toHaveText(["3"]);
  await page.locator(".tab > button").first().click();
  await expect(cells(page, 0)).toHaveText(["2"]);
  await expect(editor(page)).toContainText("unfinished");

  const other = await page.context().newPage();
  await other.goto(url);
  await other.locator(".tab > button").first().click();
  for (const [own, text] of [
    [other, "of the other"],
    [page, "of the first"],
  ] as const)
    await write(own, text);
  for (const [own, text] of [
    [other, "of the other"],
    [page, "of the first"],
  ] as const) {
    await own.reload();
    await expect(editor(own)).toHaveText(text);
  }
  await button(page, "Close tab 3").click();
  await button(page, "Discard it").click();
  await expect(page.locator(".tab")).toHaveText(["of the other×", "SELECT 3×"]);
});

test("a filter, a profile and an order apply to the table, and not to its first rows", async ({
  page,
  fresh,
}) => {
  const node = await fresh().start();
  await node.call(
    "v1/query",
    "CREATE TABLE hits AS SELECT CASE value WHEN 2500 THEN 30 ELSE 1 END AS score FROM range(3000)",
  );
  await page.goto(node.url);
  await page.locator("summary", { hasText: "hits" }).click();
  await expect(page.locator(".column")).toHaveText("scoreBIGINT");
  await page.getByRole("link", { name: "Rows", exact: true }).click();
  await expect(page.getByRole("status")).toContainText("1,000 rows · the first ones");
  await button(page, "score").click();
  await expect(page.getByRole("columnheader").last()).toHaveAttribute("aria-sort", "ascending");
  await button(page, "score").click();
  await expect(cells(page, 0)).toHaveText(["30"]);
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await button(page, "Copy link").click();
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toContain("DESC");
  await button(page, "Values of score").click();
  await expect(page.getByRole("dialog")).toContainText("3,000 of the 3,000 rows");
  await page.getByLabel("Value", { exact: true }).fill("8");
  await button(page, "Filter").click();
  await expect(page.getByRole("status")).toContainText(/^1 row/);
});

test("cells read as in a file, and copy as tab-separated text", async ({ page, node }) => {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  const clipboard = () => page.evaluate(() => navigator.clipboard.readText());
  await logIn(page, node);
  await run(
    page,
    "SELECT chrom, start, pos, flag, ['C', 'G'] AS alt FROM reads WHERE flag = 99 ORDER BY 1, 2 LIMIT 3",
  );
  await expect(page.getByRole("columnheader")).toHaveText([
    "#",
    "chrom",
    "start0-based",
    "pos1-based",
    "flag",
    "alt",
  ]);
  await expect(cells(page, 0).nth(3)).toHaveText("99 paired,proper_pair,mreverse,read1");
  const [from, to] = [await cells(page, 0).nth(3).boundingBox(), await cells(page, 1).nth(4).boundingBox()];
  await page.mouse.move((from?.x ?? 0) + 14, (from?.y ?? 0) + 10);
  await page.mouse.down();
  await page.mouse.move((to?.x ?? 0) + 30, (to?.y ?? 0) + 10, { steps: 4 });
  await page.mouse.up();
  await page.keyboard.press("Control+c");
  await expect.poll(clipboard).toBe("99\tC, G\n99\tC, G");
  await button(page, "Copy rows").click();
  await expect.poll(clipboard).toMatch(/^chrom\tstart\tpos\tflag\talt(\n11\t\d+\t\d+\t99\tC, G){3}$/);
});

test("types have their SQL names, and text stays text", () => {
  for (const [type, name] of [
    ["UInt16", "SMALLINT UNSIGNED"],
    ["Dictionary(Int32, Utf8)", "TEXT"],
    ["List(non-null Float32, field: 'x')", "REAL[]"],
    ['Struct("a": Utf8View, "b": List(Int64))', "STRUCT(a TEXT, b BIGINT[])"],
    ['Timestamp(ns, "UTC")', "TIMESTAMP WITH TIME ZONE"],
    ["Decimal128(5, 2)", "DECIMAL(5, 2)"],
  ] as const)
    expect(sqlType(type)).toBe(name);
  const list = { name: "", type: "List(Utf8)" };
  expect(['["C"]', '["a",null]', '["a,b"]'].map((cell) => plain(list, cell))).toEqual([
    "C",
    "a, .",
    '["a,b"]',
  ]);
  expect(tabSeparated([], ["=1+1", "-", "-5", "a\tb", null])).toBe('\'=1+1\t-\t-5\t"a\tb"\t');
});

test("a plot has colours by group, and is saved", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT tlen, chrom FROM reads WHERE tlen BETWEEN 1 AND 600");
  await button(page, "Plot").click();
  for (const kind of ["histogram", "points", "bars"]) {
    await page.getByLabel("Kind").selectOption(kind);
    await page.getByLabel("Colour").selectOption("chrom");
    const hasSecondColour = (canvas: HTMLCanvasElement) =>
      new Uint32Array(
        canvas.getContext("2d")?.getImageData(0, 60, canvas.width, canvas.height).data.buffer ?? [],
      ).some((pixel) => (pixel & 0xffffff) === 0x009fe6);
    await expect.poll(() => page.locator("canvas").evaluate(hasSecondColour), kind).toBe(true);
  }
  const saved = page.waitForEvent("download");
  await button(page, "Save as PNG").click();
  expect((await saved).suggestedFilename()).toBe("tlen by tlen.png");
  expect(readFileSync(await (await saved).path()).toString("latin1", 1, 4)).toBe("PNG");
});

test("behind the nginx block of the manual, a download has a name and opens in Excel", async ({
  page,
  node,
}) => {
  const block = /```nginx\n(.*?)```/s.exec(readFileSync("../docs/reference/http.md", "utf8"))?.[1] ?? "";
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((own) => `${own}_temp_path ${own};`);
  const settings = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${paths.join(" ")} server { listen ${node.address.replace(/^127.0.0.1/, "127.0.0.2")};
    ${block.replace("http://127.0.0.1:7480/", node.url)} } }`;
  const nginx = spawn("nginx", [
    "-p",
    node.directory,
    "-e",
    "nginx.log",
    "-c",
    node.write("nginx.conf", settings),
  ]);
  try {
    const own = await page.context().newPage();
    const url = `http://${node.address.replace(/^127.0.0.1/, "127.0.0.2")}/genomdb/`;
    await expect(() => own.goto(url)).toPass();
    await logIn(own, { url, tokens: node.tokens } as typeof node);
    await run(own, "SELECT 'Zürich' AS site FROM variants LIMIT 1");
    await button(own, "Download").click();
    const saved = own.waitForEvent("download");
    await button(own, "CSV for spreadsheets").click();
    expect((await saved).suggestedFilename()).toBe("variants.csv");
    expect(readFileSync(await (await saved).path(), "utf8")).toBe("\ufeffsite\nZürich\n");

    await own.goto(url + (await own.getByRole("link", { name: "Manual" }).getAttribute("href")));
    await own.getByRole("link", { name: "the shell" }).first().click();
    await expect(own.getByRole("heading", { level: 1 })).toContainText(/shell/i);
  } finally {
    nginx.kill();
    await once(nginx, "exit");
  }
});

test("the question about a FASTA is in sight", async ({ page, fresh }) => {
  await page.goto(`${(await fresh().start()).url}#load`);
  const file = (name: string, text: string) => ({ name, mimeType: "", buffer: Buffer.from(text) });
  const others = Array.from({ length: 9 }, (_, n) => file(`${n}.bed`, `c\t${n}\t20\n`));
  await page.locator("input[type=file]").setInputFiles([file("genome.fa", ">c\nACGT\n"), ...others]);
  await expect(button(page, "Store as a reference")).toBeInViewport();
});
