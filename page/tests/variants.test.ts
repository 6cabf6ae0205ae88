// Fields as columns, and the search for the variants of a gene, against bcftools and samtools.

import { expect, type Page } from "@playwright/test";
import { referenceOf } from "../src/genome-browser/mismatches";
import { shownCells, shownColumns } from "../src/query/fields";
import { BAM, button, cells, editor, locusField, logIn, run, test, tracks } from "./fixture";

const shot = (page: Page, name: string) => page.screenshot({ path: `test-results/views/${name}.png` });

async function search(page: Page, gene: string) {
  await page.getByLabel("Gene", { exact: true }).fill(gene);
  await button(page, "Find").click();
}

test("tags and fields of INFO are columns with a profile, an order and a filter", async ({ page, node }) => {
  const count = (condition: string) => Number(node.run("samtools", "view", "-c", "-e", condition, BAM));
  const edits = (node.run("samtools", "view", BAM).match(/(?<=\tNM:i:)\d+/g) ?? []).map(Number);
  await logIn(page, node);
  await run(page, "SELECT qname, tags FROM reads");
  await button(page, "Values of tags.NM").click();
  await expect(page.getByRole("dialog").locator("dd")).toHaveText([
    `${edits.length.toLocaleString("en-US")} of the 3,278 rows of this result`,
    `${new Set(edits).size}`,
    "0",
    "0.0",
    `${Math.max(...edits)}`,
  ]);
  await shot(page, "profile");
  await page.getByLabel("Value", { exact: true }).fill("3");
  await button(page, "Filter").click();
  await expect(editor(page)).toContainText("WHERE tags['NM'] >= 3");
  await expect(page.getByRole("status")).toContainText(`${count("[NM] >= 3")} rows`);
  for (const first of [3, Math.max(...edits)]) {
    await button(page, "tags.NM").click();
    await expect(cells(page, 0).nth(5)).toHaveText(`${first}`);
  }
  await run(page, "SELECT pos, info, round(qual, 1) FROM variants");
  await expect(page.getByRole("columnheader").last()).toHaveText("round(variants.qual,1)");
  await button(page, "Values of info.AF").click();
  await page.getByLabel("Condition").selectOption("<=");
  await page.getByLabel("Value", { exact: true }).fill("0.1");
  await button(page, "Filter").click();
  await expect(page.getByRole("status")).toContainText(/^1 row/);
  await expect(cells(page, 0).first()).toHaveText("6029000");
  await run(page, "SELECT {DB: value = 1} AS info FROM range(3)");
  await page.getByRole("button", { name: /^Values of info.DB$/i }).click();
  await button(page, "Filter").click();
  await expect(page.locator(".grid td")).toHaveText(["true"]);
});

test("the variants of a real gene have the frequencies and carriers of bcftools", async ({ page, fresh }) => {
  const node = fresh();
  const [vcf, region] = [node.example("1000G.CYP2D6.vcf.gz"), "22:42522501-42526883"];
  node.genomdb("load", vcf, node.write("genes.bed", "chr22\t42522500\t42526883\tCYP2D6\n"));
  node.genomdb("load", node.example("family/annotated.vcf"), "--into", "vep");
  await page.goto((await node.start()).url);
  await search(page, "cyp2d6");
  node.run("bcftools", "norm", "-m-", "-t", region, "-o", "split.vcf", vcf);
  const lines = node.run("bcftools", "query", "-f", "%POS[ %GT]\\n", "split.vcf").trim().split("\n");
  await expect(page.getByRole("status")).toContainText(`${lines.length} rows`);
  for (const [row, [pos, ...calls]] of lines
    .slice(0, 8)
    .map((line) => line.split(" "))
    .entries()) {
    const frequency = Number(((calls.join().split("1").length - 1) / (2 * calls.length)).toFixed(6));
    const carriers = calls.filter((call) => call.includes("1")).length;
    await expect(cells(page, row).nth(2)).toHaveText(`${pos}`);
    const shown = await cells(page, row).allTextContents();
    expect(shown.slice(6, 8).map(Number)).toEqual([frequency, carriers]);
  }
  await expect(editor(page)).toContainText(region);
  await shot(page, "gene");
  await page.getByLabel("Variants to search").selectOption("vep");
  await search(page, "two");
  await expect(page.locator(".grid td:last-child")).toHaveText([
    "stop_gained of ONE, intron_variant",
    "synonymous_variant",
  ]);
});

test("the variants of a gene have the consequences that VEP wrote", async ({ page, fresh }) => {
  test.skip(!process.env.GENOMDB_CORPUS, "GENOMDB_CORPUS does not name the public files");
  const [node, vcf] = [fresh(), `${process.env.GENOMDB_CORPUS}/genetics/consequences/vep115.vcf.gz`];
  node.genomdb("load", vcf);
  await page.goto((await node.start()).url);
  await search(page, "sod1");
  const lines = node.run("bcftools", "query", "-f", "%POS %ALT %CSQ\\n", vcf);
  const variants = lines
    .trim()
    .split("\n")
    .map((line) => line.split(" "))
    .filter(([, , csq]) => csq?.includes("|SOD1|"));
  await expect(page.getByRole("status")).toContainText(`${variants.length} rows`);
  for (let row = 0; row < 8; row += 1) {
    await expect(cells(page, row).last()).toContainText("_");
    const [, , pos, , , alt, shown] = await cells(page, row).allTextContents();
    const [, , csq = ""] = variants.find((own) => own[0] === pos && own[1] === alt) ?? [];
    const entries = csq.split(",").map((entry) => entry.split("|"));
    const effects = entries.map(([, effect, , gene]) =>
      gene && gene !== "SOD1" ? `${effect} of ${gene}` : effect,
    );
    expect(shown).toBe([...new Set(effects)].join(", "));
  }
  await shot(page, "consequences");
});

test("a click on a carrier shows its reads", async ({ page, node }) => {
  await logIn(page, node);
  await search(page, "DEMO1");
  await page.getByRole("grid").getByRole("link", { name: "NA12878" }).click();
  await expect(locusField(page)).toHaveValue("chr11:5,012,950-5,013,050");
  const reads = node.run("samtools", "view", "-c", "-F4", BAM, "11:5012950-5013050").trim();
  await expect(tracks(page).getByRole("link").last()).toHaveText(`${reads} mapped reads`);
  await expect(page.locator(".igv-track-label").last()).toHaveText("NA12878 · reads");
});

test("the SNP of the example is drawn without a reference", async ({ page, node }) => {
  await logIn(page, node, "#look?track=reads&locus=11:5,012,592");
  await expect(tracks(page)).toContainText("mapped reads");
  // The columns of the depth that have the blue of C and the red of T, as shares of the view.
  const coloured = await page
    .locator(".igv-viewport:has(.igv-track-label) canvas")
    .evaluate((canvas: HTMLCanvasElement) => {
      const width = canvas.width / 3;
      const { data = [] } = canvas.getContext("2d")?.getImageData(width, 45, width, 1) ?? {};
      const isColoured = (x: number) => Math.abs((data[4 * x] ?? 0) - (data[4 * x + 2] ?? 0)) > 100;
      return Array.from({ length: width }, (_, x) => x)
        .filter(isColoured)
        .map((x) => Math.floor((101 * (x + 0.5)) / width));
    });
  expect(coloured[coloured.length >> 1]).toBe(50);
  expect(coloured.length).toBeLessThan(15);
  await shot(page, "snp");
});

test("fields keep their text, and MD gives the reference", () => {
  const columns = shownColumns([
    { name: "info", type: 'Struct("a,b": List(Int64, field: \'x\'), "c": Utf8, "d": non-null Boolean)' },
  ]);
  expect(shownCells(columns, ['{"a,b":[9007199254740993,1],"c":"\\"},"}'])).toEqual([
    "[9007199254740993,1]",
    '"},',
    null,
  ]);
  const read = (md?: string) => ({
    start: 11,
    lengthOnRef: 8,
    cigar: "1S2M1I1M1D2N2M",
    seq: "TACGTCA",
    getTag: () => md,
  });
  expect(referenceOf([read("1G1^A0T1")], 10, 20)).toBe("NAGTANNTAN");
  for (const md of [undefined, "9"]) expect(referenceOf([read(md)], 10, 20)).toBeUndefined();
});
