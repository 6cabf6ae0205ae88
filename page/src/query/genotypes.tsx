// The genotypes of a variant: briefly in a cell, and as a table of samples that can be searched.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { count, number } from "../format";
import type { Column } from "../rows";
import { Listing } from "../ui/listing";

type Call = Record<string, unknown> | null;
type Sample = [name: string, call: Call];

/** A sample's name and its whole call in the JSON of the server, where GT is the first field. */
const CALL = /("(?:[^"\\]|\\.)*"):(?:null|\{(?:"GT":"([^"]*)")?(?:"(?:[^"\\]|\\.)*"|[^"}])*(?:\}|".*|$))/g;
/** The characters of JSON that are read for a cell. */
const BRIEF_LENGTH = 4000;

export function isGenotypes({ type }: Column): boolean {
  return /^Map\b.*"GT"/.test(type);
}

/** Returns the first samples with their GT. */
export function briefly(text: string): string {
  const calls = [...text.slice(0, BRIEF_LENGTH).matchAll(CALL)];
  const words = calls.map(([, name = '""', gt = "."]) => `${JSON.parse(name)}=${gt}`).join("  ");
  return calls.length ? words + (text.length > BRIEF_LENGTH ? " …" : "") : text;
}

function samplesOf(text: string): Sample[] {
  // Numbers stay as the server wrote them. The mark keeps names such as `7` from being sorted before the others.
  const quoted = text.replace(/"(?:[^"\\]|\\.)*"(:\{)?|-?\d[\d.eE+-]*/g, (token, isSample) =>
    isSample ? `"_${token.slice(1)}` : token.startsWith('"') ? token : `"${token}"`,
  );
  return Object.entries<Call>(JSON.parse(quoted)).map(([name, call]) => [call ? name.slice(1) : name, call]);
}

/** Writes a value as a VCF does. */
function written(value: unknown): string {
  return Array.isArray(value) ? value.map(written).join(",") : String(value ?? ".");
}

export function Genotypes({ name, text }: { name: string; text: string }): VNode {
  const all = useMemo(() => samplesOf(text), [text]);
  const [search, setSearch] = useState("");
  const [onlyCarriers, setOnlyCarriers] = useState(false);
  const fields = [...new Set(all.flatMap(([, call]) => Object.keys(call ?? {})))].filter((field) =>
    all.some(([, call]) => call?.[field] != null),
  );
  const words = search
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  const unphased = (gt: string): string => gt.split(/[/|]/).sort().join("/");
  const found = all.filter(([sample, call]) => {
    const gt = written(call?.GT);
    const fits = (word: string): boolean =>
      sample.toLowerCase().includes(word) ||
      word === gt ||
      (word.includes("/") && unphased(word) === unphased(gt));
    return (!onlyCarriers || /[1-9]/.test(gt)) && (!words.length || words.some(fits));
  });
  const cells = fields.map((field) => [field, ([, call]: Sample) => written(call?.[field])]);
  return (
    <section class="stack genotypes" aria-label={name}>
      <div class="bar">
        <h3 class="grow" aria-live="polite">
          {name}: {found.length < all.length && `${number(found.length)} of `}
          {count(all.length, "sample")}
        </h3>
        <label class="beside">
          <input type="checkbox" checked={onlyCarriers} onChange={() => setOnlyCarriers(!onlyCarriers)} />{" "}
          Carriers
        </label>
        <input
          type="search"
          aria-label="Sample or genotype"
          placeholder="Sample or genotype"
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
      </div>
      <Listing
        label="Genotypes"
        items={found}
        keyOf={([sample]) => sample}
        columns={{ Sample: ([sample]) => sample, ...Object.fromEntries(cells) }}
        empty="No sample matches."
      />
    </section>
  );
}
