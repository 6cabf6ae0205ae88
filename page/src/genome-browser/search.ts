// Finds loci: by a region, a contig, a gene or the id of a variant that the user typed, or where the data begins.

import { columnsOf } from "../catalog";
import { literal, subquery } from "../gql";
import { type Locus, parseLocus, rowLocus, withMargin } from "../locus";
import { queryRows } from "../rows";
import { type Contig, contigOf, contigsOf, disagree } from "./contigs";
import { bounds } from "./intervals";
import type { Track } from "./tracks";

const FIRST_BASES = 2000;
/** The names of a feature itself. The server knows which attributes name its gene. */
const NAMES = ["name", ...["Name", "transcript_id", "ID"].map((key) => `attributes['${key}']`)];

/** Finds a locus. Names are looked for in the tracks that are `shown`, and then in `all`. */
export async function find(text: string, shown: Track[], all: Track[]): Promise<Locus> {
  const locus = parseLocus(text);
  const [whole] = await contigsOf(shown, text);
  if (whole) return { chr: whole.name, start: 0, end: whole.length ?? FIRST_BASES };
  if (locus) {
    if (locus.end <= locus.start) throw new Error(`the region ${text} ends before it starts`);
    return locus;
  }
  const tracks = [...new Set([...shown, ...all.filter(({ source }) => !source)])];
  for (const [kind, condition] of searches(text)) {
    for (const { query } of tracks.filter(({ table }) => table?.kind === kind)) {
      const [row] = await queryRows(
        `SELECT chrom, start, "end" FROM ${subquery(query)} WHERE ${condition} LIMIT 1`,
      );
      const match = row && rowLocus(row);
      if (match) return withMargin(match);
    }
  }
  throw new Error(
    `“${text}” is not a region, a contig of these tracks, the id of a variant, or a name in a table of features`,
  );
}

/** Returns the condition for the features that give their gene a name or an id, in any case. */
function isOfGene(text: string): string {
  return `list_has(list_transform(gene_names(type, attributes), own -> upper(own)), upper(${literal(text)}))`;
}

/** Returns the condition for the features that have a name or an id, or whose gene has it. */
export function isNamed(text: string): string {
  return `(${isOfGene(text)} OR upper(${literal(text)}) IN (${NAMES.map((name) => `upper(${name})`)}))`;
}

/** Returns the kinds of tables in which a name is looked for, in turn, each with what follows WHERE. */
function searches(text: string): [kind: string, condition: string][] {
  const isRsId = /^rs\d+$/i.test(text);
  const id = literal(isRsId ? text.toLowerCase() : text);
  // Of a gene and its transcripts and exons, which share its name, the gene is the longest.
  const gene = `${isNamed(text)} ORDER BY ${isOfGene(text)} DESC, "end" - start DESC`;
  // An index of `id` serves the first condition; the second finds one of several ids.
  const variants: [string, string][] = [
    ["variants", `id = ${id}`],
    ["variants", `id LIKE '%;%' AND array_has(string_to_array(id, ';'), ${id})`],
  ];
  return isRsId ? [...variants, ["features", gene]] : [["features", gene], ...variants];
}

/** Returns the locus of the first row, of the first track that has one. */
export async function firstLocus(tracks: Track[], signal: AbortSignal): Promise<Locus | undefined> {
  for (const { query } of tracks) {
    const { start } = bounds(await columnsOf(query));
    const [row] = await queryRows(
      `SELECT chrom, ${start} AS start FROM ${subquery(query)} WHERE chrom IS NOT NULL LIMIT 1`,
      signal,
    );
    const match = row && rowLocus(row);
    if (match) return withMargin({ ...match, end: match.start + FIRST_BASES });
  }
  return undefined;
}

/** Returns the tracks for a user who has chosen none: of each kind the first table with the contig, of one assembly. */
export async function usualTracks(all: Track[], chr: string): Promise<Track[]> {
  const chosen = new Map<Track, Contig>();
  for (const kind of ["alignments", "variants", "features", "sequences"]) {
    for (const track of all.filter(({ table, source }) => table?.kind === kind && !source)) {
      const contig = await contigOf(track, chr);
      if (!contig || disagree([contig, ...chosen.values()])) continue;
      // The reads of a whole cohort would be too many.
      const file =
        kind === "alignments" ? all.find(({ table, source }) => table === track.table && source) : undefined;
      chosen.set(file ?? track, contig);
      break;
    }
  }
  return all.filter((track) => chosen.has(track));
}
