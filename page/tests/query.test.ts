// The log-in, and queries with their results.

import { readFileSync } from "node:fs";
import { expect } from "@playwright/test";
import { BAM, button, cells, ENDLESS, editor, logIn, run, test, view, write } from "./fixture";

test("a log-in needs a valid token, and a reader sees what a reader may", async ({ page, node }) => {
  await page.goto(node.url);
  await page.getByLabel("Token").fill("gdb_00");
  await button(page, "Log in").click();
  await expect(page.getByRole("alert")).toContainText("not known");
  await logIn(page, node, "", node.tokens.reader);
  await expect(page.getByRole("navigation").getByRole("link")).toHaveText([
    "Query",
    "Genome browser",
    "Admin",
  ]);
  await run(page, "DROP TABLE reads");
  await expect(page.getByRole("alert")).toContainText("needs a writer");
  await view(page, "Admin");
  await expect(page.getByText("timeout 600s")).toBeVisible();
  await expect(button(page, "Create token")).toHaveCount(0);
  await button(page, "Log out").click();
  await expect(button(page, "Log in")).toBeVisible();
});

test("an error is underlined in place, and corrected by completion", async ({ page, node }) => {
  await logIn(page, node);
  const underlined = page.locator(".cm-lintRange-error");
  await write(page, "SELECT 'é𝄞', count(*) FROM reads WHERE 30 <= mapx");
  await expect(underlined).toHaveText("mapx");
  await button(page, "Run").click();
  await expect(page.getByRole("alert")).toContainText("mapq");
  await editor(page).press("Control+End");
  await editor(page).press("Backspace");
  await editor(page).press("Control+Space");
  await page.getByRole("option", { name: /^mapq/ }).click();
  await editor(page).press("Control+Enter");
  await expect(cells(page, 0)).toHaveText(["é𝄞", node.run("samtools", "view", "-c", "-q30", BAM).trim()]);
  await expect(underlined).toHaveCount(0);
  await run(page, "CREATE VIEW one AS SELECT 'é' AS a;\nSELECT bb FROM one");
  await expect(underlined).toHaveText("bb");
  await run(page, "DROP VIEW one");
  await expect(page.getByRole("status")).toContainText("DROP VIEW");
});

test("a warning is shown above the rows, with its cause", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT 'é', count(chrom) / count(*) FROM reads");
  await expect(cells(page, 0)).toHaveText(["é", "0"]);
  await expect(page.getByRole("note")).toContainText(
    /integer_division\]\s+count\(chrom\) \/ count\(\*\): write/,
  );
  await page.screenshot({ path: "test-results/views/warning.png" });
  await run(page, "SELECT max(pos) / 1000 FROM reads");
  await expect(page.getByRole("note")).toHaveCount(0);
});

test("values are shown as the server has them", async ({ page, node }) => {
  await logIn(page, node);
  await run(
    page,
    `SELECT 9007199254740993, 'NaN'::double, 1.10::decimal(30, 2), '', NULL::int, E'"a",\\nb', [1, 2]`,
  );
  await expect(cells(page, 0)).toHaveText(["9007199254740993", "NaN", "1.10", "", "NULL", '"a",↵b', "1, 2"]);
  await run(page, "VALUES (NULL), (5), (NULL)");
  await expect(page.locator(".grid td")).toHaveText(["NULL", "5", "NULL"]);
  await run(page, "SELECT * FROM reads WHERE false");
  await expect(page.getByRole("status")).toContainText(/^0 rows/);
});

test("each of five million rows can be reached, with few of them in the page", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT value FROM range(5000000)");
  await expect(page.getByRole("status")).toContainText(/^5,000,000 rows/);
  await page.getByRole("grid").hover();
  await page.mouse.wheel(0, 280);
  await expect(page.locator(".grid td").first()).toHaveText("10");
  await page.locator(".grid").evaluate((grid) => grid.scrollTo(0, grid.scrollHeight));
  await expect(cells(page, 4_999_999)).toHaveText("4999999");
  await expect(cells(page, 4_999_999)).toBeInViewport({ ratio: 0.9 });
  await page.getByLabel("Go to row").fill("3,333,334");
  for (const key of ["Enter", "ArrowUp"]) await page.keyboard.press(key);
  await expect(cells(page, 3_333_332)).toHaveText("3333332");
  expect(await page.getByRole("row").count()).toBeLessThan(40);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("dialog", { name: "Row 3,333,333" })).toContainText("3333332");
});

test("a query is stopped", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, ENDLESS);
  await expect.poll(() => node.call("v1/queries")).toMatchObject([{ text: ENDLESS, state: "running" }]);
  await button(page, "Stop").click();
  await expect(page.getByRole("alert")).toHaveText("Stopped.");
  await expect.poll(() => node.call("v1/queries")).toEqual([]);
});

test("a link gives the result again, but changes nothing unasked", async ({ page, node }) => {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await logIn(page, node, `#ask?q=${encodeURIComponent("SELECT 1; DROP TABLE reads")}`);
  await expect(page.getByRole("alert")).toContainText("This changes data");
  await run(page, "SELECT chrom, count(*) + 0 AS n FROM reads GROUP BY 1 ORDER BY 1 -- 100% & #");
  await button(page, "Plot").click();
  await button(page, "Copy link").click();
  await expect(button(page, "Copied")).toBeVisible();
  const { hash } = new URL(await page.evaluate(() => navigator.clipboard.readText()));
  const other = await page.context().newPage();
  await logIn(other, node, hash, node.tokens.reader);
  const inked = (canvas: HTMLCanvasElement) =>
    canvas
      .getContext("2d")
      ?.getImageData(canvas.width / 5, canvas.height / 2, 1, 1)
      .data.join();
  await expect
    .poll(() => other.getByRole("img", { name: "n by chrom, as bars" }).evaluate(inked))
    .toBe("26,156,148,255");
  await button(other, "Table").click();
  await expect(cells(other, 0)).toHaveText(["11", "2249"]);
});

test("saved queries and the history outlast the page", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT 41");
  await expect(cells(page, 0)).toHaveText("41");
  await button(page, "Save").click();
  await page.getByLabel("Name").fill("Mine");
  await page.keyboard.press("Enter");
  await run(page, "SELECT 42");
  await expect(cells(page, 0)).toHaveText("42");
  await page.reload();
  await expect(page.getByRole("region", { name: "History" }).getByRole("link")).toHaveText([
    "SELECT 42",
    "SELECT 41",
  ]);
  await page.getByRole("link", { name: "Mine" }).click();
  await expect(cells(page, 0)).toHaveText("41");
  await run(page, "SELECT 41");
  await write(page, "SELECT 0");
  await page.getByRole("link", { name: "Mine" }).click();
  await expect(editor(page)).toHaveText("SELECT 41");
});

test("every format is downloaded", async ({ page, node }) => {
  await logIn(page, node, "", node.tokens.reader);
  const download = async (label: string) => {
    await button(page, "Download").click();
    const [file] = await Promise.all([page.waitForEvent("download"), button(page, label).click()]);
    const path = `${node.directory}/${file.suggestedFilename()}`;
    await file.saveAs(path);
    return path;
  };
  const rows = async (label: string) =>
    node.genomdb(
      "query",
      "--data",
      "other",
      "--format",
      "csv",
      `SELECT count(*) AS n FROM '${await download(label)}'`,
    );
  await run(page, "SELECT * FROM reads WHERE interval INTERSECTS '20:6028000-6028040' -- eight");
  await expect(page.getByRole("status")).toContainText(/^8 rows/);
  const expected = node.run("samtools", "view", BAM, "20:6028000-6028040");
  for (const label of ["BAM", "SAM"])
    expect(node.run("samtools", "view", await download(label))).toBe(expected);
  for (const label of ["CRAM", "FASTA", "FASTQ"])
    expect(node.run("samtools", "view", "-c", await download(label))).toBe("8\n");
  await run(page, "SELECT chrom, start, end FROM reads LIMIT 7");
  await expect(page.getByRole("status")).toContainText(/^7 rows/);
  for (const label of [
    "CSV",
    "CSV for spreadsheets",
    "TSV",
    "Excel",
    "Parquet",
    "Arrow",
    "JSON lines",
    "BED",
  ])
    expect(await rows(label), label).toBe("n\n7\n");
  for (const label of ["JSON", "Markdown", "Text"])
    expect(readFileSync(await download(label), "utf8")).toContain("5011924");
  await run(page, "SELECT * FROM variants");
  await expect(page.getByRole("status")).toContainText(/^3 rows/);
  for (const label of ["VCF", "VCF.gz", "BCF"]) expect(await rows(label), label).toBe("n\n3\n");
  await run(page, "SELECT * FROM features");
  await expect(page.getByRole("status")).toContainText(/^6 rows/);
  expect(await rows("GTF")).toBe("n\n6\n");
  expect(await rows("GFF3")).toBe("n\n6\n");
  await run(page, `SELECT *, 'x' AS "RG" FROM reads LIMIT 2`);
  await expect(page.getByRole("status")).toContainText(/^2 rows/);
  await button(page, "Download").click();
  await button(page, "BAM").click();
  await expect(page.getByRole("alert")).toContainText("read_group");
});

test("a download that fails after its first rows shows the error", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT 'c' AS chrom, 60000 - value AS start, 70000 AS end FROM range(70000)");
  await expect(page.getByRole("status")).toContainText(/^70,000 rows/);
  await button(page, "Download").click();
  await button(page, "BED").click();
  await expect(page.getByRole("alert")).toContainText(/download of \S+.bed failed.*negative position/);
  await page.screenshot({ path: "test-results/views/failed-download.png" });
});

test("the error of a download stays when it comes before the next frame", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT 1");
  await button(page, "Download").click();
  await page.route("**/v1/downloads", (route) =>
    route.fulfill({ status: 201, body: '{"path":"/v1/downloads/none"}\n{"error":"no room"}\n' }),
  );
  await button(page, "TSV").click();
  await expect(page.getByRole("alert")).toContainText("no room");
  await page.evaluate(() => new Promise((shown) => requestAnimationFrame(() => setTimeout(shown))));
  await expect(page.getByRole("alert")).toContainText("no room");
});

test("a histogram counts any number of rows once, and tells of the others", async ({ page, node }) => {
  await logIn(page, node);
  const others = "VALUES (0.3), (0.39), (5), (NULL), ('NaN'::double), ('inf'::double), ('-inf'::double)";
  await run(page, `SELECT value % 2 AS x FROM range(140000) UNION ALL ${others}`);
  await expect(page.getByRole("status")).toContainText(/^140,007 rows/);
  const counted = page.waitForResponse((response) => !!response.request().postData()?.includes("GROUP BY"));
  await button(page, "Plot").click();
  const bins = (await (await counted).text()).trim().split("\n").slice(1).sort();
  expect(bins).toEqual([",,4", "0.0,,70000", "10.0,,70000", "3.0,,2", "50.0,,1"]);
  await expect(page.getByText("Not drawn: 4 rows")).toBeVisible();
  await expect(page.getByRole("alert")).toHaveCount(0);
  await page.screenshot({ path: "test-results/views/histogram.png" });
});

test("a click on a heading sorts all rows, and the third one gives the query's order back", async ({
  page,
  node,
}) => {
  await logIn(page, node);
  await run(page, "SELECT value AS n, nullif(value * 7 % 5000, 0) AS m, value AS n FROM range(5000) -- all");
  await expect(cells(page, 0)).toHaveText(["0", "NULL", "0"]);
  for (const first of [
    ["2143", "1", "2143"],
    ["2857", "4999", "2857"],
    ["0", "NULL", "0"],
  ]) {
    await button(page, "m").click();
    await expect(cells(page, 0)).toHaveText(first);
    if (first[1] === "4999") await page.screenshot({ path: "test-results/views/sorted.png" });
  }
  await expect(page.locator("[aria-sort]")).toHaveCount(0);
});

test("only the selected statement runs", async ({ page, node }) => {
  await logIn(page, node);
  const script = "SELECT 'é' AS a;\nSELECT 2;\nSELECT nothing";
  await write(page, script);
  for (const key of ["Shift+Home", "Control+Enter"]) await editor(page).press(key);
  await expect(page.getByRole("alert")).toContainText("unknown column");
  await expect(page.locator(".cm-lintRange-error")).toHaveText("nothing");
  for (const key of ["Control+Home", "ArrowDown", "Shift+End"]) await editor(page).press(key);
  await button(page, "Run selection").click();
  await expect(cells(page, 0)).toHaveText("2");
  await expect(editor(page)).toContainText("SELECT nothing");
  await page.screenshot({ path: "test-results/views/selection.png" });
});

test("genotypes are a table that can be searched", async ({ page, node }) => {
  const samples = Array.from({ length: 300 }, (_, index) => (index === 9 ? "7" : `S${index}`));
  const calls = samples.map((_, index) =>
    index % 100 === 9 ? `1|0:3,${index}` : index ? "0/0:9,0" : "./.:.",
  );
  const header = `##fileformat=VCFv4.2
##FORMAT=<ID=GT,Number=1,Type=String,Description="">
##FORMAT=<ID=AD,Number=R,Type=Integer,Description="">
#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT ${samples.join(" ")}
c 5 . A C . . . GT:AD ${calls.join(" ")}\n`;
  await node.call("v1/load?table=cohort", header.replaceAll(" ", "\t"));
  await logIn(page, node);
  await run(page, "SELECT chrom, pos, genotypes FROM cohort");
  await expect(cells(page, 0).last()).toContainText("S0=./. S1=0/0");
  await cells(page, 0)
    .last()
    .click({ position: { x: 20, y: 10 } });
  const rows = page.getByRole("table", { name: "Genotypes" }).locator("tbody tr");
  await expect(rows.first().locator("td")).toHaveText(["S0", "./.", "."]);
  await expect(rows.nth(9).locator("td")).toHaveText(["7", "1|0", "3,9"]);
  await page.screenshot({ path: "test-results/views/genotypes.png" });
  await page.getByLabel("Sample or genotype").fill("0/1");
  await expect(rows.locator("td:first-child")).toHaveText(["7", "S109", "S209"]);
  await page.getByLabel("Sample or genotype").fill("s20");
  await expect(page.getByText("11 of 300 samples")).toBeVisible();
  await page.getByLabel("Carriers").check();
  await expect(rows.locator("td")).toHaveText(["S209", "1|0", "3,209"]);
  await node.call("v1/query", "DROP TABLE cohort");
});
