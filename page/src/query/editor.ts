// The editor: CodeMirror, with completions and errors from the server.

import {
  acceptCompletion,
  autocompletion,
  type CompletionContext,
  type CompletionResult,
  moveCompletionSelection,
  selectedCompletion,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching } from "@codemirror/language";
import { type Diagnostic, linter, setDiagnostics } from "@codemirror/lint";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { visible } from "../control-characters";
import { byteLength, indexAt } from "../gql";
import { api, type Details, data } from "../server";
import { colours } from "./colours";
import type { Draft } from "./drafts";
import { check } from "./run";
import { sessionHeaders } from "./session";

interface Listeners {
  onRun: (editor: Editor) => void;
  /** `text` is given if it has changed. */
  onUpdate: (hasSelection: boolean, text?: string) => void;
}

export class Editor {
  private readonly view: EditorView;
  /** The error of the last run, which a check without a run may not find. */
  private failed?: { text: string; problem: Details };

  private readonly extensions: Extension;
  /** The states of the tabs that are not shown, with their selections and histories. */
  private readonly hidden = new Map<string, EditorState>();
  private tab = "";

  constructor(host: HTMLElement, { onRun, onUpdate }: Listeners) {
    const run = (): boolean => {
      onRun(this);
      return true;
    };
    this.extensions = [
      keymap.of([
        { key: "Mod-Enter", run },
        { key: "Ctrl-Enter", run },
        { key: "Tab", run: acceptFirst },
        ...defaultKeymap,
        ...historyKeymap,
      ]),
      history(),
      lineNumbers(),
      bracketMatching(),
      highlightSpecialChars(),
      placeholder("SELECT … FROM reads WHERE interval INTERSECTS 'chr1:1,000-2,000'"),
      // Enter begins a new line, unless the user has chosen a name with the arrow keys.
      autocompletion({ override: [complete], icons: false, selectOnOpen: false }),
      linter(() => this.errors(), { delay: 500 }),
      EditorView.domEventHandlers({ beforeinput: typeOver }),
      EditorView.updateListener.of(({ state, docChanged }) =>
        onUpdate(!state.selection.main.empty, docChanged ? state.doc.toString() : undefined),
      ),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "GQL", tabindex: "0" }),
      colours,
    ];
    // In a shadow root CodeMirror needs no style element, which the page's policy forbids.
    this.view = new EditorView({ parent: host.attachShadow({ mode: "open" }) });
  }

  /** Shows a tab as it was left, or else with its stored text. */
  show({ id, text }: Draft): void {
    if (id === this.tab) return;
    this.hidden.set(this.tab, this.view.state);
    this.tab = id;
    this.view.setState(this.hidden.get(id) ?? EditorState.create({ doc: text, extensions: this.extensions }));
    this.view.dispatch({});
  }

  text(): string {
    return this.view.state.doc.toString();
  }

  setText(text: string): void {
    this.view.dispatch({
      changes: { from: 0, to: this.view.state.doc.length, insert: text },
      selection: { anchor: 0 },
    });
  }

  /** Returns the selected text, or all; and a function that underlines its problem, unless the text has changed since. */
  chosen(): { script: string; mark: (problem: Details) => void } {
    const [text, { from, to, empty }] = [this.text(), this.view.state.selection.main];
    const before = empty ? 0 : byteLength(text.slice(0, from));
    const mark = ({ offset, end = offset ?? 0, ...rest }: Details): void => {
      const problem = offset === undefined ? rest : { ...rest, offset: before + offset, end: before + end };
      this.failed = { text, problem };
      if (text === this.text())
        this.view.dispatch(setDiagnostics(this.view.state, underlined(text, problem)));
    };
    return { script: empty ? text : text.slice(from, to), mark };
  }

  private async errors(): Promise<Diagnostic[]> {
    const text = this.text();
    const checked = await check(text).catch(() => undefined);
    return underlined(text, this.failed?.text === text ? this.failed.problem : checked?.problem);
  }
}

function acceptFirst(view: EditorView): boolean {
  if (!selectedCompletion(view.state)) moveCompletionSelection(true)(view);
  return acceptCompletion(view);
}

/** Types over a selection. Chromium would keep its colour by an inline style, which the page's policy forbids. */
function typeOver({ inputType, data }: InputEvent, view: EditorView): boolean {
  if (inputType !== "insertText" || !data || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
  return true;
}

function underlined(text: string, problem: Details | null | undefined): Diagnostic[] {
  if (problem?.offset === undefined) return [];
  const { offset, end = offset, detail, hint } = problem;
  const message = visible(hint ? `${detail}\n${hint}` : detail);
  return [{ from: indexAt(text, offset), to: indexAt(text, end), severity: "error", message }];
}

async function complete(context: CompletionContext): Promise<CompletionResult | null> {
  if (!context.explicit && !context.matchBefore(/[A-Za-z_][\w.]*|[\s(=]'\w*/)) return null;
  const query = context.state.doc.toString();
  const body = { query, offset: byteLength(query.slice(0, context.pos)) };
  const found = await data(api.POST("/v1/complete", { body, headers: sessionHeaders() })).catch(
    () => undefined,
  );
  if (!found) return null;
  const from = indexAt(query, found.offset);
  const typed = query.slice(from, context.pos);
  // A whole word needs no list.
  if (!context.explicit && found.names.some(({ name }) => name === typed)) return null;
  const options = found.names.map(({ name, about }) => ({
    label: name,
    displayLabel: visible(name),
    detail: visible(about),
  }));
  return { from, options, filter: false };
}
