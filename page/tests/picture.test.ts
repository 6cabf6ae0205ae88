// What the genome browser draws is what the tables have.

import { expect, type Page } from "@playwright/test";
import { DE_NOVO, generator, loadFamily, SAMPLES } from "./family";
import { button, cells, jump, locusField, samLine, test, tracks } from "./fixture";
import type { Node } from "./node";

const VCF =
  "##fileformat=VCFv4.2\n##INFO=<ID=AF,Number=A,Type=Float>\n#CHROM POS ID REF ALT QUAL FILTER INFO";
const load = (node: Node, name: string, lines: string[]) =>
  node.genomdb("load", node.write(name, `${lines.join("\n").replaceAll(" ", "\t")}\n`));

async function open(page: Page, node: Node, params: Record<string, string>) {
  await page.goto(`${node.url}#look?${new URLSearchParams(params)}`);
  await expect(tracks(page).getByRole("link").first()).toBeVisible();
  await expect(page.locator(".genome")).toHaveAttribute("aria-busy", "false");
}

/** Returns the colours of a track's canvas, each with the number of its pixels. */
function colours(page: Page, type: string, index = 0) {
  const canvas = page.locator(`.igv-viewport[data-track-type=${type}] canvas`).nth(index);
  return canvas.evaluate((canvas: HTMLCanvasElement) => {
    const { data = [] } = canvas.getContext("2d")?.getImageData(0, 0, canvas.width, canvas.height) ?? {};
    const counts: Record<string, number> = {};
    for (let at = 0; at < data.length; at += 4) {
      const colour = `#${[0, 1, 2].map((own) => data[at + own]?.toString(16).padStart(2, "0")).join("")}`;
      if (data[at + 3] === 255) counts[colour] = (counts[colour] ?? 0) + 1;
    }
    return counts;
  });
}

test("from a gene to the reads of a trio, on one screen", async ({ page, fresh }) => {
  await page.setViewportSize({ width: 1366, height: 768 });
  await page.goto((await loadFamily(fresh()).start()).url);
  await page.getByLabel("Gene", { exact: true }).fill("demo7");
  await page.keyboard.press("Enter");
  const row = page.getByRole("row").filter({ hasText: `${DE_NOVO}` });
  await expect(row.locator("td").first()).toHaveText("DEMO7");
  await expect(row.getByRole("link")).toHaveText(["child"]);
  await page.screenshot({ path: "test-results/views/gene-variants.png" });
  await row.getByRole("link").click();
  const labels = page.locator(".igv-viewport[data-track-type=alignment] .igv-track-label");
  await expect(labels).toHaveText(SAMPLES.map((sample, index) => `${sample} · lane${index + 1}.sam`));
  await expect(page.locator(".genome")).toHaveAttribute("aria-busy", "false");
  await page.screenshot({ path: "test-results/views/trio.png" });
  await expect(page.locator(".genome")).toBeInViewport({ ratio: 1 });
  const hidden = `document.querySelector(".genome > div").igv.trackViews
    .filter((view) => view.track.type === "alignment" && view.maxViewportContentHeight() > view.track.height + 15).length`;
  expect(await page.evaluate(hidden)).toBe(0);
  await expect(page.getByLabel("Colours of genotypes")).toContainText("1/2");
  expect(Object.keys(await colours(page, "variant"))).toEqual(
    expect.arrayContaining(["#0b2a6b", "#e69f00", "#56a0e6"]),
  );
  const [mark, view] = await Promise.all(
    [".igv-roi-region", ".igv-viewport"].map((own) => page.locator(own).first().boundingBox()),
  );
  expect((((mark?.x ?? 0) - (view?.x ?? 0)) * 101) / (view?.width ?? 0)).toBeCloseTo(50, 0);

  // The reads have no MD, and the reference is not among the tracks.
  const coloured = async () =>
    Object.keys(await colours(page, "alignment")).filter((own) => !/^#(..)\1\1$/.test(own));
  await tracks(page).getByLabel("genome").click();
  await jump(page, `chr7:${DE_NOVO}`);
  await expect.poll(coloured).not.toEqual([]);
  await expect(page.getByRole("note")).toHaveCount(0);
});

test("reads without a reference have a note, and a mate on another contig opens", async ({ page, fresh }) => {
  const node = fresh();
  const read = (own: string, flag: number, other: string) =>
    samLine("p", own, "1001").replace("\t0\t", `\t${flag}\t`).replace("*\t0\t0", `${other}\t1001\t0`).trim();
  load(node, "a.sam", ["@SQ SN:a LN:9000", "@SQ SN:b LN:9000", read("a", 97, "b"), read("b", 145, "a")]);
  await open(page, await node.start(), { locus: "a:1001-1100", mark: "a:1002" });
  await expect(tracks(page).getByRole("link")).toHaveText("1 mapped read");
  await expect(page.getByRole("note")).toContainText("Mismatches cannot be shown for reads");
  const panels = page.locator(".igv-viewport[data-track-type=alignment]");
  await panels.click({ button: "right", position: { x: 400, y: 60 } });
  await page.getByText("View mate in split screen").click();
  await expect(panels).toHaveCount(2);
  await expect(page.getByText("&nbsp")).toHaveCount(0);
  await expect.poll(async () => Object.keys(await colours(page, "alignment", 1)).length).toBeGreaterThan(1);
});

test("every variant and every peak is drawn", async ({ page, fresh }) => {
  const node = fresh();
  const sites = ["1000 . A G . . AF=0.3", "2000 . A G,T . . AF=0.3,0.2", "3000 . A G . . AF=."];
  load(node, "a.vcf", [VCF, ...sites.map((site) => `c ${site}`)]);
  load(node, "a.bedgraph", ["c 0 400000 1", "c 400000 400001 100", "c 400001 900000 1"]);
  await node.start();
  for (const locus of ["c:1000", "c:2000", "c:3000"]) {
    await open(page, node, { locus, track: "variants" });
    await expect.poll(async () => (await colours(page, "variant"))["#0b6e69"], locus).toBeGreaterThan(20);
    await page.goto("about:blank");
  }
  await open(page, node, { locus: "c:1-900000", track: "features" });
  await expect(tracks(page).getByRole("link")).toHaveText(/^a summary: the peak of each \d+ bases$/);
  const top = await page
    .locator(".igv-viewport[data-track-type=wig] canvas")
    .evaluate((canvas: HTMLCanvasElement) => {
      const { data = [] } = canvas.getContext("2d")?.getImageData(0, 10, canvas.width, 1) ?? {};
      return [...data].some((value, at) => at % 4 === 0 && value < 150 && (data[at + 3] ?? 0) > 100);
    });
  expect(top).toBe(true);
});

test("overlapping variants hide no sample, and copies of a transcript stay apart", async ({
  page,
  fresh,
}) => {
  const node = fresh();
  const calls = [
    "100 . A <DEL> . . END=400 GT 0/0 0/0 1/1",
    "200 . A C . . . GT 0/1 0/1 0/0",
    "250 . A C . . . GT . 0/1 0/0",
  ];
  load(node, "a.vcf", [
    `${VCF.replace("\n", "\n##contig=<ID=c,length=900>\n")} FORMAT x y z`,
    ...calls.map((call) => `c ${call}`),
  ]);
  const exon = (start: number, gene: string) =>
    `c\t.\texon\t${start}\t${start + 20}\t.\t+\t.\tgene_id "${gene}"; transcript_id "t";\n`;
  node.genomdb("load", node.write("a.gtf", exon(10, "A") + exon(100, "A") + exon(300, "B")));
  await open(page, await node.start(), { locus: "c:1-500" });
  await expect(tracks(page).getByRole("link")).toHaveText(["2 features", "3 variants"]);
  const view = await page.locator(".igv-viewport[data-track-type=variant]").boundingBox();
  expect(view?.height).toBeGreaterThan(6 * 15 + 30);
  await jump(page, "c:2000");
  await expect(page.getByRole("alert")).toContainText("c has only 900 bases");

  await page.goto(`${node.url}#ask?q=SELECT genotypes FROM variants WHERE pos = 250`);
  await expect(cells(page, 0)).toHaveText(["x=. y=0/1 z=0/0"]);
});

test("an exact name wins, several matches are offered, and pasted places are found", async ({
  page,
  fresh,
}) => {
  const node = fresh();
  const genes = ["2L . gene 1000 3000 . + . ID=a;Name=dl", "3R . gene 1000 9000 . + . ID=b;Name=Dl"];
  load(node, "a.gff3", [...genes, ...[1, 9].map((n) => `X . gene ${n}000 ${n}100 . + . ID=c${n};Name=5S`)]);
  load(node, "a.vcf", [VCF, "2L 2000 dorsal A G . . .", "3R 5000 delta A G . . ."]);
  await open(page, await node.start(), { locus: "2L:1-100" });
  for (const [text, locus] of [
    ["Dl", "3R:200-9,800"],
    ["dl", "2L:800-3,200"],
    ["chr2L\t1900\t2100", "chr2L:1,901-2,100"],
    ["3R-5000-A-G", "3R:4,950-5,050"],
  ] as const) {
    await jump(page, text);
    await expect(locusField(page)).toHaveValue(locus);
    await expect(tracks(page)).toContainText("1 variant");
  }
  await jump(page, "5S");
  await button(page, "5S at X:9,000-9,100").click();
  await expect(locusField(page)).toHaveValue("X:8,950-9,150");

  await page.goto(`${node.url}#ask`);
  for (const [text, id] of [
    ["dl", "dorsal"],
    ["DL", "delta"],
  ] as const) {
    await page.getByLabel("Gene", { exact: true }).fill(text);
    await page.keyboard.press("Enter");
    if (text === "DL") await button(page, "Dl at 3R:1,000-9,000").click();
    await expect(cells(page, 0).nth(3)).toHaveText(id);
    await expect(page.getByRole("row")).toHaveCount(2);
  }
});

/** Each contig as the files of reads, variants and features spell it, and then other spellings. */
const CONTIGS = [
  ["1", "chr1", "Chr1", "CHR1"],
  ["chrM", "MT", "Mito", "mt", "chrMT"],
  ["HLA-A*01:03", "HLA-A*01:03", "HLA-A*01:03"],
];

function loadRandomRecords(node: Node, random: (limit: number) => number) {
  const pick = <T>(all: T[]) => all[random(all.length)] as T;
  const lines = (spelling: number, line: (contig: string, pos: number, id: number) => string) =>
    CONTIGS.flatMap((names) =>
      Array.from({ length: 150 }, (_, id) => line(names[spelling] ?? "", 1 + random(9000), id)),
    );
  const cigars = ["50M", "10S40M", "20M5I25M", "25M30D25M", "25M900N25M", "5H50M", "50="];
  const reads = lines(0, (contig, pos, id) => {
    const [flag, bases] = [pick([0, 16, 256, 512, 1024, 2048, 4, 73]), pick(["A".repeat(50), "*"])];
    return `r${id} ${flag} ${contig} ${pos} ${pick([0, 60])} ${pick(cigars)} * 0 0 ${bases} *`;
  });
  load(node, "a.sam", [...CONTIGS.map(([name]) => `@SQ SN:${name} LN:20000`), ...reads]);
  const variants = lines(1, (contig, pos, id) => {
    const end = pos + random(700);
    const kinds = [
      "A G . . AF=0.1",
      "A G,T . q10 AF=.,0.2",
      "ACGTACGT A . . .",
      "A ACGT . . .",
      "ACGT AC,TCGT . . .",
      "A . . . .",
    ];
    const long = [
      `A <DEL> . . SVLEN=-${end - pos + 1}`,
      `A <*> . . END=${end}`,
      `A <INS> . . SVLEN=500`,
      `A <DUP> . . END=${end};CHR2=${contig}`,
      `A <TRA> . . END=${1 + random(9000)};CHR2=other`,
    ];
    return `${contig} ${pos} v${id} ${pick([...kinds, ...long, "A A]1:77] . . SVTYPE=BND"])} GT ${pick(["0/0", "./.", "0"])}`;
  });
  load(node, "a.vcf", [
    `${VCF} FORMAT one`.replace(
      "#CHROM",
      "##FORMAT=<ID=GT,Number=1,Type=String>\n##INFO=<ID=SVLEN,Number=.,Type=Integer>\n##INFO=<ID=END,Number=1,Type=Integer>\n#CHROM",
    ),
    ...variants,
  ]);
  load(
    node,
    "a.bed",
    lines(2, (contig, pos, id) => `${contig} ${pos} ${pos + pick([1, 30, 2000])} f${id}`),
  );
}

test("igv.js holds the rows of the query, for random loci, spellings and records", async ({
  page,
  fresh,
}) => {
  const seed = Number(process.env.GENOMDB_SEED ?? Date.now() % 2 ** 31);
  console.log(`GENOMDB_SEED=${seed}`);
  const [node, random] = [fresh(), generator(seed)];
  loadRandomRecords(node, random);
  await node.start();
  await open(page, node, { locus: "1:1-100" });
  for (let round = 0; round < Number(process.env.GENOMDB_ROUNDS ?? 12); round += 1) {
    const names = CONTIGS[random(CONTIGS.length)] ?? [];
    const [name, start] = [names[random(names.length)], random(9000)];
    const end = start + 60 + random(10 ** (1 + random(3)) * 4);
    await jump(page, [`${name}:${start + 1}-${end}`, `${name}\t${start}\t${end}`][random(2)] ?? "");
    await expect(locusField(page)).toHaveValue(
      `${name}:${(start + 1).toLocaleString("en-US")}-${end.toLocaleString("en-US")}`,
    );
    for (const [spelling, table, type, id, more] of [
      [0, "reads", "alignment", "qname", "AND NOT is_unmapped(flag)"],
      [1, "variants", "variant", "id", ""],
      [2, "features", "annotation", "name", ""],
    ] as const) {
      const query = `SELECT concat_ws(' ', ${id}, start, "end") AS own FROM ${table}
        WHERE chrom = '${names[spelling]}' AND start < ${end} AND "end" > ${start} ${more}`;
      const expected = (await node.call("v1/query", query)).rows
        .map(({ own }: { own: string }) => own)
        .sort();
      const held = `(() => {
        const view = document.querySelector(".genome > div").igv.trackViews.find(({ track }) => track.type === "${type}");
        const all = view.viewports[0].featureCache?.features ?? [];
        const singles = all.allAlignments?.().flatMap((own) => [own.firstAlignment ?? own, own.secondAlignment ?? []].flat()) ?? all;
        return singles.map((own) => [own.readName ?? own.names ?? own.name, own.start, own.readName ? own.start + own.lengthOnRef : own.end])
          .filter(([, start, end]) => start < ${end} && end > ${start}).map((own) => own.join(" ")).sort();
      })()`;
      await expect
        .poll(() => page.evaluate(held), `${table} at ${name}:${start + 1}-${end}`)
        .toEqual(expected);
    }
  }
});
