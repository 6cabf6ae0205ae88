// Users' text stays text: in names, tags, header lines and errors, in every view.

import { expect, type Locator } from "@playwright/test";
import {
  button,
  cells,
  drop,
  ENDLESS,
  editor,
  jump,
  run,
  samLine,
  test,
  tracks,
  view,
  write,
} from "./fixture";

/** A name has no blanks, slashes or control characters. */
const NAME = "<blink><script>document.title=1<&amp;";
const TEXT = '"><blink><img src=x onerror=alert(1)><script>alert(1)</script>\x1b[31m&lt;';
const SHOWN = TEXT.replace("\x1b", "␛");

test("markup and escape codes are shown as text", async ({ page, fresh }) => {
  const isText = async (where: Locator, ...texts: string[]) => {
    for (const text of texts) await expect(where).toContainText(text);
    // Locators reach into the shadow roots of the editor and of igv.js.
    await expect(page.locator("blink, body script, img[src=x]")).toHaveCount(0);
    expect(await page.locator("body").textContent()).not.toContain("\x1b");
  };
  const dialog = page.getByRole("dialog");
  const node = await fresh().start();
  await page.goto(`${node.url}#load`);
  await page.getByLabel("Table").fill(NAME);
  const header = `@SQ\tSN:${NAME}\tLN:1000\n@CO\t${TEXT}\u202e\n`;
  await drop(
    page,
    node,
    node.write(`${NAME}.sam`, header + samLine(NAME, NAME, "101", `\tXX:Z:${TEXT}`).repeat(30)),
  );
  await isText(page.getByRole("article"), `${NAME}.sam`, `30 records of SAM in ${NAME}`);
  await drop(page, node, node.write("wrong.sam", header + samLine("a", NAME, "<blink>")));
  await isText(page.getByRole("alert"), "<blink>");

  await page.getByRole("link", { name: NAME }).click();
  await isText(cells(page, 0).first(), NAME);
  await isText(page.getByRole("region", { name: "Tables" }), NAME);
  await run(page, `SHOW HEADER FROM "${NAME}"`);
  await isText(page.getByRole("grid"), `${SHOWN}\\u202e`);
  await run(page, `SELECT tags.XX AS "${NAME}" FROM "${NAME}"`);
  await isText(page.getByRole("columnheader").last(), NAME);
  await isText(cells(page, 0), SHOWN);
  await cells(page, 0).click();
  await isText(dialog, NAME, SHOWN);
  await button(page, "Close").click();
  await run(page, `SELECT tags.XX::int FROM "${NAME}"`);
  await isText(page.getByRole("alert"), SHOWN);
  await run(page, `FROM \`${TEXT}\``);
  // The check that follows typing takes an open tooltip away.
  await expect(async () => {
    await page.mouse.move(0, 0);
    await page.locator(".cm-lintRange-error", { hasText: "onerror" }).first().hover();
    await expect(page.locator(".cm-tooltip-lint")).toContainText(SHOWN, { timeout: 2000 });
  }).toPass();
  await run(page, `${ENDLESS} WHERE '${TEXT}' <> ''`);
  await isText(page.getByRole("region", { name: "History" }), SHOWN);
  await write(page, "FROM ");
  await editor(page).press("Control+Space");
  await isText(page.getByRole("listbox"), NAME);

  await view(page, "Admin");
  await isText(page.getByRole("table", { name: "Queries" }), SHOWN);
  await isText(page.getByRole("table", { name: "Loaded files" }), `${NAME}.sam`);
  await page
    .getByRole("row", { name: /range\(/ })
    .getByRole("button")
    .click();

  await view(page, "Genome browser");
  await jump(page, `${NAME}:91-210`);
  await expect(page.getByText("120 bases")).toBeVisible();
  await isText(tracks(page), NAME, "30 mapped reads");
  await isText(page.locator(".igv-track-label"), NAME);
  await page
    .locator(".igv-viewport:has(.igv-track-label)")
    .last()
    .click({ position: { x: 500, y: 150 } });
  await isText(dialog, NAME, SHOWN);
  await button(page, "Close").click();
  await page.locator(".igv-track-label").click();
  await isText(page.locator(".igv-track-label-popover"), NAME);
  await jump(page, TEXT);
  await isText(page.getByRole("alert"), SHOWN);
  await node.call("v1/query", `DROP TABLE "${NAME}"`);
  await jump(page, `${NAME}:801-900`);
  await isText(page.getByRole("alert"), NAME);
});

test("the policy runs no script that got into the page", async ({ context, node }) => {
  const page = await context.newPage();
  await page.goto(node.url);
  const outcome = await page.evaluate(
    () =>
      new Promise((resolve) => {
        Object.assign(window, { resolve });
        addEventListener("securitypolicyviolation", (event) => resolve(event.effectiveDirective));
        document.head.append(Object.assign(document.createElement("script"), { text: "resolve('it ran')" }));
      }),
  );
  expect(outcome).toBe("script-src-elem");
});
