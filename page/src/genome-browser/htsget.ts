// Tracks of whole reads and variants: igv.js decodes the BAM or VCF that the page fetches by htsget.
//
// The requests of igv.js itself cannot name a contig with `#` or `+`, and fail on a contig that a table lacks.

import { hasColumns } from "../catalog";
import { subquery } from "../gql";
import type { Locus } from "../locus";
import { type Column, queryRows } from "../rows";
import { detailsOf, request } from "../server";
import { namesIn } from "./contigs";
import { type HtsgetReader, type Igv, type IgvTrack, singleReads, type Variant } from "./igv";
import { within } from "./intervals";
import { GENOTYPE_COLOURS } from "./legends";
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
  for (const { featureCache: cache } of trackView?.viewports ?? [])
    if (cache && type === "alignment") cache.bpEnd = cache.bpStart;
}

function inView({ referenceFrameList }: Igv, asked: Locus): Locus {
  // The view may have moved on since igv.js asked, and two panels may be near each other.
  const [view, other] = referenceFrameList.filter(
    ({ chr, start }) => chr === asked.chr && asked.start <= start && start < asked.end,
  );
  if (!view || other) return asked;
  const margin = (view.end - view.start) * MARGIN;
  return {
    ...asked,
    start: Math.max(asked.start, view.start - margin),
    end: Math.min(asked.end, view.end + margin),
  };
}

/** The most bases times samples in view: igv.js keeps an object for each call. */
const CALL_BASES_MAX = 20_000_000;
const VARIANT_BASES_MAX = 1_000_000;
const VARIANTS_PX_MAX = 290;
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
    color: "rgb(11,110,105)",
    ...GENOTYPE_COLOURS,
    displayMode: samples > NAMED_SAMPLES_MAX ? "SQUISHED" : "EXPANDED",
    expandedCallHeight: 13,
    // Variants that overlap take a row each, for every sample.
    autoHeight: true,
    minHeight: Math.min(50 + 15 * samples, VARIANTS_PX_MAX),
    maxHeight: VARIANTS_PX_MAX,
  };
}

/** Gives variants the extents that the server has for them; igv.js would guess these from the alleles, END and CHR2. */
async function setExtents(variants: Variant[], rowsOf: string, signal: AbortSignal): Promise<void> {
  const rows = await queryRows(
    `SELECT pos, id, ref, array_to_string(alt, ',') AS alts, start, "end" ${rowsOf} ORDER BY "end"`,
    signal,
  );
  const extents = Map.groupBy(rows, ({ pos, id, ref, alts }) => `${pos} ${id ?? "."} ${ref} ${alts || "."}`);
  for (const variant of variants.toSorted((a, b) => a.end - b.end)) {
    const { pos, names, referenceBases, alternateBases } = variant;
    const row = extents.get(`${pos} ${names} ${referenceBases} ${alternateBases}`)?.shift();
    if (row)
      Object.assign(variant, {
        start: Number(row.start),
        end: Math.max(Number(row.end), Number(row.start) + 1),
      });
  }
}

/** Coloured by frequency, a variant with several frequencies or a missing one would not be drawn. */
function withOneFrequency(variant: Variant): Variant {
  const sum = `${variant.alleleFreq()}`.split(",").reduce((sum, own) => sum + (Number(own) || 0), 0);
  return Object.assign(variant, { alleleFreq: () => sum || undefined });
}

export async function recordTrack(
  igv: Igv,
  { track, columns }: { track: Track; columns: Column[] },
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
      const asked = { chr, start: first, end: last };
      const { start, end } = records === "reads" ? inView(igv, asked) : asked;
      for (const referenceName of await namesIn(track, chr)) {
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
      const own = (await namesIn(track, chr)).find((name) => bamReader.chrNames.has(name)) ?? chr;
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
    reader.readFeatures = async (chr, start, end) => {
      const found = await read(chr, start, end);
      if (found.length && hasColumns(columns, "id", "start", "end"))
        await setExtents(found, await within(track, columns, { chr, start, end }), signal);
      return found
        .map((one) => Object.assign(withOneFrequency(one), { chr }))
        .sort((a, b) => a.start - b.start);
    };
  }
  return made;
}
