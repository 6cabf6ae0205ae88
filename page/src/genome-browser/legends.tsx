// The colours of genotypes and of bases, and their legends.

import type { VNode } from "preact";

/** The settings of igv.js, each with its meaning. Its build adds `mixedvarColor`. */
const COLOURS: [setting: string, colour: string, meaning: string][] = [
  ["homrefColor", "#c4c9ce", "0/0 reference"],
  ["hetvarColor", "#56a0e6", "0/1 heterozygous"],
  ["homvarColor", "#0b2a6b", "1/1 homozygous"],
  ["mixedvarColor", "#e69f00", "1/2 two different ALTs"],
  ["noCallColor", "#f6d5e0", "./. missing, or in part"],
];

export const GENOTYPE_COLOURS = {
  ...Object.fromEntries(COLOURS.map(([setting, colour]) => [setting, colour])),
  noGenotypeColor: COLOURS.at(-1)?.[1],
};

export function GenotypeLegend(): VNode {
  return (
    <section aria-label="Colours of genotypes">
      <h2>Genotypes</h2>
      {COLOURS.map(([setting, background, meaning]) => (
        <p key={setting} class="legend">
          <span class="swatch" style={{ background }} /> {meaning}
        </p>
      ))}
    </section>
  );
}

/** The colours that igv.js gives to bases. */
const BASES = { A: "#00c800", C: "#0000c8", G: "#d17105", T: "#ff0000" };

export function BaseLegend(): VNode {
  return (
    <section aria-label="Colours of bases">
      <h2>Mismatches</h2>
      <p class="legend">
        {Object.entries(BASES).map(([base, background]) => [
          <span key={base} class="swatch" style={{ background }} />,
          ` ${base} `,
        ])}
      </p>
      <small class="muted">Click the depth above the reads to count the bases.</small>
    </section>
  );
}
