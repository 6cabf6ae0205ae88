// The search for the variants of a gene. It only writes a query, which the editor shows and runs.

import type { VNode } from "preact";
import { columnsOf, hasColumns, type Table } from "../catalog";
import { contigOf } from "../genome-browser/contigs";
import { isNamed } from "../genome-browser/search";
import { literal } from "../gql";
import { useAction } from "../hooks";
import { queryLink } from "../route";
import { queryRows } from "../rows";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";

/** The fields of the effect and of the gene, in the entries of VEP, SnpEff and bcftools. */
const EFFECTS = ["Consequence", "Annotation", "consequence"];
const SYMBOLS = ["SYMBOL", "Gene_Name", "gene", "Gene"];

interface Gene {
  /** The name in capitals; the gene may be given by its id. */
  symbol: string;
  regions?: string[];
}

/** Finds a gene in the first table of features that has it, on the contigs that the variants have. */
async function findGene(gene: string, variants: Table, tables: Table[]): Promise<Gene> {
  for (const { written } of tables.filter(({ kind }) => kind === "features")) {
    const named = `FROM ${written} WHERE ${isNamed(gene)}`;
    const [longest] = await queryRows(
      `SELECT coalesce(attributes['gene_name'], attributes['Name'], name) AS symbol, chrom ${named}
       ORDER BY "end" - start DESC LIMIT 1`,
    );
    if (!longest) continue;
    const regions: string[] = [];
    const intervals = await queryRows(
      `SELECT chrom, start + 1 AS first, "end" AS last FROM merge((${named}))`,
    );
    for (const { chrom, first, last } of intervals) {
      const contig = await contigOf({ table: variants }, chrom ?? "");
      if (contig) regions.push(literal(`${contig.name}:${first}-${last}`));
    }
    if (!regions.length)
      throw new Error(`${variants.label} has no contig ${longest.chrom}, on which ${gene} is`);
    return { symbol: (longest.symbol ?? gene).toUpperCase(), regions };
  }
  return { symbol: gene.toUpperCase() };
}

async function geneQuery(gene: string, variants: Table, tables: Table[]): Promise<string> {
  const { written } = variants;
  const entries = await columnsOf(`SELECT unnest(consequences(v)) AS c FROM ${written} v`).catch(() => []);
  const [effect, symbol] = [EFFECTS, SYMBOLS].map((names) => {
    const name = names.find((name) => hasColumns(entries, `c.${name}`));
    return name && `c[${literal(name)}]`;
  });
  const found = await findGene(gene, variants, tables);
  const [regions, name] = [found.regions, literal(found.symbol)];
  if (!regions && !symbol)
    throw new Error(`no table of features has “${gene}”, and ${variants.label} has no CSQ, ANN or BCSQ`);
  const samples = await queryRows(
    `SELECT count(DISTINCT sample) AS n, count(*) AS listed FROM samples(${written})`,
  );
  const [hasSamples, hasFrequency] = [samples[0]?.n !== "0", hasColumns(await columnsOf(written), "info.AF")];
  // Files with different samples are merged, so that a frequency is that of all.
  const isMerged = hasSamples && Number(samples[0]?.listed) < Number(samples[0]?.n) * variants.sources;
  const rows = isMerged ? `cohort(${written})` : written;
  const other = symbol ? `, ' of ' || nullif(upper(${symbol}), ${name})` : "";
  const items = [
    "chrom, pos, id, ref, alt[1] AS alt",
    effect &&
      `array_to_string(array_distinct([concat(${effect}${other}) FOR c IN consequences(v)]), ', ') AS consequence`,
    hasSamples
      ? "round(allele_frequency(genotypes), 6) AS frequency"
      : hasFrequency && "info.AF[1] AS frequency",
    hasSamples && "cardinality(carriers(genotypes)) AS carrier_count, carriers(genotypes) AS carriers",
  ];
  const inGene = regions
    ? `interval INTERSECTS ANY (${regions.join(", ")})`
    : `array_has([upper(${symbol}) FOR c IN consequences(v)], ${name})`;
  const from = regions
    ? `split_multiallelic((FROM ${rows} WHERE ${inGene})) v`
    : `split_multiallelic(${rows}) v\nWHERE ${inGene}`;
  return `SELECT ${items.filter(Boolean).join(",\n  ")}\nFROM ${from}\nORDER BY chrom, pos, alt`;
}

export function GeneSearch({ tables }: { tables: Table[] }): VNode | null {
  const [problem, act] = useAction();
  const variants = tables.filter(({ kind }) => kind === "variants");
  const search = async ({ gene = "", table = "" }: Record<string, string>): Promise<void> => {
    const chosen = variants.find(({ label }) => label === table) ?? variants[0];
    if (chosen) location.hash = queryLink(await geneQuery(gene, chosen, tables));
  };
  if (!variants.length) return null;
  return (
    <section aria-label="Variants of a gene">
      <h2>Variants of a gene</h2>
      <Form class="bar gene" onSubmit={(fields) => act(() => search(fields))}>
        {variants.length > 1 && (
          <select name="table" aria-label="Variants to search">
            {variants.map(({ label }) => (
              <option key={label}>{label}</option>
            ))}
          </select>
        )}
        <input class="grow" name="gene" aria-label="Gene" placeholder="Name or id" size={8} required />
        <button type="submit">Find</button>
      </Form>
      <Notice problem={problem} />
    </section>
  );
}
