// The load of one file: its progress, and then its report or its error.

import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { count, duration, number, size } from "../format";
import { tableName } from "../gql";
import { queryLink } from "../route";
import type { Details } from "../server";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";
import type { Report, Warning } from "./upload";

export interface Job {
  number: number;
  file: File;
  options: Record<string, string>;
  stop: AbortController;
  /** People drop an index along with its file. */
  isIndex: boolean;
  isOver: boolean;
  /** Takes the options of a FASTA, while the user has not said whether it is a reference. */
  decide?: (options: Record<string, string>) => void;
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
  const card = useRef<HTMLElement>(null);
  // The question holds up all other files.
  useEffect(() => {
    if (job.decide) card.current?.scrollIntoView({ block: "nearest" });
  }, [job.decide]);
  return (
    <article ref={card} class="card" aria-label={file.name}>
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
      {problem && (
        <div class="bar">
          {remedies(problem).map(([label, more]) => (
            <button key={label} type="button" onClick={() => onRetry(more)}>
              {label}
            </button>
          ))}
        </div>
      )}
      {job.decide && <ReferenceChoice job={job} decide={job.decide} />}
      {report && <Loaded report={report} />}
    </article>
  );
}

/** Returns the ways to load a file after an error, each with the options that it adds. */
function remedies({ code, detail, hint }: Details): [label: string, more: Record<string, string>][] {
  const again: [string, Record<string, string>] = ["Try again", {}];
  if (hint?.includes("on_bad_record"))
    return [["Load the rest, and reject such records", { on_bad_record: "skip" }], again];
  return code === "conflict" && detail.includes("has a source")
    ? [["Replace the earlier file", { replace: "true" }], again]
    : [again];
}

function ReferenceChoice({
  job,
  decide,
}: {
  job: Job;
  decide: (options: Record<string, string>) => void;
}): VNode {
  const stem = job.file.name
    .replace(/\.\w+(\.b?gz)?$/i, "")
    .toLowerCase()
    .replace(/\W+/g, "_");
  return (
    <>
      <p>Is this a reference genome? CRAM files need one, and the genome browser draws mismatches with it.</p>
      <Form class="bar" onSubmit={({ table = stem }) => decide({ as_reference: "true", table })}>
        <input
          name="table"
          aria-label="Name of the reference"
          defaultValue={job.options.table || stem}
          required
        />
        <button type="submit" class="primary">
          Store as a reference
        </button>
        <button type="button" onClick={() => decide({})}>
          Load as a table of sequences
        </button>
      </Form>
    </>
  );
}

function stateOf({ file, sent, report, problem, isIndex, decide }: Job): [words: string, level: string] {
  if (report) return ["loaded", "good"];
  if (problem) return ["not loaded", "bad"];
  if (isIndex) return ["an index is not needed", ""];
  if (decide) return ["needs a choice", "warn"];
  if (sent === undefined) return ["waiting", ""];
  return [sent < file.size ? "loading" : "sorting and storing", ""];
}

function Loaded({ report }: { report: Report }): VNode {
  const rows = (table: string): VNode => (
    <a href={queryLink(`SELECT * FROM ${tableName(report.dataset, table)} LIMIT 1000`)}>{table}</a>
  );
  const origin = ({ line, record }: Warning): string =>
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
          {warning.reason} ({warning.count > 1 && `${number(warning.count)} times, first `}in{" "}
          {origin(warning)})
        </p>
      ))}
    </>
  );
}
