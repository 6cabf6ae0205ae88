// The carriers of a variant, each with a link to its reads if a table has them.

import type { VNode } from "preact";
import { listTables } from "../catalog";
import { literal } from "../gql";
import { type Locus, locusText, withMargin } from "../locus";
import { link } from "../route";
import { type Column, queryRows } from "../rows";

/** The tables of alignments by the names of their samples. */
export type ReadTables = Map<string, string>;

export function isCarriers({ name, type }: Column): boolean {
  return /^carriers\b/.test(name) && /^List\(.*Utf8/.test(type);
}

export async function readTables(): Promise<ReadTables> {
  const found: ReadTables = new Map();
  for (const { written } of (await listTables()).filter(({ kind }) => kind === "alignments").toReversed())
    for (const { sample } of await queryRows(`SELECT DISTINCT sample FROM samples(${written})`))
      if (sample) found.set(sample, written);
  return found;
}

interface Props {
  text: string;
  locus: Locus;
  tables: ReadTables;
  /** The most names that are shown; those with reads come first. */
  limit?: number;
}

export function Carriers({ text, locus, tables, limit }: Props): VNode {
  const all: string[] = JSON.parse(text);
  const linked = all.filter((name) => tables.has(name));
  const others = all.filter((name) => !tables.has(name));
  const region = locusText(withMargin(locus));
  return (
    <>
      {linked.slice(0, limit).map((name) => (
        <a
          key={name}
          class="carrier"
          title="Show the reads"
          href={link("look", {
            query: `SELECT * FROM ${tables.get(name)} WHERE sample = ${literal(name)}`,
            locus: region,
            track: "",
          })}
        >
          {name}
        </a>
      ))}
      {others.slice(0, limit).join(" ")}
      {limit && Math.max(linked.length, others.length) > limit ? " …" : ""}
    </>
  );
}
