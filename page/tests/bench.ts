// Measures the page on the simulated reads that GENOMDB_READS names; docs/reference/benchmarks.md has the commands.

import { resolve } from "node:path";
import { expect } from "@playwright/test";
import { test as base, run, tracks } from "./fixture";
import { Node } from "./node";

const READS = resolve(process.env.GENOMDB_READS ?? "reads.bam");

const test = base.extend({
  node: [
    async ({ browserName: _ }, use) => {
      const node = new Node();
      node.genomdb("load", READS);
      node.genomdb("query", `CREATE REFERENCE genome FROM '${READS.replace(/bam$/, "fa")}'`);
      await use(await node.start());
      await node.remove();
    },
    { scope: "worker" },
  ],
});

function report(what: string, times: number[]) {
  const sorted = times.map(Math.round).sort((a, b) => a - b);
  console.log(
    `${what}: median ${sorted[times.length >> 1]} ms, ${sorted[0]} to ${sorted.at(-1)} in ${times.length} runs`,
  );
}

test("first paint", async ({ browser, node }) => {
  const [paints, ready]: [number[], number[]] = [[], []];
  for (let round = 0; round < 15; round += 1) {
    const page = await browser.newPage();
    await page.goto(node.url);
    const when = async (time: () => unknown) => Number(await (await page.waitForFunction(time)).jsonValue());
    ready.push(await when(() => document.querySelector(".editor")?.shadowRoot && performance.now()));
    paints.push(await when(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime));
    await page.close();
  }
  report("first contentful paint, empty cache", paints);
  report("editor ready", ready);
});

test("a region of 10 kb", async ({ page, node }) => {
  await page.goto(`${node.url}#look`);
  await expect(tracks(page)).toContainText("mapped reads");
  const { contig } = (await node.call("v1/query", "SHOW CONTIGS FROM reads")).rows[0];
  const times: number[] = [];
  for (let start = 100_000; times.length < 21; start += 70_000) {
    const region = `${contig}:${(start + 1).toLocaleString("en-US")}-${(start + 10_000).toLocaleString("en-US")}`;
    // The field gets the region when igv.js has drawn it; the next frame has it on the screen.
    const time = await page.evaluate(async (region) => {
      const began = performance.now();
      location.hash = `#look?locus=${region}`;
      while (document.querySelector<HTMLInputElement>(".place")?.value !== region)
        await new Promise(requestAnimationFrame);
      await new Promise(requestAnimationFrame);
      return performance.now() - began;
    }, region);
    times.push(time);
    const { rows } = await node.call(
      "v1/query",
      `SELECT count(*) AS n FROM reads WHERE interval INTERSECTS '${region}' AND flag & 4 = 0`,
    );
    await expect(tracks(page).getByRole("link")).toHaveText(
      `${rows[0].n.toLocaleString("en-US")} mapped reads`,
    );
  }
  report(`10 kb drawn, the last with ${await tracks(page).getByRole("link").textContent()}`, times);
});

test("scrolling through all reads", async ({ page, node }) => {
  await page.goto(node.url);
  await run(page, "SELECT * FROM reads");
  await expect(page.getByRole("status")).toHaveAttribute("aria-busy", "false");
  console.log(await page.getByRole("status").textContent());
  const session = await page.context().newCDPSession(page);
  const times: number[] = [];
  for (let step = 1; step <= 1000; step += 1) {
    const time = await page.evaluate(async (share) => {
      const grid = document.querySelector(".grid");
      const first = () => grid?.querySelector("tbody tr");
      const [began, before] = [performance.now(), first()?.id];
      grid?.scrollTo(0, share * grid.scrollHeight);
      while (first()?.id === before || !first()?.querySelector("td")?.textContent)
        await new Promise(requestAnimationFrame);
      return performance.now() - began;
    }, step / 1000);
    times.push(time);
    if (step % 200) continue;
    await session.send("HeapProfiler.collectGarbage");
    const [{ usedSize }, { nodes }] = [
      await session.send("Runtime.getHeapUsage"),
      await session.send("Memory.getDOMCounters"),
    ];
    console.log(`after ${step} jumps: heap ${(usedSize / 1e6).toFixed(1)} MB, ${nodes} nodes`);
  }
  report("a jump to other rows", times);
});
