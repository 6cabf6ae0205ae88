// Changes to igv.js while it is bundled: names from users' files stay text, no style is inline, no other
// server is asked, and nothing that differs looks the same.

import { readFileSync } from "node:fs";
import { resolve } from "node:path";

/** The uses of `innerHTML` in the pinned version. All were read: with another count, read the new ones. */
const MARKUP_USES = 51;

/** @type {[before: string, after: string][]} */
const PATCHES = [
  // The name of a track, a value in a legend, and a contig above a split view.
  ["trackLabelElement.innerHTML = label", "trackLabelElement.textContent = label"],
  [" div.innerHTML = label", " div.textContent = label"],
  ["textDiv.innerHTML =", "textDiv.textContent ="],
  ["const margin = '&nbsp';", "const margin = ' ';"],
  // The page shows the fields of a variant as text, so they need no escapes.
  ['.replace("<", "&lt;")', ""],
  // A record with CHR2 and END would be drawn a second time, at END.
  ["allFeatures.push(svComplement(variant));", ""],
  // Reads are sorted at a mark even without a reference.
  ["idx < alignmentContainer.sequence.length", "idx < alignmentContainer.sequence?.length"],
  // In the depth, N and reads without bases would look like the reference.
  ["{fillStyle: nucleotideColors[refBase]}", "{fillStyle: nucleotideColors.N}"],
  // A click on a mismatch would send the variant to NCBI; no option turns that off.
  ["await ClinVar.getClinVarURL(hgvsNotation)", "null"],
  // The genotype 1/2 would look like 1/1.
  [
    "context.fillStyle = this.homvarColor;",
    "context.fillStyle = new Set(call.genotype).size > 1 ? this.config.mixedvarColor : this.homvarColor;",
  ],
  // A peak that is narrower than a pixel would fade.
  ["const width = rectEnd - x;", "const width = Math.max(rectEnd - x, 1);"],
  // Style elements for the whole document, which do not reach into igv's shadow root anyway.
  ["document.documentElement.firstElementChild.appendChild(style);", ""],
  ['if (!stylesheetExists("circular-view.css"))', "if (false)"],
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
      for (const [before, after] of PATCHES) {
        const changed = contents.replaceAll(before, after);
        if (changed === contents) throw new Error(`igv.js lacks \`${before}\``);
        contents = changed;
      }
      return { contents };
    });
  },
};
