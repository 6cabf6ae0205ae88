// The Query view: an editor, and the result below it.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAction, useLoaded } from "../hooks";
import { go, queryLink, type ViewProps } from "../route";
import { type Details, detailsOf } from "../server";
import { Dialog } from "../ui/dialog";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";
import type { Editor } from "./editor";
import { Examples } from "./examples";
import type { Shown } from "./fields";
import { Library, useStoredQueries } from "./library";
import { Result } from "./result";
import { check, isSortedBy, Run, type StatementResult } from "./run";
import { endSession, inTransaction, noteProblem } from "./session";

interface Outcome {
  isRunning?: boolean;
  result?: StatementResult;
  problem?: Details;
  note?: string;
}

export function QueryView({ user, tables, refreshTables, params }: ViewProps): VNode {
  const host = useRef<HTMLDivElement>(null);
  const current = useRef<{ script: string; run: Run }>(null);
  const [{ isRunning, result, problem, note }, setOutcome] = useState<Outcome>({});
  const [hasSelection, setHasSelection] = useState(false);
  const queries = useStoredQueries(user);

  /** Begins a run in place of the last one. `work` gets the function that shows its outcome. */
  const begin = async (
    script: string,
    work: (run: Run, show: (change: Outcome) => void) => Promise<void>,
    onProblem?: (problem: Details) => void,
  ): Promise<void> => {
    const show = (change: Outcome): void => {
      if (current.current?.run === run) setOutcome((before) => ({ ...before, ...change }));
    };
    const run = new Run((result) => show({ result }));
    current.current?.run.discard();
    current.current = { script, run };
    setOutcome({ isRunning: true });
    try {
      await work(run, show);
    } catch (error) {
      const problem = detailsOf(error);
      noteProblem(problem);
      show({ result: undefined, ...(problem.code === "cancelled" ? { note: "Stopped." } : { problem }) });
      onProblem?.(problem);
    } finally {
      show({ isRunning: false });
    }
  };

  /** Runs the selected text, or all. A script that the user has not typed, as that of a link, must not change anything without confirmation. */
  const start = (editor: Editor, isTyped: boolean): Promise<void> => {
    const { script, mark } = editor.chosen();
    const work = async (run: Run, show: (change: Outcome) => void): Promise<void> => {
      if (isTyped) go("ask", { q: script });
      const checked = await check(script);
      const changes = checked.statements.some(({ kind }) => kind === "change");
      if (changes && !isTyped) return show({ note: "This changes data. Read it, then choose Run." });
      if (checked.statements.length && !checked.problem) queries.remember(script);
      await run.all(script, checked).finally(() => changes && refreshTables());
    };
    return begin(script, work, mark);
  };

  /** Goes from the query's own order to ascending, to descending, and back. */
  const sortBy = ({ sort, statement }: StatementResult, column: Shown): Promise<void> => {
    const [query, isSame] = [sort?.query ?? statement, isSortedBy(sort, column)];
    return begin(current.current?.script ?? query, (run) =>
      isSame && sort?.isDescending
        ? run.one(query, true)
        : run.sorted({ query, column, isDescending: isSame }),
    );
  };

  const { value: editor, problem: unloaded } = useLoaded(async () => {
    const { Editor } = await import("./editor");
    return host.current && new Editor(host.current, (editor) => start(editor, true), setHasSelection);
  }, true);
  const linked = params.get("q");
  useEffect(() => {
    if (!editor || linked === null) return;
    const open = (): void => {
      editor.setText(linked);
      start(editor, false);
    };
    if (linked !== current.current?.script) open();
    // A link to the query that is shown changes no address, and still runs it again.
    const clicked = ({ target }: MouseEvent): void => {
      if ((target as Element).closest("main a")?.getAttribute("href") === queryLink(linked)) open();
    };
    addEventListener("click", clicked);
    return () => removeEventListener("click", clicked);
  }, [editor, linked]);
  useEffect(() => {
    const leave = (): void => {
      current.current?.run.discard();
      endSession();
    };
    addEventListener("pagehide", leave);
    return () => removeEventListener("pagehide", leave);
  }, []);

  return (
    <>
      <div class="work">
        <section class="card question" aria-label="Query">
          <div ref={host} class="editor" />
          <div class="bar">
            <button
              type="button"
              class="primary"
              disabled={!editor}
              onClick={() => (isRunning ? current.current?.run.stop() : editor && start(editor, true))}
            >
              {isRunning ? "Stop" : hasSelection ? "Run selection" : "Run"}
            </button>
            <span class="grow muted keys">
              <kbd>Ctrl</kbd> <kbd>Enter</kbd> runs, <kbd>Ctrl</kbd> <kbd>Space</kbd> completes
            </span>
            {editor && <Save onSave={(name) => queries.save({ name, text: editor.text() })} />}
          </div>
        </section>
        <Notice problem={problem ?? unloaded} />
        {inTransaction() && (
          <p class="notice warn">
            A transaction is open. COMMIT keeps its changes; ROLLBACK, or leaving the page, discards them.
          </p>
        )}
        {note && (
          <p class="notice warn" role="alert">
            {note}
          </p>
        )}
        {result && (
          <Result
            key={result.progress.id}
            result={result}
            params={params}
            onSort={(column) => sortBy(result, column)}
          />
        )}
        {!linked && !result && tables && <Examples tables={tables} user={user} />}
      </div>
      <Library tables={tables} queries={queries} />
    </>
  );
}

function Save({ onSave }: { onSave: (name: string) => void }): VNode {
  const [isOpen, setOpen] = useState(false);
  const [problem, act] = useAction();
  const save = (name: string): void => {
    onSave(name);
    setOpen(false);
  };
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Save
      </button>
      {isOpen && (
        <Dialog title="Save the query in this browser" onClose={() => setOpen(false)}>
          <Form class="bar" onSubmit={({ name = "" }) => act(() => save(name))}>
            <input class="grow" name="name" aria-label="Name" placeholder="Name" required />
            <button type="submit" class="primary">
              Save
            </button>
          </Form>
          <Notice problem={problem} />
        </Dialog>
      )}
    </>
  );
}
