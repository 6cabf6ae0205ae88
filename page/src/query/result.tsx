// A result: its metrics, and its rows as a table or a plot.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, duration, number, size } from "../format";
import { withoutLimit } from "../gql";
import { useLoaded } from "../hooks";
import { hasCoordinates, marked, rowLocus } from "../locus";
import { amend, go, link, queryLink } from "../route";
import { type Cell, type Column, named } from "../rows";
import { type Field, FieldsDialog } from "../ui/dialog";
import { Share } from "../ui/share";
import { Carriers, isCarriers, samplesWithReads } from "./carriers";
import { plain } from "./cells";
import { Download } from "./download";
import { heading, type Shown, shownColumns } from "./fields";
import { Genotypes, isGenotypes } from "./genotypes";
import { Grid } from "./grid";
import { Plot } from "./plot";
import { Profile } from "./profile";
import type { StatementResult } from "./run";

const CARRIERS_IN_CELL = 30;

interface Props {
  result: StatementResult;
  onSort: (column: Shown) => void;
}

/** Returns the simplest query for the rows of a result. Under a LIMIT, their order decides which they are. */
function queryOfRows({ sort, statement }: StatementResult): string {
  return sort && !withoutLimit(sort.query).clause ? sort.query : statement;
}

export function Result({ result, params, onSort }: Props & { params: URLSearchParams }): VNode {
  const { columns, progress, isComplete, message } = result;
  const isPlot = params.has("plot");
  const rows = count(result.rows, "row");
  const state = progress.state === "queued" ? "Queued" : `Running: ${rows} so far`;
  return (
    <section class={`card result ${columns ? "tall" : ""}`} aria-label="Result">
      <div class="bar">
        <p class="grow" role="status" aria-busy={!isComplete}>
          <strong>{isComplete ? (message ?? rows) : state}</strong>
          <span class="muted">
            {isComplete &&
              withoutLimit(result.sort?.query ?? result.statement).limit === result.rows &&
              " · the first ones, by LIMIT"}
            {` · ${duration(progress.elapsed_ms)}`}
            {progress.bytes_read > 0 && ` · ${size(progress.bytes_read)} read`}
          </span>
        </p>
        {columns && (
          <>
            <div class="switch">
              <button type="button" aria-pressed={!isPlot} onClick={() => amend("ask", { plot: undefined })}>
                Table
              </button>
              <button
                type="button"
                aria-pressed={isPlot}
                onClick={() => isPlot || amend("ask", { plot: "" })}
              >
                Plot
              </button>
            </div>
            {result.isQuery && hasCoordinates(columns) && (
              <a
                class="button"
                href={link("look", {
                  query: queryOfRows(result),
                  locus: undefined,
                  mark: undefined,
                })}
              >
                In the genome
              </a>
            )}
            <Download result={result} columns={columns} />
            <Share hash={result.sort && !isPlot ? queryLink(result.statement) : undefined} />
          </>
        )}
      </div>
      {result.warnings.map(({ code, message, hint, cause }) => (
        <p key={message + cause} class="notice warn" role="note">
          <strong>Warning:</strong> {message} [{code}]{"\n"}
          <span class="hint">
            {cause && <code>{cause}: </code>}
            {hint}
          </span>
        </p>
      ))}
      {columns &&
        (isPlot ? (
          <Plot result={result} columns={columns} params={params} />
        ) : (
          <Rows result={result} columns={shownColumns(columns)} onSort={onSort} />
        ))}
    </section>
  );
}

function Rows({ result, columns, onSort }: Props & { columns: Shown[] }): VNode {
  const [profiled, setProfiled] = useState<Shown>();
  const withReads = useLoaded(samplesWithReads, columns.some(isCarriers)).value;
  const [opened, setOpened] = useState<{ row: number; cells: Cell[] }>();
  const names = columns.map(({ name }) => name);
  const choose = (row: number, cells: Cell[], wantsValues: boolean): void => {
    const locus = wantsValues ? undefined : rowLocus(named(names, cells));
    if (locus) go("look", { query: queryOfRows(result), ...marked(locus) });
    else setOpened({ row, cells });
  };
  const carriers = (index: number, cells: Cell[], limit?: number): VNode | undefined => {
    const [column, text] = [columns[index], cells[index]];
    const locus = column && isCarriers(column) && rowLocus(named(names, cells));
    return locus && text && withReads ? <Carriers {...{ text, locus, withReads, limit }} /> : undefined;
  };
  const fields = columns.map((column, index) => ({
    ...column,
    name: heading(column.name),
    value: opened?.cells[index] && plain(column, opened.cells[index]),
    content: opened && carriers(index, opened.cells),
  }));
  const isTable = (field: Column & Field): boolean => isGenotypes(field) && !!field.value;
  const help = hasCoordinates(columns)
    ? "Click a row for its locus (Enter), or its number for all values (Space)."
    : "Click a row for all its values (Enter).";
  return (
    <>
      <Grid
        result={result}
        columns={columns}
        help={help}
        render={(index, cells) => carriers(index, cells, CARRIERS_IN_CELL)}
        onChoose={choose}
        onSort={onSort}
        onProfile={setProfiled}
      />
      {profiled && (
        <Profile
          query={result.sort?.query ?? result.statement}
          column={profiled}
          onClose={() => setProfiled(undefined)}
        />
      )}
      {opened && (
        <FieldsDialog
          title={`Row ${number(opened.row + 1)}`}
          fields={fields.filter((field) => !isTable(field))}
          onClose={() => setOpened(undefined)}
        >
          {fields.filter(isTable).map(({ name, value }, index) => (
            <Genotypes key={index} name={name} text={value ?? ""} />
          ))}
        </FieldsDialog>
      )}
    </>
  );
}
