// The Query view: an editor, and the result below it.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAction, useLoaded } from "../hooks";
import { amend, go, queryLink, type ViewProps } from "../route";
import { Dialog } from "../ui/dialog";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";
import { hasUnrunText, useDrafts } from "./drafts";
import type { Editor } from "./editor";
import { Examples } from "./examples";
import type { Shown } from "./fields";
import { Library, useStoredQueries } from "./library";
import { Result } from "./result";
import { check, isSortedBy, type StatementResult } from "./run";
import { useRuns, type Work } from "./runs";
import { inTransaction } from "./session";
import { Tabs } from "./tabs";

export function QueryView({ user, tables, refreshTables, params }: ViewProps): VNode {
  const host = useRef<HTMLDivElement>(null);
  const [hasSelection, setHasSelection] = useState(false);
  const [queries, drafts, runs] = [useStoredQueries(user), useDrafts(user), useRuns()];
  const current = (): ReturnType<typeof runs.of> => runs.of(drafts.active().id);
  const { isRunning, result, problem, note } = current()?.outcome ?? {};

  /** Runs the selected text, or all. A script that the user has not typed, as that of a link, must not change anything without confirmation. */
  const start = (editor: Editor, linked?: string): Promise<void> => {
    const [chosen, isTyped] = [editor.chosen(), linked === undefined];
    const script = linked ?? chosen.script;
    drafts.change({ ran: script });
    const work: Work = async (run, show) => {
      if (isTyped) go("ask", { q: script });
      const checked = await check(script);
      const changes = checked.statements.some(({ kind }) => kind === "change");
      if (changes && !isTyped) return show({ note: "This changes data. Read it, then choose Run." });
      if (checked.statements.length && !checked.problem) queries.remember(script);
      await run.all(script, checked).finally(() => changes && refreshTables());
    };
    return runs.begin(drafts.active().id, script, work, script === chosen.script ? chosen.mark : undefined);
  };

  /** Goes from the query's own order to ascending, to descending, and back. */
  const sortBy = ({ sort, statement }: StatementResult, column: Shown): Promise<void> => {
    const [query, isSame] = [sort?.query ?? statement, isSortedBy(sort, column)];
    return runs.begin(drafts.active().id, current()?.script ?? query, (run) =>
      isSame && sort?.isDescending
        ? run.one(query, true)
        : run.sorted({ query, column, isDescending: isSame }),
    );
  };

  const { value: editor, problem: unloaded } = useLoaded(async () => {
    const { Editor } = await import("./editor");
    const onUpdate = (hasSelection: boolean, text?: string): void => {
      setHasSelection(hasSelection);
      if (text !== undefined) drafts.change({ text });
    };
    const editor = host.current && new Editor(host.current, { onRun: (editor) => start(editor), onUpdate });
    editor?.show(drafts.active());
    return editor;
  }, true);
  const linked = params.get("q");
  useEffect(() => {
    if (!editor || linked === null) return;
    const open = (): void => {
      // A link never replaces text that was not run. After a reload, the tab has the query already.
      const { ran, text } = drafts.active();
      if (ran !== linked || (current() && !text.includes(linked))) {
        if (hasUnrunText(drafts.active())) drafts.add();
        editor.show(drafts.active());
        editor.setText(linked);
      }
      start(editor, linked);
    };
    if (linked !== current()?.script) open();
    // A link to the query that is shown changes no address, and still runs it again.
    const clicked = ({ target }: MouseEvent): void => {
      if ((target as Element).closest("main a")?.getAttribute("href") === queryLink(linked)) open();
    };
    addEventListener("click", clicked);
    return () => removeEventListener("click", clicked);
  }, [editor, linked]);
  const switchTab = (change: () => void): void => {
    change();
    editor?.show(drafts.active());
    amend("ask", { q: current()?.script });
  };

  return (
    <>
      <div class="work">
        <section class="card question" aria-label="Query">
          <Tabs drafts={drafts} onSwitch={switchTab} onClose={runs.discard} />
          <div ref={host} class="editor" />
          <div class="bar">
            <button
              type="button"
              class="primary"
              disabled={!editor}
              onClick={() => (isRunning ? current()?.run.stop() : editor && start(editor))}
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
