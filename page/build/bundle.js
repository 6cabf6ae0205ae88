// Builds the page into dist/: index.html, the manual, and files with a digest of their bytes in their names.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { build } from "esbuild";
import { patchedIgv } from "./igv.js";
import { writeManual } from "./manual.js";

rmSync("dist", { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: ["src/main.tsx", "src/style.css", "src/icon.svg"],
  outdir: "dist",
  entryNames: "[name]-[hash]",
  chunkNames: "[name]-[hash]",
  loader: { ".svg": "copy" },
  format: "esm",
  target: "es2024",
  bundle: true,
  splitting: true,
  minify: true,
  metafile: true,
  plugins: [patchedIgv],
  logLevel: "error",
});

const notices = licences(Object.keys(metafile.inputs));
const digest = createHash("sha256").update(notices).digest("hex").slice(0, 8);
writeFileSync(`dist/licences-${digest}.txt`, notices);

const html = readFileSync("src/index.html", "utf8");
writeFileSync(
  "dist/index.html",
  html.replace(/"\.\/(\w+)\.\w+"/g, (_, stem) => `"page/${built(stem)}"`),
);

writeManual(`<link rel="stylesheet" href="${built("style")}"><link rel="icon" href="${built("icon")}">`);

/**
 * Returns the name of the file that was built from an entry point.
 * @param {string} stem
 * @returns {string}
 */
function built(stem) {
  const name = readdirSync("dist").find((name) => name.startsWith(`${stem}-`));
  if (!name) throw new Error(`index.html names ${stem}, which was not built`);
  return name;
}

/**
 * Returns the licences of the packages whose files are in the page.
 * @param {string[]} inputs
 * @returns {string}
 */
function licences(inputs) {
  const directories = new Set(inputs.flatMap((path) => /^node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  const sections = [...directories].sort().map((directory) => {
    const file = readdirSync(directory).find((name) => /^licen[cs]e/i.test(name));
    if (!file) throw new Error(`${directory} has no licence`);
    return `== ${directory.replace("node_modules/", "")}\n\n${readFileSync(`${directory}/${file}`, "utf8")}`;
  });
  return sections.join("\n\n");
}
