// Loads by drop.

import { expect } from "@playwright/test";
import { BAM, button, cells, drop, samLine, test } from "./fixture";

const HEADER = "@SQ\tSN:c\tLN:1000\n";

test("dropped files are loaded", async ({ page, fresh }) => {
  const node = await fresh().start();
  await page.goto(node.url);
  await page.getByRole("link", { name: "Load a first file" }).click();
  await drop(
    page,
    node,
    node.example(BAM),
    node.write("x.bam.bai", "BAI"),
    node.write("rows.json", '{"a": 1}\n'),
  );
  await expect(page.getByRole("status")).toHaveText(["loaded", "an index is not needed", "loaded"]);
  await expect(page.getByRole("article", { name: BAM })).toContainText("3,278 records of BAM in reads");
  expect(node.run("samtools", "view", `${node.url}htsget/reads/reads`)).toBe(
    node.run("samtools", "view", BAM),
  );
});

test("a damaged file names its record; the rest can be loaded, with warnings", async ({ page, fresh }) => {
  const node = await fresh().start();
  await page.goto(`${node.url}#load`);
  await drop(
    page,
    node,
    node.write("x.sam", HEADER + samLine("a", "c", "1", "\t1x:i:0") + samLine("b", "c", "ten")),
  );
  await expect(page.getByRole("alert")).toContainText(/record 2.*POS/);
  await button(page, "Load the rest, and reject such records").click();
  await expect(page.getByRole("article").first()).toContainText(
    /1 record of SAM.*1 record rejected.*1x.*record 1/,
  );
  await page.getByRole("link", { name: "reads_set_aside" }).click();
  await expect(cells(page, 0)).toContainText([/ten/]);
});

test("a FASTA is offered as the reference, and a failed load can be tried again", async ({ page, fresh }) => {
  const node = await fresh().start();
  const fasta = node.write("My Genome.fa", `>c\n${"ACGT".repeat(250)}\n`);
  node.run(
    "samtools",
    "view",
    "-CT",
    fasta,
    "-o",
    "x.cram",
    node.write("x.sam", HEADER + samLine("a", "c", "1")),
  );
  node.run("mv", fasta, "GRCx.fa");
  await page.goto(`${node.url}#load`);
  await drop(page, node, "x.cram");
  await expect(page.getByRole("alert")).toContainText("reference");
  await drop(page, node, "GRCx.fa");
  await expect(page.getByLabel("Name of the reference")).toHaveValue("grcx");
  await button(page, "Try again").click();
  await expect(page.getByRole("status")).toHaveText(["needs a choice", "waiting", "not loaded"]);
  await page.screenshot({ path: "test-results/views/reference.png" });
  await button(page, "Store as a reference").click();
  await expect(page.getByRole("status")).toHaveText(["loaded", "loaded", "not loaded"]);
  await drop(page, node, node.write("x.cram", HEADER + samLine("b", "c", "1")));
  await button(page, "Replace the earlier file").click();
  await expect(page.getByRole("status").first()).toHaveText("loaded");
  const { rows } = await node.call("v1/query", "SELECT qname FROM reads");
  expect(rows).toEqual([{ qname: "b" }]);
});

test("a long upload shows its progress or its early error, and leaves nothing if stopped", async ({
  page,
  fresh,
}) => {
  const node = await fresh().start();
  await page.goto(`${node.url}#load`);
  const reads = samLine("a", "c", "1").repeat(600_000);
  await drop(page, node, node.write("early.sam", HEADER + samLine("b", "c", "ten") + reads));
  await expect(page.getByRole("alert")).toContainText(/record 1.*POS/);
  const session = await page.context().newCDPSession(page);
  await session.send("Network.enable");
  await session.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: 0,
    downloadThroughput: -1,
    uploadThroughput: 200_000,
  });
  await drop(page, node, node.write("slow.sam", HEADER + reads));
  await expect(page.getByText(/iB sent/)).toBeVisible();
  await button(page, "Stop").click();
  await expect(page.getByRole("alert").first()).toHaveText("the load was stopped");
  await expect.poll(() => node.call("v1/queries")).toEqual([]);
  expect((await node.call("v1/query", "SHOW SOURCES")).rows).toEqual([]);
});
