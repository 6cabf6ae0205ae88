// Every view at three widths: it fits, and axe finds no barrier. The pictures go to test-results/views.

import { expect } from "@playwright/test";
import axe from "axe-core";
import { button, cells, drop, editor, logIn, run, samLine, test, tracks, view } from "./fixture";

for (const [width, colorScheme] of [
  [1360, "light"],
  [820, "dark"],
  [375, "light"],
] as const) {
  test(`every view at ${width} pixels, ${colorScheme}`, async ({ page, node }) => {
    const inspect = async (name: string) => {
      await page.screenshot({ path: `test-results/views/${width}-${name}.png`, fullPage: true });
      expect.soft(await page.evaluate(() => document.documentElement.scrollWidth), name).toBe(width);
      const { violations } = await page.evaluate<axe.AxeResults>(`${axe.source}; axe.run()`);
      expect
        .soft(
          violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
          name,
        )
        .toEqual([]);
    };
    await page.setViewportSize({ width, height: 820 });
    await page.emulateMedia({ colorScheme });
    await page.goto(node.url);
    await expect(button(page, "Log in")).toBeVisible();
    await inspect("login");
    await logIn(page, node);
    await expect(editor(page)).toBeVisible();
    await expect(page.getByText("The first reads")).toBeVisible();
    await inspect("start");
    await run(page, "SELECT tlen FROM reads WHERE tlen BETWEEN 1 AND 600");
    await button(page, "Plot").click();
    await expect(page.locator("canvas")).toHaveAttribute("width");
    await inspect("plot");
    await button(page, "Table").click();
    await run(page, "SELECT * FROM reads\nWHERE interval INTERSECTS '11:5,012,500-5,012,700' AND mapq >= 30");
    await expect(cells(page, 0).first()).toContainText("SRR");
    await inspect("table");
    await button(page, "Download").click();
    await inspect("download");
    await page.keyboard.press("Escape");
    await page.goto(`${node.url}#look?locus=DEMO1`);
    await expect(tracks(page)).toContainText("mapped reads");
    await inspect("look");
    await view(page, "Load");
    await page.getByRole("textbox", { name: "Table" }).fill("dropped");
    const sam = (name: string, line: string) => node.write(name, `@SQ\tSN:c\tLN:1000\n${line}`);
    await drop(
      page,
      node,
      sam("damaged.sam", samLine("a", "c", "ten")),
      sam("sloppy.sam", samLine("a", "c", "1", "\t1x:i:0")),
    );
    await expect(page.getByRole("status")).toHaveText(["loaded", "not loaded"]);
    await inspect("load");
    await node.call("v1/query", "DROP TABLE dropped");
    await view(page, "Admin");
    for (const name of ["Nodes", "Loaded files", "Users"])
      await expect(page.getByRole("table", { name })).toBeVisible();
    await inspect("operate");
    await button(page, "Dark or light").click();
    await expect(page.locator("html")).toHaveCSS("color-scheme", colorScheme === "dark" ? "light" : "dark");
  });
}
