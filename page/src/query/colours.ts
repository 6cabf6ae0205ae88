// The theme of the editor: its frame, and words by their kind.

import { HighlightStyle, StreamLanguage, type StringStream, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { keywords } from "../gql";

/** The text or comment that is open at the end of a line. */
interface State {
  open?: { end: string; kind: string | null };
}

const ENCLOSED = [
  { begin: "'", end: "'", kind: "string" },
  { begin: "$$", end: "$$", kind: "string" },
  { begin: '"', end: '"', kind: null },
  { begin: "/*", end: "*/", kind: "comment" },
];

function token(stream: StringStream, state: State): string | null {
  state.open ??= ENCLOSED.find(({ begin }) => stream.match(begin));
  if (state.open) {
    const { end, kind } = state.open;
    if (stream.skipTo(end) && stream.match(end)) state.open = undefined;
    else stream.skipToEnd();
    return kind;
  }
  if (stream.match(/^--.*/)) return "comment";
  if (stream.match(/^\d[\w.]*/)) return "number";
  if (stream.match(/^\.?\w+/)) return keywords.has(stream.current().toUpperCase()) ? "keyword" : null;
  stream.next();
  return null;
}

export const colours: Extension = [
  StreamLanguage.define<State>({
    startState: () => ({}),
    token,
    languageData: { commentTokens: { line: "--" } },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.keyword, color: "var(--keyword)" },
      { tag: tags.string, color: "var(--good)" },
      { tag: tags.number, color: "var(--warn)" },
      { tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
    ]),
  ),
  EditorView.theme({
    "&": { maxHeight: "40vh" },
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.6" },
    ".cm-content": { minHeight: "6rem", padding: "12px 0", caretColor: "var(--text)" },
    ".cm-gutters": { background: "none", border: "none", color: "var(--muted)", padding: "0 6px" },
    ".cm-placeholder": { color: "var(--muted)" },
    ".cm-lintRange-error": { background: "var(--bad-soft)", textDecoration: "underline wavy var(--bad)" },
    ".cm-tooltip": { background: "var(--surface)", border: "1px solid var(--edge)", borderRadius: "6px" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "3px 8px", fontFamily: "var(--mono)" },
    ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--accent-soft)", color: "inherit" },
    ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal", marginLeft: "1.5em" },
  }),
];
