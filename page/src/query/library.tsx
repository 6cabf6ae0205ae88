// The lists beside the editor: tables, saved queries and the history.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { columnsOf, type Table } from "../catalog";
import { number } from "../format";
import { useLoaded, useStored } from "../hooks";
import { queryLink } from "../route";
import type { User } from "../server";
import { Notice } from "../ui/notice";
import { sqlType } from "./cells";
import { GeneSearch } from "./gene";

/** The limits of the history; a browser keeps about 5 million characters for a site. */
const HISTORY_MAX = 100;
const REMEMBERED_LENGTH_MAX = 10_000;

interface Saved {
  name: string;
  text: string;
}

interface StoredQueries {
  history: string[];
  saved: Saved[];
  remember: (text: string) => void;
  clearHistory: () => void;
  save: (saved: Saved) => void;
  remove: (name: string) => void;
}

/** Returns the queries that this browser keeps for a user. */
export function useStoredQueries(user: User): StoredQueries {
  const [history, setHistory] = useStored<string[]>(`history.${user.name}`, []);
  const [saved, setSaved] = useStored<Saved[]>(`saved.${user.name}`, []);
  return {
    history,
    saved,
    remember(text) {
      if (text.length > REMEMBERED_LENGTH_MAX) return;
      try {
        setHistory((all) => [...new Set([text, ...all])].slice(0, HISTORY_MAX));
      } catch {
        // A full storage must not keep a query from running.
      }
    },
    clearHistory: () => setHistory(() => []),
    save: (one) =>
      setSaved((all) => {
        if (all.some(({ name }) => name === one.name)) throw new Error("a saved query has this name already");
        return [...all, one];
      }),
    remove: (name) => setSaved((all) => all.filter((one) => one.name !== name)),
  };
}

export function Library({ tables, queries }: { tables: Table[] | undefined; queries: StoredQueries }): VNode {
  const { saved, history } = queries;
  return (
    <div class="side">
      <GeneSearch tables={tables ?? []} />
      <section aria-label="Tables">
        <h2>Tables</h2>
        {tables?.length === 0 && <p class="muted">None yet.</p>}
        {tables?.map((table) => (
          <TableEntry key={table.written} table={table} />
        ))}
      </section>
      <section aria-label="Saved" hidden={!saved.length}>
        <h2>Saved</h2>
        {saved.map(({ name, text }) => (
          <div key={name} class="entry">
            <a class="grow cut" href={queryLink(text)}>
              {name}
            </a>
            <button
              type="button"
              class="quiet"
              aria-label={`Remove ${name}`}
              onClick={() => queries.remove(name)}
            >
              ×
            </button>
          </div>
        ))}
      </section>
      <section aria-label="History" hidden={!history.length}>
        <div class="bar">
          <h2 class="grow">History</h2>
          <button type="button" class="quiet" onClick={queries.clearHistory}>
            Clear
          </button>
        </div>
        {history.map((text) => (
          <a key={text} class="entry" href={queryLink(text)}>
            <code class="two-lines">{text}</code>
          </a>
        ))}
      </section>
    </div>
  );
}

function TableEntry({ table }: { table: Table }): VNode {
  const [isOpen, setOpen] = useState(false);
  const columns = useLoaded(() => columnsOf(table.written), isOpen && table);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="entry">
        <span class="grow cut">{table.label}</span>
        <small class="muted">
          {table.kind === "view" ? "view" : table.kind === "sequences" ? "reference" : number(table.records)}
        </small>
      </summary>
      <div class="inner">
        <p class="bar">
          <a href={queryLink(`SELECT * FROM ${table.written} LIMIT 1000`)}>Rows</a>
          {table.kind !== "view" && <a href={queryLink(`SHOW SOURCES FROM ${table.written}`)}>Files</a>}
          {!["view", "rows"].includes(table.kind) && (
            <a href={queryLink(`SHOW HEADER FROM ${table.written}`)}>Header</a>
          )}
        </p>
        <Notice problem={columns.problem} />
        {columns.value?.map(({ name, type }) => (
          <p key={name} class="column">
            <code class="grow cut">{name}</code>
            <small class="muted cut">{sqlType(type)}</small>
          </p>
        ))}
      </div>
    </details>
  );
}
