// Tracks of whole reads and variants: igv.js decodes the BAM or VCF that the page fetches by htsget.
//
// The requests of igv.js itself cannot name a contig with `#` or `+`, and fail on a contig that a table lacks.

import { subquery } from "../gql";
import { spellings } from "../locus";
import { detailsOf, request } from "../server";
import { type HtsgetReader, type Igv, type IgvTrack, singleReads } from "./igv";
import { referenceOf } from "./mismatches";
import type { Track } from "./tracks";

const READS = {
  type: "alignment",
  format: "bam",
  height: 380,
  alignmentRowHeight: 10,
  samplingDepth: 5000,
  // By default, igv.js hides duplicates and reads that failed QC.
  filter: { duplicate: false, vendorFailed: false },
};

/** The share of the view that is fetched on either side of it, for dragging. igv.js asks for a whole view on each. */
const MARGIN = 0.1;

/** Makes igv.js fetch reads again at the next move: it believes that it has all that it asked for. */
export function expireReads({ type, trackView }: IgvTrack): void {
  const cache = trackView?.viewports[0]?.featureCache;
  if (cache && type === "alignment") cache.bpEnd = cache.bpStart;
}

function inView(
  { referenceFrameList: [view] }: Igv,
  start: number,
  end: number,
): { start: number; end: number } {
  const margin = view ? (view.end - view.start) * MARGIN : 0;
  // The view may have moved on since igv.js asked.
  const isWithin = view && start <= view.start && view.start < end;
  return isWithin
    ? { start: Math.max(start, view.start - margin), end: Math.min(end, view.end + margin) }
    : { start, end };
}

/** The most bases times samples in view: igv.js keeps an object for each call. */
const CALL_BASES_MAX = 20_000_000;
const VARIANT_BASES_MAX = 1_000_000;
/** More samples get rows that are too low for their names. */
const NAMED_SAMPLES_MAX = 200;

function variants(header: Uint8Array): object {
  const columns = new TextDecoder().decode(header).trimEnd().split("\n").at(-1) ?? "";
  const samples = Math.max(columns.split("\t").length - 9, 1);
  return {
    type: "variant",
    format: "vcf",
    visibilityWindow: Math.min(Math.ceil(CALL_BASES_MAX / samples), VARIANT_BASES_MAX),
    expandQuery: false,
    displayMode: samples > NAMED_SAMPLES_MAX ? "SQUISHED" : "EXPANDED",
    expandedCallHeight: 13,
    height: Math.min(50 + 15 * samples, 290),
  };
}

export async function recordTrack(
  igv: Igv,
  track: Track,
  records: "reads" | "variants",
  common: object,
  signal: AbortSignal,
  hasReference: (chr: string) => Promise<boolean>,
): Promise<IgvTrack> {
  const path = `htsget/${records}/${encodeURIComponent(subquery(track.query))}`;
  const fetchFile = async (wish: object): Promise<Uint8Array> => {
    const response = await request(path, {
      body: { source: track.source, ...wish },
    });
    const ticket: { htsget: { urls: [{ url: string }] } } = await response.json();
    // Behind a proxy, the server may not know the address under which the page reaches it.
    const [{ url }] = ticket.htsget.urls;
    return new Uint8Array(
      await (await request(`.${url.slice(url.indexOf("/v1/"))}`, { signal })).arrayBuffer(),
    );
  };
  const header = await fetchFile({ class: "header" });
  const transport: HtsgetReader = {
    readHeaderData: async () => header,
    async readData(chr, first, last) {
      const { start, end } = records === "reads" ? inView(igv, first, last) : { start: first, end: last };
      for (const referenceName of spellings(chr)) {
        try {
          return await fetchFile({
            regions: [{ referenceName, start: Math.floor(start), end: Math.ceil(end) }],
          });
        } catch (error) {
          if (detailsOf(error).status !== 404) throw error;
        }
      }
      // The table lacks the contig; unless it is gone itself, which this request tells.
      return fetchFile({ class: "header" });
    },
  };
  const made = await igv.createTrack({
    ...common,
    ...(records === "reads" ? READS : variants(header)),
    sourceType: "htsget",
  });
  const { bamReader, reader } = made.featureSource;
  if (bamReader) {
    const read = Object.assign(bamReader, transport).readAlignments.bind(bamReader);
    bamReader.readAlignments = async (chr, start, end) => {
      // The first call reads the header.
      const first = await read(chr, start, end);
      const own = spellings(chr).find((name) => bamReader.chrNames.has(name)) ?? chr;
      const found = own === chr ? first : await read(own, start, end);
      // A sample of the reads may leave gaps.
      if (found.downsampledIntervals.length || (await hasReference(chr))) return found;
      found.sequence = referenceOf(singleReads(found), found.start, found.end);
      found.coverageMap.refSeq = found.sequence;
      return found;
    };
  }
  if (reader) {
    const read = Object.assign(reader, transport).readFeatures.bind(reader);
    reader.readFeatures = async (chr, start, end) =>
      (await read(chr, start, end))
        .filter((one) => spellings(chr).includes(one.chr))
        .map((one) => Object.assign(one, { chr }));
  }
  return made;
}
