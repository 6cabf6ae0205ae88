// Downloads of an answer. The browser writes them to the disk itself, so they may have any size.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { hasColumns, type Records, recordsOf } from "../catalog";
import { literal, subquery } from "../gql";
import { useAction } from "../hooks";
import type { Column } from "../rows";
import { json } from "../server";
import { Dialog } from "../ui/dialog";
import { Notice } from "../ui/notice";
import type { Answer } from "./run";

const TABLES: [label: string, format: string, ending: string][] = [
  ["CSV", "csv", "csv"],
  ["CSV for spreadsheets", "spreadsheet", "csv"],
  ["TSV", "tsv", "tsv"],
  ["Excel", "xlsx", "xlsx"],
  ["Parquet", "parquet", "parquet"],
  ["Arrow", "arrow", "arrow"],
  ["JSON", "json", "json"],
  ["JSON lines", "ndjson", "ndjson"],
  ["Markdown", "markdown", "md"],
  ["Text", "table", "txt"],
];

const OF_RECORDS: Record<Records, string[]> = {
  reads: ["BAM", "CRAM", "SAM"],
  variants: ["VCF", "VCF.gz", "BCF"],
  features: ["GFF3", "GTF"],
};

const OF_COLUMNS = { BED: ["chrom", "start", "end"], FASTA: ["seq"], FASTQ: ["seq", "qual"] };

export function Download({ answer, columns }: { answer: Answer; columns: Column[] }): VNode {
  const [isOpen, setOpen] = useState(false);
  const [problem, act] = useAction();
  const records = recordsOf(columns);
  const fitting = Object.entries(OF_COLUMNS).filter(([, needed]) => hasColumns(columns, ...needed));
  const files = [...(records ? OF_RECORDS[records] : []), ...fitting.map(([label]) => label)];
  const button = (label: string, ending: string, wanted: object): VNode => {
    const download = async (): Promise<void> => {
      const { path } = await json<{ path: string }>("v1/downloads", {
        body: { name: `result.${ending}`, ...wanted },
      });
      Object.assign(document.createElement("a"), { href: `.${path}`, download: "" }).click();
      setOpen(false);
    };
    return (
      <button key={label} type="button" onClick={() => act(download)}>
        {label}
      </button>
    );
  };
  const rows = answer.isComplete ? { result: answer.progress.id } : { query: answer.statement };
  const copy = (format: string): object => ({
    query: `COPY ${subquery(answer.statement)} TO STDOUT (FORMAT ${literal(format)})`,
  });
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Download
      </button>
      {isOpen && (
        <Dialog title="Download all rows" onClose={() => setOpen(false)}>
          <h3>As a table</h3>
          <div class="bar">
            {TABLES.map(([label, format, ending]) => button(label, ending, { format, ...rows }))}
          </div>
          {answer.isQuery && files.length > 0 && (
            <>
              <h3>As records, for which the query runs again</h3>
              <div class="bar">
                {files.map((label) => button(label, label.toLowerCase(), copy(label.toLowerCase())))}
              </div>
            </>
          )}
          <Notice problem={problem} />
        </Dialog>
      )}
    </>
  );
}
