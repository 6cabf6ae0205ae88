// The parts of igv.js that the page uses. Its own types leave out readers, sequences and loci as numbers; the
// version is pinned, and the tests in a browser go through each of these.

import type { Locus } from "../locus";
import type { Field } from "../ui/dialog";

export interface Exon {
  start: number;
  end: number;
  utr?: boolean;
  cdStart?: number;
  cdEnd?: number;
}

export interface Feature extends Locus {
  name?: string;
  strand?: string;
  value?: number;
  exons?: Exon[];
  popupData?: () => Field[];
}

export interface Variant extends Feature {
  pos: number;
  names: string;
  referenceBases: string;
  alternateBases: string;
  alleleFreq(): string | number | undefined;
}

export interface Alignment {
  start: number;
  lengthOnRef: number;
  cigar: string;
  seq: string;
  getTag(name: string): unknown;
  /** The mates, if the two are drawn as one. */
  firstAlignment?: Alignment;
  secondAlignment?: Alignment;
}

export interface Alignments {
  start: number;
  end: number;
  /** The bases of the reference, for the reads and for their depth. */
  sequence?: string;
  coverageMap: { refSeq?: string };
  allAlignments(): Alignment[];
  packedGroups?: Map<string, { rows: unknown[] }>;
  downsampledIntervals: { start: number; end: number }[];
}

/** Returns the reads, and each mate of those that are drawn as pairs. */
export function singleReads(alignments: Alignments): Alignment[] {
  return alignments
    .allAlignments()
    .flatMap((one) => [one.firstAlignment ?? one, one.secondAlignment ?? []].flat());
}

/** The features that a track has for a region. */
export interface Cache {
  bpStart: number;
  bpEnd: number;
  features: Alignments | Feature[];
}

export type Read<T> = (chr: string, start: number, end: number) => Promise<T>;

export interface HtsgetReader {
  readHeaderData(): Promise<Uint8Array>;
  readData: Read<Uint8Array>;
}

export interface IgvTrack {
  name: string;
  type: string;
  featureSource: {
    bamReader?: HtsgetReader & { chrNames: Set<string>; readAlignments: Read<Alignments> };
    reader?: HtsgetReader & { readFeatures: Read<Variant[]> };
  };
  trackView?: {
    viewports: { featureCache?: Cache }[];
    setTrackHeight(px: number, force: true): void;
    checkContentHeight(): void;
    repaintViews(): void;
  };
  height: number;
  /** These are of tracks of reads. */
  coverageTrackHeight?: number;
  alignmentTrack?: { alignmentRowHeight: number };
  sortObject?: object;
  visibilityWindow: number;
  getSamples?(): { names: string[] };
}

export interface Igv {
  alert: { present(error: Error | string): void };
  referenceFrameList: (Locus & { bpPerPixel: number })[];
  genome: {
    chromosomes: Map<string, unknown>;
    sequence: {
      getSequenceRecord(chr: string): Promise<{ bpLength: number }>;
      getSequence: Read<string | null>;
    };
    getChromosome(chr: string): object | undefined;
    loadChromosome(chr: string): Promise<{ bpLength: number }>;
  };
  createTrack(config: object): Promise<IgvTrack>;
  addTrack(track: IgvTrack): Promise<void>;
  removeTrack(track: IgvTrack): void;
  reorderTracks(): void;
  loadROI(sets: object[]): Promise<void>;
  clearROIs(): void;
  sampleNameViewportWidth: number;
  layoutChange(): Promise<void>;
  updateLoci(loci: Locus[]): Promise<void>;
  on(event: "locuschange" | "featuresloaded", listener: () => void): void;
  on(
    event: "trackclick",
    listener: (track: IgvTrack, fields?: (string | { name?: string; value?: unknown })[]) => false,
  ): void;
}

/** Creates a browser that knows no genome yet, and asks no other server for anything. */
export async function createIgv(host: HTMLElement): Promise<Igv> {
  const { default: igv } = await import("igv");
  const create = igv.createBrowser as unknown as (host: HTMLElement, config: object) => Promise<Igv>;
  const created = await create(host, {
    reference: {
      id: "genomdb",
      format: "chromsizes",
      url: new File(["none\t1000\n"], "sizes"),
      wholeGenomeView: false,
    },
    loadDefaultGenomes: false,
    search: false,
    showNavigation: false,
    showIdeogram: false,
    showTrackDragHandles: false,
    showSequence: false,
    showSampleNames: true,
  });
  // A spinner that turns during a short wait only takes time from the drawing.
  const calm = new CSSStyleSheet();
  calm.replaceSync(".igv-loading-spinner-container > div { animation-delay: 0.5s !important }");
  host.shadowRoot?.adoptedStyleSheets.push(calm);
  // Tests compare what igv.js holds with the rows of queries.
  Object.assign(host, { igv: created });
  return created;
}
