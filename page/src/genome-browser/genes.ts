// Gene models: the lines of a transcript in GFF3 or GTF, or the blocks of a BED, as one feature with exons.

import type { Row } from "../rows";
import type { Exon, Feature } from "./igv";

export interface RowFeature {
  row: Row;
  feature: Feature;
}

type Attributes = Record<string, string | undefined>;
type Span = Pick<Exon, "start" | "end">;

interface Line {
  type: string;
  attributes: Attributes;
  id: string | undefined;
  parents: string[];
  feature: Feature;
}

const PART = /^(exon|CDS|.*UTR|(start|stop)_codon)$/i;
/** The types with which Ensembl and NCBI describe a whole contig, which would be a bar across every view. */
const CONTIG = /^(chromosome|scaffold|supercontig|region)$/;

/** Returns the features to draw, of rows in the order of their starts. A gene gives way to its transcripts. */
export function geneModels(rows: RowFeature[]): Feature[] {
  const lines = rows.map(lineOf).filter(({ type, feature }) => feature.start > 0 || !CONTIG.test(type));
  const isPart = (line: Line): boolean => PART.test(line.type) && line.parents.length > 0;
  const parts = new Map<string, Line[]>();
  for (const line of lines.filter(isPart)) {
    for (const parent of line.parents) parts.set(parent, [...(parts.get(parent) ?? []), line]);
  }
  const wholes = lines.filter((line) => !isPart(line));
  const byId = new Map(wholes.map((line) => [line.id, line]));
  const genes = new Set(wholes.flatMap(({ parents }) => parents));
  const plain = wholes.filter(
    ({ id = "", type }) => !parts.has(id) && !(genes.has(id) && /gene$/.test(type)),
  );
  const models = [...parts].flatMap(([id, own]) => {
    const head = byId.get(id) ?? own[0];
    if (!head) return [];
    const spans = (type: RegExp): Span[] =>
      own.filter((line) => type.test(line.type)).map(({ feature }) => feature);
    const exons = spans(/^exon$/).length ? spans(/^exon$/) : spans(PART);
    const name = byId.get(head.parents[0] ?? "")?.feature.name ?? head.feature.name;
    return [
      {
        ...head.feature,
        ...around([head.feature, ...exons]),
        name,
        exons: coding(exons, around(spans(/^CDS$/))),
      },
    ];
  });
  return [...plain.map(withBlocks), ...models];
}

function lineOf({ row, feature }: RowFeature): Line {
  const attributes: Attributes = JSON.parse(row.attributes ?? "{}");
  const { ID, Name, gene_id, transcript_id } = attributes;
  const type = row.type ?? "";
  // An exon of several transcripts has the key several times, of which `JSON.parse` keeps one.
  const named = [...(row.attributes ?? "").matchAll(/[{,]"Parent":("(?:[^"\\]|\\.)*")/g)].map(
    ([, text = ""]): string => JSON.parse(text),
  );
  // UCSC gives the copies of a transcript one id.
  const transcript = transcript_id && `${gene_id}\t${row.strand}\t${transcript_id}`;
  const [id, parent] = ID
    ? [ID]
    : type === "gene"
      ? [`gene ${gene_id}`]
      : type === "transcript"
        ? [transcript, `gene ${gene_id}`]
        : [undefined, transcript];
  // Two files of one table may have the same ids.
  const inFile = (id: string): string => `${row.source}\t${id}`;
  const name = feature.name ?? row.gene ?? Name ?? ID;
  return {
    type,
    attributes,
    id: id && inFile(id),
    parents: (parent && !named.length ? [parent] : named).map(inFile),
    feature: { ...feature, name },
  };
}

function withBlocks({ type, attributes, feature }: Line): Feature {
  const { blockSizes, blockStarts, thickStart, thickEnd } = attributes;
  // The region is within an intron; a box would look like an exon.
  if (/^(transcript|mRNA)$/.test(type))
    return { ...feature, exons: [{ start: feature.start, end: feature.start }] };
  if (!blockSizes || !blockStarts) return feature;
  const sizes = blockSizes.split(",");
  const blocks = blockStarts
    .split(",")
    .filter(Boolean)
    .map((offset, index) => {
      const start = feature.start + Number(offset);
      return { start, end: start + Number(sizes[index]) };
    });
  return { ...feature, exons: coding(blocks, { start: Number(thickStart), end: Number(thickEnd) }) };
}

function around(spans: Span[]): Span {
  return {
    start: Math.min(...spans.map(({ start }) => start)),
    end: Math.max(...spans.map(({ end }) => end)),
  };
}

/** Marks the parts of exons outside of the coding sequence, which are drawn thin. */
function coding(exons: Span[], cds: Span): Exon[] {
  return exons.map(({ start, end }) =>
    end <= cds.start || cds.end <= start
      ? { start, end, utr: true }
      : {
          start,
          end,
          cdStart: start < cds.start ? cds.start : undefined,
          cdEnd: cds.end < end ? cds.end : undefined,
        },
  );
}
