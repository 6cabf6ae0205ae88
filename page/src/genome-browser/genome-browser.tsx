// The Genome browser view: a genome browser on tables and results.

import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { visible } from "../control-characters";
import { count } from "../format";
import { useLoaded } from "../hooks";
import { type Locus, locusText } from "../locus";
import { amend, go, queryLink, type ViewProps } from "../route";
import { useSearch } from "../ui/choices";
import { type Field, FieldsDialog } from "../ui/dialog";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";
import { Share } from "../ui/share";
import { GenomeBrowser, type Summary } from "./browser";
import { createIgv } from "./igv";
import { BaseLegend, GenotypeLegend } from "./legends";
import { sceneOf } from "./scene";
import { type Found, find } from "./search";
import { listTracks, type Track } from "./tracks";

export function GenomeBrowserView({ tables, params, isActive }: ViewProps): VNode {
  const host = useRef<HTMLDivElement>(null);
  const [sight, setSight] = useState<{ locus: Locus; summaries: Summary[] }>();
  const [record, setRecord] = useState<{ title: string; fields: Field[] }>();
  const [message, setMessage] = useState<string>();
  const [unfound, search] = useSearch(({ locus, mark }: Found) =>
    go("look", { locus: locusText(locus), mark: mark && locusText(mark) }),
  );
  const tracks = useLoaded(() => listTracks(tables ?? []), !!tables && JSON.stringify(tables));
  const all = tracks.value;
  const browser = useLoaded(async () => {
    if (!host.current) return undefined;
    return new GenomeBrowser(await createIgv(host.current), host.current, {
      onSight: (locus, summaries) => setSight({ locus, summaries }),
      onMove: (locus) => amend("look", { locus: locusText(locus) }),
      onRecord: (title, fields) => setRecord({ title, fields }),
      onMessage: setMessage,
    });
  }, true);
  const scene = useLoaded(
    (signal) => sceneOf(params, all ?? [], signal),
    isActive && !!all && `${params} ${JSON.stringify(all)}`,
  );
  const { locus, shown = [], warning } = scene.value ?? {};
  const drawn = useLoaded(async (signal) => {
    if (locus && scene.value) await browser.value?.show(scene.value, locus, signal);
    return scene.value;
  }, !!browser.value && scene.value);

  const unmarked =
    sight?.summaries.filter(({ lacksBases }) => lacksBases).map(({ track }) => track.label) ?? [];
  return (
    <>
      <div class="work">
        <Controls
          locus={sight?.locus}
          onMove={(locus) => search(() => ({ locus, mark: scene.value?.mark }))}
          onFind={(text) => search(() => find(text, shown, all ?? []))}
        />
        {!sight && !warning && !scene.problem && <p class="muted">Loading…</p>}
        {unfound}
        <Notice problem={tracks.problem ?? browser.problem ?? scene.problem ?? drawn.problem} />
        {[warning, message].map(
          (text) =>
            text && (
              <p key={text} class="notice warn" role="alert">
                {text}
              </p>
            ),
        )}
        {unmarked.length > 0 && (
          <p class="notice warn" role="note">
            Mismatches cannot be shown for {visible(unmarked.join(", "))}: no stored reference fits this
            contig, and the tag MD does not give its bases. Load the reference genome to see them.
          </p>
        )}
        <div
          class={`card genome ${locus && sight ? "" : "blank"}`}
          aria-busy={!scene.value || drawn.value !== scene.value}
        >
          <div ref={host} role="img" aria-label="Genome browser; the list of tracks tells what it shows" />
        </div>
      </div>
      <TrackList all={all ?? []} shown={shown} summaries={sight?.summaries ?? []} />
      {record && <FieldsDialog {...record} onClose={() => setRecord(undefined)} />}
    </>
  );
}

interface ControlsProps {
  locus: Locus | undefined;
  onMove: (locus: Locus) => void;
  onFind: (text: string) => void;
}

function Controls({ locus, onMove, onFind }: ControlsProps): VNode {
  const text = locus ? locusText(locus) : "";
  const [typed, setTyped] = useState<{ over: string; text: string }>();
  /** Returns a button that moves the start and the end by shares of the width. */
  const step = (label: string, sign: string, startShare: number, endShare: number): VNode => {
    const move = ({ chr, start, end }: Locus): void => {
      const first = Math.max(Math.round(start + (end - start) * startShare), 0);
      onMove({ chr, start: first, end: first + Math.round((end - start) * (1 + endShare - startShare)) });
    };
    return (
      <button
        type="button"
        aria-label={label}
        title={label}
        disabled={!locus}
        onClick={() => locus && move(locus)}
      >
        {sign}
      </button>
    );
  };
  return (
    <Form class="bar" onSubmit={({ place = "" }) => onFind(place)}>
      <input
        class="place"
        name="place"
        aria-label="Region, gene or rsID"
        placeholder="chr1:1,000-2,000, a gene or an rsID"
        autocomplete="off"
        spellcheck={false}
        required
        value={typed?.over === text ? typed.text : text}
        onInput={(event) => setTyped({ over: text, text: event.currentTarget.value })}
      />
      <button type="submit" class="primary">
        Go
      </button>
      <div class="switch">
        {step("Left", "←", -0.5, -0.5)}
        {step("Zoom out", "−", -0.5, 0.5)}
        {step("Zoom in", "+", 0.25, -0.25)}
        {step("Right", "→", 0.5, 0.5)}
      </div>
      <span class="grow muted">{locus && count(locus.end - locus.start, "base")}</span>
      <Share />
    </Form>
  );
}

function TrackList({ all, shown, summaries }: { all: Track[]; shown: Track[]; summaries: Summary[] }): VNode {
  const isShown = (track: Track): boolean => shown.some(({ id }) => id === track.id);
  const toggle = (track: Track): void => {
    const ids = all.filter((other) => isShown(other) !== (other === track)).map(({ id }) => id);
    // An empty id tells “no tracks” from “no choice”.
    amend("look", track.table ? { track: ids.length ? ids : "" } : { query: undefined });
  };
  return (
    <div class="side">
      <section aria-label="Tracks">
        <h2>Tracks</h2>
        {[...shown.filter(({ table }) => !table), ...all].map((track) => {
          const summary = isShown(track) && summaries.find((summary) => summary.track.id === track.id);
          return (
            <div key={track.id} class={track.isPart ? "track inner" : "track"}>
              <label class="entry">
                <input type="checkbox" checked={isShown(track)} onChange={() => toggle(track)} />
                <span class="grow cut">{track.label}</span>
                <small class="muted">{track.isPart ? track.source && track.sample : track.table?.kind}</small>
              </label>
              {!track.table && <code class="wrap muted query">{track.query}</code>}
              {summary && (
                <a href={queryLink(summary.query)} title="Show as rows">
                  {summary.words}
                </a>
              )}
            </div>
          );
        })}
      </section>
      {summaries.some(({ hasGenotypes }) => hasGenotypes) && <GenotypeLegend />}
      {summaries.some(({ hasReads }) => hasReads) && <BaseLegend />}
    </div>
  );
}
