// A server with the example data, a page that must break no rule, and the steps that tests share.

import { test as base, expect, type Page } from "@playwright/test";
import { Node } from "./node";

export const BAM = "NA12878.chr11_chr20.bam";

/** A made-up gene where the example has reads, with another spelling of their contig. */
const GENES = [
  ["gene", 5012400, 5013700],
  ["transcript", 5012400, 5013700],
  ["exon", 5012400, 5012800],
  ["CDS", 5012600, 5012800],
  ["exon", 5013200, 5013700],
  ["CDS", 5013200, 5013400],
].map(
  ([type, start, end]) =>
    `chr11\tmade\t${type}\t${start}\t${end}\t.\t+\t0\tgene_id "g"; transcript_id "t"; gene_name "DEMO1";\n`,
);

export const test = base.extend<{ fresh: () => Node }, { node: Node }>({
  node: [
    async ({ browserName: _ }, use) => {
      const node = new Node();
      for (const file of [
        node.example(BAM),
        node.example("calls.vcf"),
        node.write("genes.gtf", GENES.join("")),
      ])
        node.genomdb("load", file);
      node.run("samtools", "index", BAM);
      for (const role of ["admin", "reader"] as const) {
        node.tokens[role] = node
          .genomdb("token", "create", role, "--role", role, "--data", "genomdb-data")
          .trim();
      }
      await use(await node.start("--auth", "on"));
      await node.remove();
    },
    { scope: "worker" },
  ],
  fresh: async ({ browserName: _ }, use) => {
    const nodes: Node[] = [];
    await use(() => {
      const node = new Node();
      nodes.push(node);
      return node;
    });
    await Promise.all(nodes.map((node) => node.remove()));
  },
  page: async ({ page }, use) => {
    const faults: string[] = [];
    page.on("pageerror", (error) => faults.push(`${error.stack}`));
    page.on(
      "console",
      (message) => /Content.Security.Policy/i.test(message.text()) && faults.push(message.text()),
    );
    page.on(
      "request",
      (request) => /^http(?!:\/\/127\.0\.0\.1:)/.test(request.url()) && faults.push(request.url()),
    );
    await use(page);
    expect(faults).toEqual([]);
  },
});

export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const editor = (page: Page) => page.getByRole("textbox", { name: "GQL" });
export const cells = (page: Page, row: number) => page.locator(`#row-${row} td`);
export const tracks = (page: Page) => page.getByRole("region", { name: "Tracks" });
export const locusField = (page: Page) => page.getByLabel("Region, gene or rsID");
export const view = (page: Page, name: string) => page.getByRole("navigation").getByText(name).click();

export async function logIn(page: Page, node: Node, hash = "", token = node.tokens.admin) {
  await page.goto(node.url + hash);
  await page.getByLabel("Token").fill(token);
  await button(page, "Log in").click();
  await expect(button(page, "Log out")).toBeVisible();
}

export async function write(page: Page, text: string) {
  await editor(page).press("Control+a");
  await page.keyboard.insertText(text);
}

export async function run(page: Page, text: string) {
  await write(page, text);
  await editor(page).press("Control+Enter");
}

/** Goes to a locus in the genome browser, once that shows one. */
export async function jump(page: Page, text: string) {
  await expect(page.locator(".genome")).toHaveAttribute("aria-busy", "false");
  await locusField(page).fill(text);
  await locusField(page).press("Enter");
}

/** Drops files of a node's directory on the page, as from a file manager. */
export async function drop(page: Page, node: Node, ...names: string[]) {
  await page.getByText("Drop files here").hover();
  const session = await page.context().newCDPSession(page);
  const data = { items: [], files: names.map((name) => `${node.directory}/${name}`), dragOperationsMask: 1 };
  for (const type of ["dragEnter", "dragOver", "drop"] as const)
    await session.send("Input.dispatchDragEvent", { type, x: 300, y: 180, data });
}

export const ENDLESS = "SELECT sum(value % 7) FROM range(1000000000000)";
export const samLine = (name: string, contig: string, pos: string, tags = "") =>
  `${name}\t0\t${contig}\t${pos}\t60\t100M\t*\t0\t0\t${"ACGT".repeat(25)}\t*${tags}\n`;
