// The heights of tracks of reads, and of their rows.

import type { IgvTrack } from "./igv";

/** The heights of a track: alone, and at least if several share the window. */
const [TRACK_PX, TRACK_PX_MIN] = [380, 100];
/** The heights of a row: in a track that is alone, and at least. */
const [ROW_PX, ROW_PX_MIN] = [10, 2];
const GAP_PX = 8;

/** Shares the rest of the window among several tracks. Their rows shrink, since the first ones alone would mislead. */
export function fitReads(reads: IgvTrack[], host: HTMLElement): void {
  const below = innerHeight - host.getBoundingClientRect().bottom - 32;
  const room = reads.reduce((sum, { height }) => sum + height, below);
  const isShared = reads.length > 1;
  const px = isShared ? clamped(room / reads.length, TRACK_PX_MIN, TRACK_PX) : TRACK_PX;
  const depthPx = isShared ? 36 : 50;
  const rowPx = clamped((px - depthPx - GAP_PX) / Math.max(...reads.map(rowCount)), ROW_PX_MIN, ROW_PX);
  for (const track of reads) {
    track.coverageTrackHeight = depthPx;
    if (track.alignmentTrack) track.alignmentTrack.alignmentRowHeight = isShared ? rowPx : ROW_PX;
    track.trackView?.setTrackHeight(px, true);
    track.trackView?.checkContentHeight();
    track.trackView?.repaintViews();
  }
}

function clamped(px: number, least: number, most: number): number {
  return Math.min(Math.max(Math.floor(px), least), most);
}

function rowCount({ trackView }: IgvTrack): number {
  const reads = trackView?.viewports[0]?.featureCache?.features;
  const groups = Array.isArray(reads) ? [] : (reads?.packedGroups?.values() ?? []);
  return [...groups].reduce((sum, { rows }) => sum + rows.length, 0);
}
