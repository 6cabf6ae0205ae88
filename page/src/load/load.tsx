// The Load view: dropped files are loaded one after the other.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ViewProps } from "../route";
import { detailsOf } from "../server";
import { valuesOf } from "../ui/form";
import { Notice } from "../ui/notice";
import { type Job, JobCard } from "./job";
import { upload } from "./upload";

const INDEX = /\.(bai|crai|csi|tbi|fai|gzi)$/i;
const FASTA = /\.(fa|fasta|fna|fas)(\.b?gz)?$/i;

export function LoadView({ user, refreshTables, isActive }: ViewProps): VNode {
  const form = useRef<HTMLFormElement>(null);
  const queue = useRef(Promise.resolve());
  const [jobs, setJobs] = useState<Job[]>([]);
  const mayLoad = user.role !== "reader";

  const add = (file: File, options: Record<string, string>): void => {
    const stop = new AbortController();
    const change = (changes: Partial<Job>): void =>
      setJobs((all) => all.map((job) => (job.stop === stop ? { ...job, ...changes } : job)));
    const isIndex = INDEX.test(file.name);
    setJobs((all) => [{ number: all.length, file, options, stop, isIndex, isOver: isIndex }, ...all]);
    if (isIndex) return;
    const chosen = new Promise<Record<string, string>>((resolve) => {
      if (!FASTA.test(file.name) || (options.as_reference && options.table)) return resolve({});
      const decide = (more: Record<string, string>): void => {
        change({ decide: undefined });
        resolve({ as_reference: "", ...more });
      };
      change({ decide });
      stop.signal.addEventListener("abort", () => decide({}));
    });
    queue.current = queue.current
      .then(async () =>
        upload(file, { ...options, ...(await chosen) }, stop.signal, (sent) => change({ sent })),
      )
      .then(
        (report) => change({ report, isOver: true }),
        (error) => change({ problem: detailsOf(error), isOver: true }),
      )
      .then(refreshTables);
  };
  const options = (): Record<string, string> => valuesOf(form.current ?? undefined);
  const take = (files: Iterable<File>): void => {
    // A CRAM needs its reference before it.
    const isFasta = ({ name }: File): number => Number(FASTA.test(name));
    for (const file of [...files].sort((a, b) => isFasta(b) - isFasta(a))) add(file, options());
  };
  const isAbove = useDrop(isActive && mayLoad, take);
  const isBusy = jobs.some((job) => !job.isOver);
  useEffect(() => {
    window.onbeforeunload = isBusy ? (event) => event.preventDefault() : null;
  }, [isBusy]);

  if (!mayLoad)
    return (
      <div class="sheet">
        <Notice problem={{ detail: `${user.name} is a reader; loading needs a writer` }} />
      </div>
    );
  return (
    <div class="sheet">
      <label class={`drop ${isAbove ? "above" : ""}`}>
        <strong>Drop files here, or choose them</strong>
        <span class="muted">
          SAM, BAM, CRAM, VCF, BCF, BED, GFF3, GTF, FASTA, FASTQ and sheets, compressed or not
        </span>
        <input
          class="unseen"
          type="file"
          multiple
          onChange={({ currentTarget }) => {
            take(currentTarget.files ?? []);
            currentTarget.value = "";
          }}
        />
      </label>
      <form ref={form} class="card options" aria-label="Options" onSubmit={(event) => event.preventDefault()}>
        <label class="field">
          Table <input name="table" placeholder="by the kind of the file" />
        </label>
        <label class="field">
          Dataset <input name="dataset" placeholder="main" />
        </label>
        <label class="field">
          Sample of the reads <input name="sample" placeholder="from the header" />
        </label>
        <label class="beside">
          <input type="checkbox" name="on_bad_record" value="skip" /> Reject unreadable records
        </label>
        <label class="beside">
          <input type="checkbox" name="strict" value="true" /> Refuse what the format forbids
        </label>
        <label class="beside">
          <input type="checkbox" name="as_reference" value="true" /> Store a FASTA as a reference
        </label>
      </form>
      {jobs
        .toSorted((a, b) => Number(!a.decide) - Number(!b.decide))
        .map((job) => (
          <JobCard key={job.number} job={job} onRetry={(more) => add(job.file, { ...options(), ...more })} />
        ))}
    </div>
  );
}

/** Takes files that are dropped anywhere in the window; returns whether some are held above it. */
function useDrop(isOn: boolean, take: (files: Iterable<File>) => void): boolean {
  const [isAbove, setAbove] = useState(false);
  useEffect(() => {
    if (!isOn) return;
    const listening = new AbortController();
    const listener = (event: DragEvent): void => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setAbove(event.type === "dragover");
      if (event.type === "drop") take(event.dataTransfer.files);
    };
    for (const type of ["dragover", "dragleave", "drop"] as const)
      addEventListener(type, listener, { signal: listening.signal });
    return () => listening.abort();
  }, [isOn]);
  return isAbove;
}
