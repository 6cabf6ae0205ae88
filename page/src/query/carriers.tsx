// The carriers of a variant, each with a link to its reads if a table has them.

import type { VNode } from "preact";
import { listTables } from "../catalog";
import { type Locus, marked } from "../locus";
import { link } from "../route";
import { type Column, queryRows } from "../rows";

export function isCarriers({ name, type }: Column): boolean {
  return /^carriers\b/.test(name) && /^List\(.*Utf8/.test(type);
}

export async function samplesWithReads(): Promise<Set<string>> {
  const found = new Set<string>();
  for (const { written } of (await listTables()).filter(({ kind }) => kind === "alignments"))
    for (const { sample } of await queryRows(`SELECT DISTINCT sample FROM samples(${written})`))
      if (sample) found.add(sample);
  return found;
}

interface Props {
  text: string;
  locus: Locus;
  withReads: Set<string>;
  /** The most names that are shown; those with reads come first. */
  limit?: number;
}

export function Carriers({ text, locus, withReads, limit }: Props): VNode {
  const all: string[] = JSON.parse(text);
  const linked = all.filter((name) => withReads.has(name));
  const others = all.filter((name) => !withReads.has(name));
  return (
    <>
      {linked.slice(0, limit).map((name) => (
        <a
          key={name}
          class="carrier"
          title="Show the reads"
          href={link("look", { ...marked(locus), sample: name, query: undefined, track: undefined })}
        >
          {name}
        </a>
      ))}
      {others.slice(0, limit).join(" ")}
      {limit && Math.max(linked.length, others.length) > limit ? " …" : ""}
    </>
  );
}
