// Finds loci: by a region, a contig, a gene or the id of a variant that the user typed, or where the data begins.

import { columnsOf } from "../catalog";
import { subquery } from "../gql";
import { type Locus, locusText, readingsOf, rowLocus, withMargin } from "../locus";
import { queryRows } from "../rows";
import { type Contig, contigOf, contigsOf, disagree } from "./contigs";
import { bounds } from "./intervals";
import { findFeatures, findVariants, type Match, Several } from "./names";
import type { Track } from "./tracks";

const FIRST_BASES = 2000;
/** The most samples whose reads are all shown, as those of a family. The reads of a cohort would be too many. */
const FAMILY_MAX = 4;

export interface Found {
  locus: Locus;
  /** The variant or the position that was asked for. */
  mark?: Locus;
}

/** Finds a locus, or throws {@link Several}. Names are looked for in the tracks that are `shown`, and then in `all`. */
export async function find(text: string, shown: Track[], all: Track[]): Promise<Found> {
  const [{ locus, mistake }, [whole]] = await Promise.all([readingsOf(text), contigsOf(shown, text)]);
  if (whole) return { locus: { chr: whole.name, start: 0, end: whole.length ?? FIRST_BASES } };
  if (mistake) throw new Error(mistake);
  if (locus) {
    const own = { chr: locus.chrom, start: locus.start, end: locus.end };
    return locus.is_site ? { locus: withMargin(own), mark: own } : { locus: own };
  }
  const tables = [...new Set([...shown, ...all].flatMap(({ table }) => table ?? []))];
  const isRsId = /^rs\d+$/i.test(text);
  const searches = [
    () => findFeatures(text, tables),
    () => findVariants(isRsId ? text.toLowerCase() : text, tables),
  ];
  const found = ({ locus, table }: Match): Found => ({
    locus: withMargin(locus),
    mark: table.kind === "variants" ? locus : undefined,
  });
  for (const search of isRsId ? searches.toReversed() : searches) {
    const matches = await search();
    if (matches.length > 1)
      throw new Several(
        text,
        matches.map((one) => [`${one.name} at ${locusText(one.locus)}`, found(one)]),
      );
    if (matches[0]) return found(matches[0]);
  }
  throw new Error(
    `“${text}” is not a region, a contig of these tracks, the id of a variant, or a name in a table of features`,
  );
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

/** Returns the reads of a sample, or else the first ones; and those of all other samples, if these are few. */
async function usualReads(all: Track[], chr: string, sample: string | null): Promise<Map<Track, Contig>> {
  const fitting = new Map<Track, Contig>();
  for (const track of all.filter(({ table }) => table?.kind === "alignments")) {
    const contig = await contigOf(track, chr);
    if (contig) fitting.set(track, contig);
  }
  const [whole, ...others] = fitting.keys();
  const people = Map.groupBy(
    [...fitting.keys()].filter((track) => track.sample),
    (track) => track.sample,
  );
  const first =
    people.get(sample ?? "")?.[0] ??
    others.find(({ table }) => table === whole?.table && !whole?.sample) ??
    whole;
  const relatives =
    first?.sample && people.size <= FAMILY_MAX ? [...people].filter(([name]) => name !== first.sample) : [];
  const chosen = new Map<Track, Contig>();
  for (const track of [first, ...relatives.map(([, [own]]) => own)]) {
    const contig = track && fitting.get(track);
    if (contig && !disagree([contig, ...chosen.values()])) chosen.set(track, contig);
  }
  return chosen;
}

/** Returns the tracks for a user who has chosen none: of each kind the first table with the contig, of one assembly. */
export async function usualTracks(all: Track[], chr: string, sample: string | null): Promise<Track[]> {
  const reads = await usualReads(all, chr, sample);
  const chosen = new Map<Track, Contig>();
  for (const kind of ["variants", "features", "sequences"]) {
    for (const track of all.filter(({ table, isPart }) => table?.kind === kind && !isPart)) {
      const contig = await contigOf(track, chr);
      if (!contig || disagree([contig, ...reads.values(), ...chosen.values()])) continue;
      chosen.set(track, contig);
      break;
    }
  }
  return [...all.filter((track) => chosen.has(track)), ...reads.keys()];
}
