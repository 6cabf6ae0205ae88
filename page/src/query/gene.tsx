// The search for the variants of a gene. It only writes a query, which the editor shows and runs.

import type { VNode } from "preact";
import { columnsOf, hasColumns, type Table } from "../catalog";
import { contigOf } from "../genome-browser/contigs";
import { bestSpelled, findFeatures, isNamed, type Match, Several } from "../genome-browser/names";
import { literal } from "../gql";
import { locusText } from "../locus";
import { queryLink } from "../route";
import { queryRows } from "../rows";
import { useSearch } from "../ui/choices";
import { Form } from "../ui/form";

/** The fields of the effect and of the gene, in the entries of VEP, SnpEff and bcftools. */
const EFFECTS = ["Consequence", "Annotation", "consequence"];
const SYMBOLS = ["SYMBOL", "Gene_Name", "gene", "Gene"];

interface Gene {
  variants: Table;
  symbol: string;
  /** Its features; without any, the consequences name it. */
  matches: Match[];
}

/** Returns the expressions for the effect and the gene of an entry `c` of the consequences, as far as there are any. */
async function entryFields({ written }: Table): Promise<(string | undefined)[]> {
  const entries = await columnsOf(`SELECT unnest(consequences(v)) AS c FROM ${written} v`).catch(() => []);
  return [EFFECTS, SYMBOLS].map((names) => {
    const name = names.find((name) => hasColumns(entries, `c.${name}`));
    return name && `c[${literal(name)}]`;
  });
}

/** Finds a gene in the tables of features, or else in the consequences; throws {@link Several} if there are more. */
async function findGene(text: string, variants: Table, tables: Table[]): Promise<Gene> {
  const matches = await findFeatures(text, tables);
  const choices = matches.map((one): [string, Gene] => [
    `${one.name} at ${locusText(one.locus)}`,
    { variants, symbol: one.symbol, matches: [one] },
  ]);
  const [first, ...others] = matches;
  if (first && others.length && others.every(({ name }) => name === first.name))
    choices.push(["All of them", { variants, symbol: first.symbol, matches }]);
  if (!first) {
    if (/\S[\s,;]+\S/.test(text))
      throw new Error(`no gene is named “${text}”; search for one gene at a time`);
    const [, symbol] = await entryFields(variants);
    if (!symbol)
      throw new Error(`no table of features has “${text}”, and ${variants.label} has no CSQ, ANN or BCSQ`);
    const rows = await queryRows(
      `SELECT DISTINCT ${symbol} AS name FROM (SELECT unnest(consequences(v)) AS c FROM ${variants.written} v)
       WHERE upper(${symbol}) = upper(${literal(text)}) ORDER BY 1`,
    );
    for (const symbol of bestSpelled(
      text,
      rows.map(({ name }) => name ?? ""),
      String,
    ))
      choices.push([symbol, { variants, symbol, matches: [] }]);
  }
  if (choices.length > 1) throw new Several(text, choices);
  if (!choices[0])
    throw new Error(`no table of features has “${text}”, and no variant of ${variants.label} names it`);
  return choices[0][1];
}

/** Returns the regions of a gene as literals, on the contigs that the variants have. */
async function regionsOf({ variants, symbol, matches }: Gene): Promise<string[]> {
  const regions: string[] = [];
  for (const { name, locus, table } of matches) {
    const contig = await contigOf({ table: variants }, locus.chr);
    if (!contig) continue;
    const inLocus = `chrom = ${literal(locus.chr)} AND start >= ${locus.start} AND "end" <= ${locus.end}`;
    const intervals = await queryRows(
      `SELECT start + 1 AS first, "end" AS last FROM merge((FROM ${table.written} WHERE ${inLocus} AND ${isNamed(name)}))`,
    );
    regions.push(...intervals.map(({ first, last }) => literal(`${contig.name}:${first}-${last}`)));
  }
  if (matches[0] && !regions.length)
    throw new Error(`${variants.label} has no contig ${matches[0].locus.chr}, on which ${symbol} is`);
  return regions;
}

async function geneQuery(gene: Gene): Promise<string> {
  const [{ variants }, { written }, name] = [gene, gene.variants, literal(gene.symbol)];
  const [[effect, symbol], regions] = [await entryFields(variants), await regionsOf(gene)];
  const samples = await queryRows(
    `SELECT count(DISTINCT sample) AS n, count(*) AS listed FROM samples(${written})`,
  );
  const [hasSamples, hasFrequency] = [samples[0]?.n !== "0", hasColumns(await columnsOf(written), "info.AF")];
  // Files with different samples are merged, so that a frequency is that of all.
  const isMerged = hasSamples && Number(samples[0]?.listed) < Number(samples[0]?.n) * variants.sources;
  const rows = isMerged ? `cohort(${written})` : written;
  const other = symbol ? `, ' of ' || nullif(${symbol}, ${name})` : "";
  const items = [
    `${name} AS gene, chrom, pos, id, ref, alt[1] AS alt`,
    effect &&
      `array_to_string(array_distinct([concat(${effect}${other}) FOR c IN consequences(v)]), ', ') AS consequence`,
    hasSamples
      ? "round(allele_frequency(genotypes), 6) AS frequency"
      : hasFrequency && "info.AF[1] AS frequency",
    hasSamples && "cardinality(carriers(genotypes)) AS carrier_count, carriers(genotypes) AS carriers",
  ];
  const inGene = regions.length
    ? `interval INTERSECTS ANY (${regions.join(", ")})`
    : `array_has([${symbol} FOR c IN consequences(v)], ${name})`;
  const from = regions.length
    ? `split_multiallelic((FROM ${rows} WHERE ${inGene})) v`
    : `split_multiallelic(${rows}) v\nWHERE ${inGene}`;
  return `SELECT ${items.filter(Boolean).join(",\n  ")}\nFROM ${from}\nORDER BY chrom, pos, alt`;
}

export function GeneSearch({ tables }: { tables: Table[] }): VNode | null {
  const [notice, search] = useSearch(async (gene: Gene) => {
    location.hash = queryLink(await geneQuery(gene));
  });
  const variants = tables.filter(({ kind }) => kind === "variants");
  const [first] = variants;
  if (!first) return null;
  const find = ({ gene = "", table = "" }: Record<string, string>): void =>
    search(() => findGene(gene, variants.find(({ label }) => label === table) ?? first, tables));
  return (
    <section aria-label="Variants of a gene">
      <h2>Variants of a gene</h2>
      <Form class="bar gene" onSubmit={find}>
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
      {notice}
    </section>
  );
}
