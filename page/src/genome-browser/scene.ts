// The tracks and the locus that the address of the page names.

import type { Locus } from "../locus";
import { contigsOf, disagree } from "./contigs";
import { find, firstLocus, usualTracks } from "./search";
import { resultTrack, type Track } from "./tracks";

export interface Scene {
  shown: Track[];
  /** The tracks that a reference may be taken from. */
  all: Track[];
  locus?: Locus;
  mark?: Locus;
  /** The reason why the picture may mislead, or why there is none. */
  warning?: string;
}

export async function sceneOf(params: URLSearchParams, all: Track[], signal: AbortSignal): Promise<Scene> {
  const results = params.getAll("query").map(resultTrack);
  const ids = params.getAll("track");
  const chosen = all.filter(({ id }) => ids.includes(id));
  const text = params.get("locus");
  const reads = all.filter(({ table }) => table?.kind === "alignments");
  const markText = params.get("mark");
  const [found, marked] = await Promise.all([
    text ? find(text, chosen, all) : undefined,
    markText ? find(markText, [], []) : undefined,
  ]);
  const locus =
    found?.locus ??
    (await firstLocus([...results, ...chosen.toReversed(), ...reads, ...all.toReversed()], signal));
  if (!locus)
    return {
      shown: [],
      all,
      warning: "No table has rows with genomic coordinates yet. Load reads, variants or features.",
    };
  const tables = ids.length ? chosen : await usualTracks(all, locus.chr, params.get("sample"));
  const isReference = ({ table }: Track): boolean => table?.kind === "sequences";
  const shown = [...tables.filter(isReference), ...results, ...tables.filter((track) => !isReference(track))];

  const contigs = await contigsOf(shown, locus.chr);
  const missing = ids.find((id) => id && !chosen.some((track) => track.id === id));
  const knowContigs = shown.every(({ table }) => table && table.kind !== "rows" && table.kind !== "view");
  const warnings = [
    missing && `There is no table or file ${missing}.`,
    disagree(contigs) &&
      `These tracks are of different assemblies: their contigs ${locus.chr} differ in length.`,
    !contigs.length && knowContigs && `None of the chosen tracks has a contig ${locus.chr}.`,
  ];
  return {
    shown,
    all,
    locus,
    mark: marked?.locus ?? found?.mark,
    warning: warnings.filter(Boolean).join(" "),
  };
}
