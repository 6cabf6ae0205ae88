// The genome browser, against samtools.

import { expect } from "@playwright/test";
import { geneModels } from "../src/genome-browser/genes";
import {
  BAM,
  button,
  cells,
  ENDLESS,
  jump,
  locusField,
  logIn,
  run,
  samLine,
  test,
  tracks,
  view,
} from "./fixture";
import type { Node } from "./node";

function mapped(node: Node, region: string, ...filter: string[]) {
  const count = Number(node.run("samtools", "view", "-c", "-F4", ...filter, BAM, region));
  expect(count).toBeGreaterThan(1);
  return `${count.toLocaleString("en-US")} mapped reads`;
}

test("a region has the reads that samtools counts", async ({ page, node }) => {
  await logIn(page, node, "#look?track=reads", node.tokens.reader);
  for (const region of ["11:5,012,001-5,012,600", "20:6,025,001-6,035,000", "chr11:5,013,001-5,013,400"]) {
    await jump(page, region);
    await expect(tracks(page).getByRole("link")).toHaveText(mapped(node, region.replace("chr", "")));
  }
  await button(page, "Right").click();
  await expect(tracks(page).getByRole("link")).toHaveText(mapped(node, "11:5013201-5013600"));
  await page.mouse.move(800, 400);
  await page.mouse.down();
  await page.mouse.move(500, 400, { steps: 5 });
  await page.mouse.up();
  await expect(page).toHaveURL(/5%2C013%2C3/);
  await page.reload();
  await expect(locusField(page)).toHaveValue(/^chr11:5,013,3/);
  const region = (await locusField(page).inputValue()).replace("chr", "");
  await tracks(page).getByText(mapped(node, region)).click();
  await expect(page.getByRole("status")).toContainText(
    `${Number(node.run("samtools", "view", "-c", BAM, region))} rows`,
  );
});

test("bases, strands and qualities are those of the file", async ({ page, node }) => {
  await logIn(page, node, "#look?track=reads&locus=11:5012572-5012612");
  await expect(tracks(page)).toContainText("mapped reads");
  const track = page.locator(".igv-viewport:has(.igv-track-label)");
  const x = ((await track.boundingBox())?.width ?? 0) / 2;
  const field = (name: string) => page.locator(`dt:text-matches("^${name}:?$") + dd`);
  const everyRead = ["-ABxQ0", "--ff", "4", "--no-output-ends", "--output-QNAME", "-r", "11:5012592-5012592"];
  const [bases = "", qualities = "", names = ""] = node
    .run("samtools", "mpileup", ...everyRead, BAM)
    .trim()
    .split("\t")
    .slice(4);
  await track.click({ position: { x, y: 35 } });
  for (const base of ["C", "T"]) {
    const [forward, reverse] = [base, base.toLowerCase()].map((letter) => bases.split(letter).length - 1);
    await expect(field(base)).toContainText(`${forward}+, ${reverse}-`);
  }
  await button(page, "Close").click();
  await page.reload();
  await expect(tracks(page)).toContainText("mapped reads");
  await track.click({ position: { x: x + 4, y: 350 } });
  const read = names.split(",").indexOf((await field("Read Name").textContent()) ?? "");
  await expect(field("Base Quality")).toHaveText(`${qualities.charCodeAt(read) - 33}`);
});

test("a gene is found by its name, with tracks of every kind", async ({ page, node }) => {
  await logIn(page, node, "#look");
  await jump(page, "demo1");
  await expect(locusField(page)).toHaveValue("chr11:5,012,270-5,013,830");
  await expect(tracks(page).getByRole("link")).toHaveText([
    "1 feature",
    "1 variant",
    mapped(node, "11:5012270-5013830"),
  ]);
  await tracks(page).getByLabel("reads").click();
  await jump(page, "20:6,028,001-6,030,000");
  await expect(tracks(page).getByRole("link")).toHaveText(["0 features", "1 variant"]);
  await expect(page.getByRole("alert")).toHaveCount(0);
  await jump(page, "demo2");
  await expect(page.getByRole("alert")).toContainText("or a name in a table of features");
  await jump(page, "chr99:1-100");
  await expect(page.getByRole("alert")).toContainText("has a contig chr99");
});

test("a variant is found by its rsID, and its samples have their names", async ({ page, node }) => {
  const header = "##fileformat=VCFv4.2\n#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT mother father child\n";
  const lines = "c 500 rs1 A C . . . GT 0/1 0/0 0/1\nc 900 rs12;rs2 A C . . . GT 1/1 0/1 1/1\n";
  await node.call("v1/load?table=trio", (header + lines).replaceAll(" ", "\t"));
  await page.addInitScript(() => {
    const [{ fillText }, drawn] = [CanvasRenderingContext2D.prototype, new Set()];
    Object.assign(window, { drawn });
    CanvasRenderingContext2D.prototype.fillText = function (...text) {
      if (this.canvas.width > 30) drawn.add(text[0]);
      fillText.apply(this, text);
    };
  });
  await logIn(page, node, "#look?track=trio");
  for (const [id, region] of [
    ["RS2", "c:850-950"],
    ["rs1", "c:450-550"],
  ] as const) {
    await jump(page, id);
    await expect(locusField(page)).toHaveValue(region);
  }
  await expect(tracks(page).getByRole("link")).toHaveText("1 variant");
  await expect
    .poll(() => page.evaluate("[...drawn]"))
    .toEqual(expect.arrayContaining(["mother", "father", "child"]));
  await page.screenshot({ path: "test-results/views/samples.png" });
  await node.call("v1/query", "DROP TABLE trio");
});

test("a row leads to its locus, with the result as a track", async ({ page, node }) => {
  await logIn(page, node);
  await run(page, "SELECT * FROM reads WHERE flag & 16 = 16 AND start >= 5012500 ORDER BY start, end");
  await expect(cells(page, 0).nth(3)).toHaveText(/\d/);
  const [start = 0, end = 0] = (await cells(page, 0).allTextContents()).slice(3).map(Number);
  await cells(page, 0).first().click();
  const region = `11:${(start - 49).toLocaleString("en-US")}-${(end + 50).toLocaleString("en-US")}`;
  await expect(locusField(page)).toHaveValue(region);
  const result = tracks(page).getByRole("link").first();
  await expect(result).toHaveText(mapped(node, region, "-f16", "-e", "pos > 5012500"));
  for (const [query, words] of [
    [
      "SELECT * FROM depth(reads, region => '20:6,028,001-6,028,020', per_base => true)",
      /^a summary: the peak/,
    ],
    ["SELECT * FROM variants WHERE pos > 5014000", "1 variant"],
    ["SELECT 11 AS chrom, value AS pos, 'x' AS name FROM range(100, 103)", "3 features"],
  ] as const) {
    await view(page, "Query");
    await run(page, query);
    await page.getByRole("link", { name: "In the genome" }).click();
    await expect(result).toHaveText(words);
    await expect(page.getByRole("alert")).toHaveCount(0);
  }
});

test("a slow query is given up with its track", async ({ page, node }) => {
  const query = `SELECT '11' AS chrom, (${ENDLESS}) AS pos`;
  await logIn(
    page,
    node,
    `#look?${new URLSearchParams({ query, locus: "11:5013001-5013400", track: "reads" })}`,
  );
  await expect.poll(async () => JSON.stringify(await node.call("v1/queries"))).toContain("LIMIT");
  await tracks(page).getByLabel("Result").click();
  await expect(tracks(page).getByRole("link")).toHaveText(mapped(node, "11:5013001-5013400"));
  await expect.poll(() => node.call("v1/queries")).toEqual([]);
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("files of a table are tracks, and bases come by refget", async ({ page, fresh }) => {
  const node = await fresh().start();
  const contig = "HG#1#a:b";
  await node.call("v1/load?as_reference=true&table=other", `>${contig}\n${"T".repeat(999)}\n`);
  await node.call("v1/load?as_reference=true&table=own", `>${contig}\n${"ACGT".repeat(250)}\n`);
  for (const [name, reads] of [
    ["a", 2],
    ["b", 3],
  ] as const) {
    await node.call(
      `v1/load?name=${name}.sam`,
      `@SQ\tSN:${contig}\tLN:1000\n${samLine(name, contig, "101").repeat(reads)}`,
    );
    const header = `##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t${name}\n`;
    await node.call(
      `v1/load?name=${name}.vcf`,
      `${header}${contig}\t12${reads}\t.\tA\tC\t.\t.\t.\tGT\t0/1\n`,
    );
  }
  const refget = page.waitForResponse((response) => {
    const { pathname, searchParams } = new URL(response.url());
    return pathname.startsWith("/refget") && Number(searchParams.get("end")) >= 200;
  });
  await page.goto(`${node.url}#look?locus=${encodeURIComponent(`${contig}:101-200`)}`);
  expect(await (await refget).text()).toContain("ACGTACGT");
  await expect(tracks(page).getByRole("link")).toHaveText(["2 variants", "2 mapped reads"]);
  for (const name of ["b.vcf", "reads", "other"]) await tracks(page).getByLabel(name).click();
  await expect(tracks(page).getByRole("link")).toHaveText([
    "2 variants",
    "1 variant",
    "5 mapped reads",
    "2 mapped reads",
  ]);
  await expect(page.getByRole("alert")).toContainText("different assemblies");
});

test("igv.js as it is published reads the header and the reads of the file", async ({ page, node }) => {
  await page.goto(`${node.url}healthz`);
  await page.addScriptTag({ path: "node_modules/igv/dist/igv.min.js" });
  const track = {
    type: "alignment",
    format: "bam",
    sourceType: "htsget",
    url: `${node.url}htsget/reads/reads`,
    headers: { Authorization: `Bearer ${node.tokens.reader}` },
    filter: { duplicate: false, vendorFailed: false },
  };
  const read = await page.evaluate(`(async () => {
    const reference = { id: "x", format: "chromsizes", url: new File(["20\\t63025520\\n"], "sizes") };
    const browser = await igv.createBrowser(document.body, { reference, loadDefaultGenomes: false, search: false });
    const { featureSource } = await browser.loadTrack(${JSON.stringify(track)});
    const pairs = (await featureSource.getAlignments("20", 6029000, 6031000)).allAlignments();
    const reads = pairs.flatMap((a) => [a.firstAlignment ?? a, a.secondAlignment ?? []].flat());
    return {
      contigs: featureSource.bamReader.header.chrNames,
      reads: reads.map((a) => [a.readName, a.flags, a.start + 1, a.mq, a.cigar, a.seq].join()).sort(),
    };
  })()`);
  const lines = node.run("samtools", "view", "-F4", BAM, "20:6029001-6031000").trim().split("\n");
  expect(lines.length).toBeGreaterThan(100);
  expect(read).toEqual({
    contigs: node.run("samtools", "view", "-H", BAM).match(/(?<=\tSN:)\S+/g),
    reads: lines.map((line) => [0, 1, 3, 4, 5, 9].map((field) => line.split("\t")[field]).join()).sort(),
  });
});

test("lines of GFF3 and blocks of BED become exons", () => {
  const line = (type: string | null, start: number, end: number, attributes: string) => ({
    row: { type, attributes, gene: type === "gene" ? "G" : null },
    feature: { chr: "1", start, end },
  });
  const models = geneModels([
    line(null, 0, 50, '{"thickStart":"0","thickEnd":"45","blockSizes":"5,10,","blockStarts":"0,40,"}'),
    line("gene", 10, 90, '{"ID":"g","Name":"G"}'),
    line("mRNA", 10, 90, '{"ID":"a","Parent":"g"}'),
    line("mRNA", 10, 30, '{"ID":"b","Parent":"g"}'),
    line("exon", 10, 30, '{"Parent":"a","Parent":"b"}'),
    line("CDS", 20, 30, '{"Parent":"a"}'),
    line("exon", 70, 90, '{"Parent":"a"}'),
  ]);
  expect(models.map(({ name, exons }) => ({ name, exons }))).toEqual([
    {
      exons: [
        { start: 0, end: 5 },
        { start: 40, end: 50, cdEnd: 45 },
      ],
    },
    {
      name: "G",
      exons: [
        { start: 10, end: 30, cdStart: 20 },
        { start: 70, end: 90, utr: true },
      ],
    },
    { name: "G", exons: [{ start: 10, end: 30, utr: true }] },
  ]);
});
