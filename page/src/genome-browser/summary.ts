// Says what a track of igv.js shows.

import { count, number } from "../format";
import type { Locus } from "../locus";
import { type IgvTrack, singleReads } from "./igv";

/** Whether a track has reads, but no bases to compare them with. */
export function lacksBases({ trackView }: IgvTrack): boolean {
  return (trackView?.viewports ?? []).some(({ featureCache }) => {
    const reads = featureCache?.features;
    return reads && !Array.isArray(reads) && !reads.sequence && reads.allAlignments().length > 0;
  });
}

/** Counts what igv.js holds of a region. */
export function content(
  { trackView, visibilityWindow, type }: IgvTrack,
  locus: Locus,
  basesPerPixel: number,
): string {
  if (visibilityWindow > 0 && locus.end - locus.start > visibilityWindow)
    return `zoom in to ${number(visibilityWindow)} bases`;
  const features = trackView?.viewports[0]?.featureCache?.features;
  if (!features) return "not loaded";
  if (type === "wig")
    return basesPerPixel > 1
      ? `a summary: the peak of each ${number(Math.ceil(basesPerPixel))} bases`
      : "a graph";
  const overlaps = ({ start, end }: { start: number; end: number }): boolean =>
    start < locus.end && locus.start < end;
  if (Array.isArray(features))
    return count(features.filter(overlaps).length, type === "variant" ? type : "feature");
  const words = count(
    singleReads(features).filter(({ start, lengthOnRef }) => overlaps({ start, end: start + lengthOnRef }))
      .length,
    "mapped read",
  );
  return features.downsampledIntervals.some(overlaps) ? `a sample of ${words}` : words;
}
