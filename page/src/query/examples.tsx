// Example queries, for the tables that are there.

import type { VNode } from "preact";
import type { Table } from "../catalog";
import { link, queryLink } from "../route";
import type { User } from "../server";

const EXAMPLES: [kind: string, title: string, text: (table: string) => string][] = [
  ["alignments", "The first reads", (t) => `SELECT * FROM ${t} LIMIT 1000`],
  ["alignments", "Flags, as samtools flagstat counts them", (t) => `SELECT * FROM flagstat(${t})`],
  [
    "alignments",
    "Mapping qualities",
    (t) => `SELECT mapq, count(*) AS n FROM ${t} GROUP BY mapq ORDER BY mapq`,
  ],
  [
    "variants",
    "The best calls",
    (t) => `SELECT chrom, pos, ref, alt, qual FROM ${t} ORDER BY qual DESC NULLS LAST LIMIT 100`,
  ],
  [
    "features",
    "Features by type",
    (t) => `SELECT type, count(*) AS n FROM ${t} GROUP BY type ORDER BY n DESC`,
  ],
  ["rows", "The first rows", (t) => `SELECT * FROM ${t} LIMIT 1000`],
];

export function Examples({ tables, user }: { tables: Table[]; user: User }): VNode {
  const examples = EXAMPLES.flatMap(([kind, title, text]) => {
    const table = tables.find((table) => table.kind === kind);
    return table ? [{ title, text: text(table.written) }] : [];
  });
  examples.push({ title: "All functions, with examples", text: "SHOW FUNCTIONS" });
  return (
    <section class="examples" aria-label="Examples">
      {!tables.length && user.role !== "reader" && (
        <a class="card" href={link("load")}>
          <strong>Load a first file</strong>
          <span class="muted">There are no tables yet.</span>
        </a>
      )}
      {examples.map(({ title, text }) => (
        <a key={title} class="card" href={queryLink(text)}>
          <strong>{title}</strong>
          <code class="muted">{text}</code>
        </a>
      ))}
    </section>
  );
}
