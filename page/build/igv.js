// Changes to igv.js while it is bundled: names from users' files stay text, no style is inline, and reads are
// drawn sooner.

import { readFileSync } from "node:fs";
import { resolve } from "node:path";

/** The uses of `innerHTML` in the pinned version. All were read: with another count, read the new ones. */
const MARKUP_USES = 51;

/** @typedef {[before: string | RegExp, after: string]} Patch */

/** @type {Patch[]} */
const FOR_TEXT = [
  // The name of a track, a value in a legend, and a contig above a split view.
  ["trackLabelElement.innerHTML = label", "trackLabelElement.textContent = label"],
  [" div.innerHTML = label", " div.textContent = label"],
  ["textDiv.innerHTML =", "textDiv.textContent ="],
  // The page shows the fields of a variant as text, so they need no escapes.
  ['alternateBases.replace("<", "&lt;")', "alternateBases"],
  // Style elements for the whole document, which do not reach into igv's shadow root anyway.
  ["document.documentElement.firstElementChild.appendChild(style);", ""],
  ['if (!stylesheetExists("circular-view.css"))', "if (false)"],
];

/** The share of the view that is loaded and drawn on either side of it, for dragging; igv.js takes a whole view. */
const MARGIN = 0.125;

const COUNTERS = [..."ACGTN"].map(
  (base) =>
    `case "${base}": if (alignment.strand) at.pos${base}++; else at.neg${base}++; at.qual${base} += q; break;`,
);

/** @type {Patch[]} */
const FOR_SPEED = [
  ["referenceFrame.start - bpWidth)", `referenceFrame.start - ${MARGIN} * bpWidth)`],
  ["start + bpWidth + bpWidth)", `start + ${1 + MARGIN} * bpWidth)`],
  [
    ": 3 * this.viewportElement.clientWidth",
    `: Math.ceil(${1 + 2 * MARGIN} * this.viewportElement.clientWidth)`,
  ],
  [
    "? 0 : this.viewportElement.clientWidth *",
    `? 0 : Math.floor(${MARGIN} * this.viewportElement.clientWidth) *`,
  ],
  [
    "start + 2 * this.viewportElement.clientWidth",
    `start + ${1 + MARGIN} * this.viewportElement.clientWidth`,
  ],
  // The counters of a base are named in the code, and not by two texts that are joined for each base of each read.
  [/const key = \(alignment\.strand\) \? "pos".*/g, ""],
  [
    /self\.coverage\[i\]\[key\] \+= 1;\s+.*/g,
    `const at = self.coverage[i]; switch (base) { ${COUNTERS.join(" ")} }`,
  ],
  // Bases and qualities are not pushed into lists one by one.
  [
    /let seq = \[\];(\s+const seqBytes = .*?;).*?\.join\(''\);/gs,
    `$1 const codes = new Uint8Array(lseq);
    for (let j = 0; j < lseq; j++) codes[j] = "=ACMGRSVTWYHKDBN".charCodeAt(ba[p + (j >> 1)] >> (j & 1 ? 0 : 4) & 15);
    const seq = (BamUtils.letters ??= new TextDecoder()).decode(codes);`,
  ],
  [/const qualArray = \[\];.*?\}/gs, "const qualArray = ba.subarray(p, p + lseq);"],
  // Of the bars of depth within one pixel, those behind a higher one are not drawn.
  [
    /(const w = Math\.max\(1, 1\.0 \/ bpPerPixel\);)(.{0,700}?)IGVGraphics\.fillRect\(ctx, x, y, w, h\);/gs,
    `$1 let column, highest; $2
    if (w > 1) ctx.fillRect(x, y, w, h);
    else if (Math.floor(x) !== column || h > highest) ctx.fillRect(column = Math.floor(x), y, w, highest = h);`,
  ],
];

/** @type {import("esbuild").Plugin} */
export const patchedIgv = {
  name: "patched igv",
  setup(build) {
    build.onResolve({ filter: /^igv$/ }, () => ({ path: resolve("node_modules/igv/dist/igv.esm.js") }));
    build.onLoad({ filter: /igv\.esm\.js$/ }, ({ path }) => {
      let contents = readFileSync(path, "utf8");
      const uses = contents.split("innerHTML").length - 1;
      if (uses !== MARKUP_USES) throw new Error(`igv.js has ${uses} uses of innerHTML, not ${MARKUP_USES}`);
      for (const [before, after] of [...FOR_TEXT, ...FOR_SPEED]) {
        const changed = contents.replaceAll(before, after);
        if (changed === contents) throw new Error(`igv.js lacks \`${before}\``);
        contents = changed;
      }
      return { contents };
    });
  },
};
