// The load of one file: its progress, and then its report or its error.

import type { VNode } from "preact";
import { tableName } from "../gql";
import { question } from "../route";
import type { Details } from "../server";
import { Notice } from "../ui/notice";
import { count, duration, number, size } from "../words";
import type { Report, Warning } from "./upload";

export interface Job {
  number: number;
  file: File;
  options: Record<string, string>;
  stop: AbortController;
  /** People drop an index along with its file. */
  isIndex: boolean;
  isOver: boolean;
  /** The bytes that the server has taken; undefined while the file waits. */
  sent?: number;
  report?: Report;
  problem?: Details;
}

export function JobCard({
  job,
  onRetry,
}: {
  job: Job;
  onRetry: (more: Record<string, string>) => void;
}): VNode {
  const { file, sent, report, problem } = job;
  const maySkip = problem?.hint?.includes("on_bad_record");
  const [state, level] = stateOf(job);
  return (
    <article class="card" aria-label={file.name}>
      <div class="bar">
        <h2 class="grow">
          {file.name} <small class="muted">{size(file.size)}</small>
        </h2>
        <span class={`badge ${level}`} role="status">
          {state}
        </span>
        {!job.isOver && (
          <button type="button" onClick={() => job.stop.abort()}>
            Stop
          </button>
        )}
      </div>
      {!job.isOver && sent !== undefined && (
        <>
          <progress aria-label="Sent" max={file.size} value={sent} />
          <p class="muted">{size(sent)} sent</p>
        </>
      )}
      <Notice problem={problem && maySkip ? { detail: problem.detail } : problem} />
      {maySkip && (
        <p>
          <button type="button" onClick={() => onRetry({ on_bad_record: "skip" })}>
            Load the rest, and reject such records
          </button>
        </p>
      )}
      {report && <Loaded report={report} />}
    </article>
  );
}

function stateOf({ file, sent, report, problem, isIndex }: Job): [words: string, level: string] {
  if (report) return ["loaded", "good"];
  if (problem) return ["not loaded", "bad"];
  if (isIndex) return ["an index is not needed", ""];
  if (sent === undefined) return ["waiting", ""];
  return [sent < file.size ? "loading" : "sorting and storing", ""];
}

function Loaded({ report }: { report: Report }): VNode {
  const rows = (table: string): VNode => (
    <a href={question(`SELECT * FROM ${tableName(report.dataset, table)} LIMIT 1000`)}>{table}</a>
  );
  const place = ({ line, record }: Warning): string =>
    record ? `record ${number(record)}` : line ? `line ${number(line)}` : "the header";
  return (
    <>
      <p>
        {count(report.records, "record")} of {report.format} in {rows(report.table)}
        <span class="muted">
          {" "}
          · {size(report.stored_bytes)} stored · {duration(report.elapsed_ms)}
        </span>
      </p>
      {report.set_aside_table && (
        <p class="notice warn">
          {count(report.set_aside, "record")} rejected, with the reasons, in {rows(report.set_aside_table)}
        </p>
      )}
      {report.warnings.map((warning) => (
        <p key={warning.kind} class="notice warn">
          {warning.reason} ({warning.count > 1 && `${number(warning.count)} times, first `}in {place(warning)}
          )
        </p>
      ))}
    </>
  );
}
