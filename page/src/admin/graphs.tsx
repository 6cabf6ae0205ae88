// Graphs over time, from samples that the browser takes.

import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { count, duration, size } from "../format";
import { useLoaded } from "../hooks";
import { request } from "../server";
import { diskShare, readCluster } from "./state";

const SAMPLE_MS = 2000;
const RETENTION_MS = 600_000;

/** A value that could not be read is NaN. */
type Sample = Record<"time" | "queries" | "seconds" | "memory" | "disk" | "lag", number>;

interface Series {
  name: string;
  /** The value between two samples; a restart makes that of a counter negative. */
  of: (now: Sample, before: Sample) => number;
  text: (value: number) => string;
  /** The lowest top of the axis. */
  top: number;
}

const SERIES: Series[] = [
  {
    name: "Queries",
    of: (now, before) => (1000 * (now.queries - before.queries)) / (now.time - before.time),
    text: (value) => `${value.toFixed(1)}/s`,
    top: 1,
  },
  {
    name: "Mean latency",
    of: (now, before) =>
      now.queries > before.queries
        ? (1000 * (now.seconds - before.seconds)) / (now.queries - before.queries)
        : Number.NaN,
    text: (ms) => duration(Math.round(ms)),
    top: 10,
  },
  { name: "Memory", of: ({ memory }) => memory, text: size, top: 1 },
  { name: "Fullest disk", of: ({ disk }) => 100 * disk, text: (value) => `${value.toFixed()} %`, top: 100 },
  { name: "Largest lag", of: ({ lag }) => lag, text: (value) => count(value, "entry", "entries"), top: 10 },
];

async function sample(): Promise<Sample> {
  const [metrics, cluster] = await Promise.all([
    request("metrics")
      .then((response) => response.text())
      .catch(() => ""),
    readCluster().catch(() => undefined),
  ]);
  const metric = (name: string): number => Number(new RegExp(`^${name} (\\S+)`, "m").exec(metrics)?.[1]);
  const largest = (values?: number[]): number => values?.reduce((a, b) => Math.max(a, b), 0) ?? Number.NaN;
  return {
    time: Date.now(),
    queries: metric("genomdb_query_duration_seconds_count"),
    seconds: metric("genomdb_query_duration_seconds_sum"),
    memory: metric("process_resident_memory_bytes"),
    disk: largest(cluster?.nodes.map(diskShare)),
    lag: largest(cluster?.lags?.map(({ entries }) => entries)),
  };
}

export function Graphs(): VNode {
  const kept = useRef<Sample[]>([]);
  const add = async (): Promise<Sample[]> => {
    const latest = await sample();
    kept.current = [...kept.current.filter(({ time }) => latest.time - time < RETENTION_MS), latest];
    return kept.current;
  };
  const { value: samples = [] } = useLoaded(add, true, SAMPLE_MS);
  return (
    <section class="card graphs" aria-label="Graphs">
      {SERIES.map((series) => (
        <Graph key={series.name} series={series} samples={samples} />
      ))}
    </section>
  );
}

function Graph({ series, samples }: { series: Series; samples: Sample[] }): VNode {
  const end = samples.at(-1)?.time ?? 0;
  const span = Math.max(end - (samples[0]?.time ?? 0), 30_000);
  const values = samples.map((now, index) => series.of(now, samples[index - 1] ?? now));
  const known = values.filter((value) => value >= 0);
  const [top, last] = [Math.max(series.top, ...known), known.at(-1)];
  const steps = samples.map(({ time }, index) => {
    const [before = -1, value = -1] = [values[index - 1], values[index]];
    return value >= 0
      ? `${before >= 0 ? "L" : "M"}${100 - (100 * (end - time)) / span} ${100 - (100 * value) / top}h0`
      : "";
  });
  return (
    <figure>
      <figcaption>
        <span class="muted">{series.name}</span>{" "}
        <strong>{last === undefined ? "–" : series.text(last)}</strong>
      </figcaption>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
        <path d={steps.join("")} />
      </svg>
      <small class="muted">
        0 to {series.text(top)}, last {duration(span)}
      </small>
    </figure>
  );
}
