// The genome browser: keeps igv.js at the tracks and the locus that the page wants, and reports what it shows.

import { columnsOf, recordsOf } from "../catalog";
import { visible } from "../control-characters";
import { count } from "../format";
import { type Locus, locusText } from "../locus";
import type { Column } from "../rows";
import { detailsOf } from "../server";
import type { Field } from "../ui/dialog";
import { type Contig, contigsOf, fetchBases, referenceContig } from "./contigs";
import { fitReads } from "./heights";
import { expireReads, recordTrack } from "./htsget";
import type { Igv, IgvTrack } from "./igv";
import { bounds, intervalTrack, within } from "./intervals";
import type { Scene } from "./scene";
import { content, lacksBases } from "./summary";
import type { Track } from "./tracks";

/** The length of a contig whose tables know none. */
const LENGTH_MAX = 2 ** 31 - 1;
const SAMPLE_NAMES_PX_MAX = 200;

/** The content of a track in words, with the query for its rows. */
export interface Summary {
  track: Track;
  words: string;
  query: string;
  hasGenotypes: boolean;
  hasReads: boolean;
  /** Whether it has reads whose mismatches cannot be drawn. */
  lacksBases: boolean;
}

export interface Listeners {
  onSight: (locus: Locus, summaries: Summary[]) => void;
  /** The user has dragged or zoomed. */
  onMove: (locus: Locus) => void;
  onRecord: (title: string, fields: Field[]) => void;
  onMessage: (message: string | undefined) => void;
}

interface Drawn {
  track: Track;
  columns: Column[];
  igvTrack: IgvTrack;
}

export class GenomeBrowser {
  private readonly drawn = new Map<string, Drawn>();
  /** Ends the requests of each track that is wanted. */
  private readonly requests = new Map<string, AbortController>();
  private scene: Scene = { shown: [], all: [] };
  /** igv.js cannot take a change while it carries out another. */
  private queue: Promise<unknown> = Promise.resolve();
  private isChanging = false;
  private settling?: number;

  constructor(
    private readonly igv: Igv,
    private readonly host: HTMLElement,
    private readonly listeners: Listeners,
  ) {
    igv.sampleNameViewportWidth = 0;
    igv.genome.sequence = {
      getSequence: async (chr, start, end) => fetchBases(await this.reference(chr), start, end),
      getSequenceRecord: async (chr) => {
        const lengths = (await contigsOf(this.scene.shown, chr)).map(({ length }) => length ?? 0);
        return { bpLength: Math.max(0, ...lengths) || LENGTH_MAX };
      },
    };
    // The contig of a mate has not been shown yet.
    const known = igv.genome.getChromosome.bind(igv.genome);
    igv.genome.getChromosome = (name) => known(name) ?? { name, order: 0, bpLength: LENGTH_MAX };
    // The dialogs of igv.js would read names, tags and errors as HTML.
    igv.alert.present = (error) => listeners.onMessage(detailsOf(error).detail);
    igv.on("trackclick", (track, entries = []) => {
      const fields = entries.flatMap((entry) => {
        // The counts of a base begin with its position; other strings are markup.
        if (typeof entry === "string")
          return /:[\d,]+$/.test(entry) ? [{ name: "Position", value: entry }] : [];
        return entry.name
          ? [{ name: entry.name, value: entry.value == null ? null : String(entry.value) }]
          : [];
      });
      if (fields.length) listeners.onRecord(track.name, fields);
      return false;
    });
    igv.on("featuresloaded", () => {
      for (const { igvTrack } of this.drawn.values()) expireReads(igvTrack);
      if (!this.isChanging) this.report().catch(igv.alert.present);
    });
    igv.on("locuschange", () => {
      clearTimeout(this.settling);
      if (!this.isChanging) this.settling = window.setTimeout(() => listeners.onMove(this.locus()), 200);
    });
  }

  /** Shows tracks at a locus, unless `signal` has aborted the request before its turn. */
  show(scene: Scene, locus: Locus, signal: AbortSignal): Promise<void> {
    // A slow track that is no longer wanted must not hold up the queue.
    for (const [known, requests] of this.requests)
      if (!scene.shown.map(key).includes(known)) requests.abort();
    const shown = this.queue.then(async () => {
      if (signal.aborted) return;
      this.isChanging = true;
      await this.change(scene, locus).finally(() => {
        this.isChanging = false;
      });
      await this.report();
    });
    this.queue = shown.catch(() => {});
    return shown;
  }

  private reference(chr: string): Promise<Contig | undefined> {
    return referenceContig(this.scene.shown, this.scene.all, chr);
  }

  private async change(scene: Scene, locus: Locus): Promise<void> {
    const [tracks, hasSameMark] = [
      scene.shown,
      JSON.stringify(scene.mark) === JSON.stringify(this.scene.mark),
    ];
    const gone = [...this.requests].filter(([, { signal }]) => signal.aborted);
    for (const [known] of gone) {
      const drawn = this.drawn.get(known);
      if (drawn) this.igv.removeTrack(drawn.igvTrack);
      this.drawn.delete(known);
      this.requests.delete(known);
    }
    const added = tracks.filter((track) => !this.drawn.has(key(track)));
    this.scene = scene;
    this.listeners.onMessage(undefined);
    if (!gone.length && !added.length && hasSameMark && locusText(locus) === locusText(this.locus())) return;
    await Promise.all(
      added.map(async (track) => {
        const requests = new AbortController();
        this.requests.set(key(track), requests);
        try {
          const columns = await columnsOf(track.query);
          const igvTrack = await this.create(track, columns, requests.signal);
          await this.igv.addTrack(igvTrack);
          expireReads(igvTrack);
          this.drawn.set(key(track), { track, columns, igvTrack });
        } catch (error) {
          this.listeners.onMessage(`${track.label}: ${detailsOf(error).detail}`);
        }
      }),
    );
    for (const [known, { igvTrack }] of this.drawn)
      Object.assign(igvTrack, { order: tracks.map(key).indexOf(known) });
    this.igv.reorderTracks();
    await this.fitSampleNames();
    // Other tracks may give the contig another length.
    this.igv.genome.chromosomes.delete(locus.chr);
    const { bpLength } = await this.igv.genome.loadChromosome(locus.chr);
    if (locus.start >= bpLength) throw new Error(`${locus.chr} has only ${count(bpLength, "base")}`);
    this.igv.clearROIs();
    const reads = [...this.drawn.values()]
      .map(({ igvTrack }) => igvTrack)
      .filter(({ type }) => type === "alignment");
    // The reads that differ at the mark come first, so that a low track shows them.
    const sort = scene.mark && {
      chr: scene.mark.chr,
      position: scene.mark.start,
      option: "BASE",
      direction: true,
    };
    for (const track of reads) track.sortObject = sort;
    await this.igv.updateLoci([locus]);
    if (gone.length || added.length || !hasSameMark) fitReads(reads, this.host);
    if (scene.mark)
      await this.igv.loadROI([{ color: "rgba(150,80,200,0.14)", features: [{ ...scene.mark }] }]);
  }

  /** Gives the names of samples their room beside the tracks; igv.js itself would move the view for it. */
  private async fitSampleNames(): Promise<void> {
    const names = [...this.drawn.values()].flatMap(({ igvTrack }) => igvTrack.getSamples?.().names ?? []);
    const longest = names.reduce((most, name) => Math.max(most, name.length), 0);
    const width = longest && Math.min(12 + 7 * longest, SAMPLE_NAMES_PX_MAX, innerWidth / 5);
    if (width === this.igv.sampleNameViewportWidth) return;
    this.igv.sampleNameViewportWidth = width;
    await this.igv.layoutChange();
  }

  private async create(track: Track, columns: Column[], signal: AbortSignal): Promise<IgvTrack> {
    const name = [...new Set([track.sample ?? [], track.label].flat())].join(" · ");
    const common = { name: visible(name), removable: false, searchable: false };
    if (track.table?.kind === "sequences")
      return this.igv.createTrack({ type: "sequence", removable: false });
    bounds(columns);
    const records = recordsOf(columns);
    if (records === "reads" || records === "variants") {
      try {
        return await recordTrack(
          this.igv,
          { track, columns },
          records,
          common,
          signal,
          async (chr) => !!(await this.reference(chr))?.md5,
        );
      } catch (error) {
        // Some rows make no file, as those of VCFs with different samples. They still have coordinates.
        if (![400, 404].includes(detailsOf(error).status ?? 0)) throw error;
      }
    }
    return intervalTrack(this.igv, track, columns, common, signal);
  }

  private locus(): Locus {
    const { chr = "", start = 0, end = 0 } = this.igv.referenceFrameList[0] ?? {};
    return { chr, start: Math.round(start), end: Math.round(end) };
  }

  private async report(): Promise<void> {
    const [locus, basesPerPixel] = [this.locus(), this.igv.referenceFrameList[0]?.bpPerPixel ?? 1];
    const summaries = [...this.drawn.values()]
      .filter(({ track }) => track.table?.kind !== "sequences")
      .map(async ({ track, columns, igvTrack }) => ({
        track,
        words: content(igvTrack, locus, basesPerPixel),
        hasGenotypes: !!igvTrack.getSamples?.().names.length,
        hasReads: igvTrack.type === "alignment",
        lacksBases: lacksBases(igvTrack),
        query: `SELECT * ${await within(track, columns, locus)}`,
      }));
    this.listeners.onSight(locus, await Promise.all(summaries));
  }
}

/** Tells tracks apart; that of a table which has changed is another one. */
function key(track: Track): string {
  return `${track.id} ${track.table?.records}`;
}
