// Downloads of a result. The browser writes them to the disk itself, so they may have any size.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { hasColumns, type Records, recordsOf } from "../catalog";
import { literal, subquery } from "../gql";
import { useAction } from "../hooks";
import type { Column } from "../rows";
import { request } from "../server";
import { Dialog } from "../ui/dialog";
import { Notice } from "../ui/notice";
import type { StatementResult } from "./run";
import { sessionHeaders } from "./session";

const TABLES: [label: string, format: string, extension: string][] = [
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

/** Returns the name of the file without its extension: the gene, if the query names one, and its first table or file. */
function stemOf(statement: string): string {
  const gene = /'([^']+)' AS gene\b/.exec(statement)?.[1];
  const [, functions = "", table] =
    /\bFROM\s+((?:\w+\(+\s*(?:FROM\s+)?)*)["']?([^\s"'(),;]+)/i.exec(statement) ?? [];
  const name = table?.split(/[?#]/)[0]?.split("/").at(-1);
  const parts = gene ? [gene, name] : [name, /\w+/.exec(functions)?.[0]];
  return (
    parts
      .filter(Boolean)
      .join("-")
      .replace(/[^\p{L}\d_-]+/gu, "_")
      .slice(0, 100) || "result"
  );
}

export function Download({ result, columns }: { result: StatementResult; columns: Column[] }): VNode {
  const [isOpen, setOpen] = useState(false);
  const [problem, act] = useAction();
  const records = recordsOf(columns);
  const fitting = Object.entries(OF_COLUMNS).filter(([, needed]) => hasColumns(columns, ...needed));
  const files = [...(records ? OF_RECORDS[records] : []), ...fitting.map(([label]) => label)];
  const button = (label: string, extension: string, options: object): VNode => {
    const name = `${stemOf(result.sort?.query ?? result.statement)}.${extension}`;
    const download = async (): Promise<void> => {
      const lines = linesOf(
        await request("v1/downloads", {
          body: { name, ...options },
          headers: { Accept: "application/x-ndjson", ...sessionHeaders() },
        }),
      );
      for await (const line of lines) {
        const { path, error }: { path?: string; error?: string } = JSON.parse(line);
        // The browser itself would only say that the network failed.
        setOpen(!path);
        if (!path) throw new Error(`The download of ${name} failed: ${error}`);
        Object.assign(document.createElement("a"), { href: `.${path}`, download: "" }).click();
      }
    };
    return (
      <button key={label} type="button" onClick={() => act(download)}>
        {label}
      </button>
    );
  };
  const rows = result.isComplete ? { result: result.progress.id } : { query: result.statement };
  const copy = (format: string): object => ({
    query: `COPY ${subquery(result.statement)} TO STDOUT (FORMAT ${literal(format)})`,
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
            {TABLES.map(([label, format, extension]) => button(label, extension, { format, ...rows }))}
          </div>
          {result.isQuery && files.length > 0 && (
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

async function* linesOf(response: Response): AsyncGenerator<string> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader?.read(); read && !read.done; read = await reader?.read()) {
    const lines = (rest + read.value).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
