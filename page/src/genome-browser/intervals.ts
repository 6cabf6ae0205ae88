// Tracks of any rows with coordinates: boxes, gene models, or a graph of numbers.

import { hasColumns, recordsOf } from "../catalog";
import { number } from "../format";
import { identifier, literal, subquery } from "../gql";
import { hasCoordinates, type Locus, rowLocus } from "../locus";
import { type Column, isNumber, queryRows } from "../rows";
import { namesIn } from "./contigs";
import { geneModels, type RowFeature } from "./genes";
import type { Feature, Igv, IgvTrack, Read } from "./igv";
import { GENE_NAMES } from "./names";
import type { Track } from "./tracks";

const ROWS_MAX = 200_000;
const COORDINATE_COLUMNS = ["chrom", "start", "end", "pos"];
/** Columns that are too long to fetch for a box. */
const LONG = ["seq", "genotypes"];

/** Returns the expressions for the start and the end of a row. */
export function bounds(columns: Column[]): { start: string; end: string } {
  if (!hasCoordinates(columns)) throw new Error("a track needs the column chrom, and start or pos");
  const start = hasColumns(columns, "start") ? "start" : "pos - 1";
  return { start, end: hasColumns(columns, "end") ? '"end"' : `${start} + 1` };
}

/** Returns the clauses from FROM on that select the rows of a track in a region. */
export async function within(track: Track, columns: Column[], locus: Locus): Promise<string> {
  const { start, end } = bounds(columns);
  const from = track.table && !track.isPart ? track.table.written : subquery(track.query);
  const contigs = (await namesIn(track, locus.chr)).map(literal).join(", ");
  // Sheets may have contigs as numbers.
  const chrom = columns.some((column) => column.name === "chrom" && isNumber(column))
    ? "chrom::text"
    : "chrom";
  return `FROM ${from}\nWHERE ${chrom} IN (${contigs}) AND ${start} < ${Math.ceil(locus.end)} AND ${end} > ${Math.floor(locus.start)}`;
}

export async function intervalTrack(
  igv: Igv,
  track: Track,
  columns: Column[],
  common: object,
  signal: AbortSignal,
): Promise<IgvTrack> {
  const value = await graphed(track, columns);
  const long = LONG.filter((name) => hasColumns(columns, name));
  const areFeatures = recordsOf(columns) === "features";
  const items =
    (long.length ? `* EXCLUDE (${long.map(identifier)})` : "*") +
    (areFeatures ? `, ${GENE_NAMES}[1] AS gene` : "");
  const readFeatures: Read<Feature[]> = async (chr, start, end) => {
    const rows = await queryRows(
      `SELECT ${items} ${await within(track, columns, { chr, start, end })} LIMIT ${ROWS_MAX + 1}`,
      signal,
    );
    if (rows.length > ROWS_MAX)
      throw new Error(`more than ${number(ROWS_MAX)} rows are in this region; zoom in`);
    const rowFeatures = rows.flatMap((row): RowFeature[] => {
      const interval = rowLocus(row);
      if (!interval || (value && row[value] === null)) return [];
      const feature: Feature = {
        ...interval,
        chr,
        name: row.name ?? row.qname ?? row.id ?? undefined,
        strand: row.strand ?? undefined,
        value: value ? Number(row[value]) : undefined,
        popupData: () => Object.entries(row).map(([name, value]) => ({ name, value })),
      };
      return [{ row, feature }];
    });
    rowFeatures.sort((a, b) => a.feature.start - b.feature.start);
    return areFeatures ? geneModels(rowFeatures) : rowFeatures.map(({ feature }) => feature);
  };
  // A graph draws each value, so that a pixel shows the highest and the lowest one, and not their mean.
  const style = value
    ? { type: "wig", format: "wig", windowFunction: "none", name: `${track.label}: ${value}`, height: 80 }
    : { type: "annotation", autoHeight: true, minHeight: 70, maxHeight: 240, margin: 28 };
  return igv.createTrack({
    ...common,
    ...style,
    reader: { readFeatures },
    color: "rgb(11,110,105)",
    visibilityWindow: 10_000_000,
    expandQuery: false,
  });
}

/** Returns the column to draw as a graph: the first other than the coordinates if all are numbers, or the score of a bedGraph. */
async function graphed({ table, source }: Track, columns: Column[]): Promise<string | undefined> {
  if (table?.kind === "features") {
    const files = (await queryRows(`SHOW SOURCES FROM ${table.written}`)).filter(
      (file) => !source || file.source === source,
    );
    return files.every(({ format }) => /bedgraph|wig/i.test(format ?? "")) ? "score" : undefined;
  }
  const others = columns.filter(({ name }) => !COORDINATE_COLUMNS.includes(name));
  return others.every(isNumber) ? others[0]?.name : undefined;
}
