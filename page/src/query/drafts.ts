// The texts of the editor's tabs, which the browser keeps for each user.

import { useRef, useState } from "preact/hooks";
import type { User } from "../server";

export interface Draft {
  id: string;
  text: string;
  /** The part of the text that was last run, or that a link brought. */
  ran?: string;
}

export interface Drafts {
  all: Draft[];
  /** Returns the draft of the tab that is shown, also before the next rendering. */
  active: () => Draft;
  change: (changes: Partial<Draft>) => void;
  choose: (id: string) => void;
  add: () => void;
  close: (id: string) => void;
}

const newId = (): string => `${crypto.getRandomValues(new Uint32Array(2))}`;

/** Whether the draft has text that the history of queries lacks. */
export function hasUnrunText({ text, ran = "" }: Draft): boolean {
  return !["", ran.trim()].includes(text.trim());
}

class Store {
  all: Draft[];
  shown: Draft;
  /** The name under which each draft is stored, and its text there, if this window has written or read that. */
  private readonly stored = new Map<string, { id: string; text: string }>();

  constructor(private readonly key: string) {
    const read = this.read();
    for (const { id, text } of read) this.stored.set(id, { id, text });
    this.shown = read.find(({ id }) => id === sessionStorage.getItem(key)) ??
      read.at(-1) ?? { id: newId(), text: "" };
    this.all = read.length ? read : [this.shown];
  }

  private read(): Draft[] {
    return JSON.parse(localStorage.getItem(this.key) ?? "[]");
  }

  /** Stores a draft, or removes an empty one. What another window has written meanwhile stays as a draft of its own. */
  write(draft: Draft): void {
    const [all, known] = [this.read(), this.stored.get(draft.id)];
    const own = all.find(({ id, text }) => id === known?.id && text === known.text);
    const written = { ...draft, id: own?.id ?? (known ? newId() : draft.id) };
    const next = (own ? all.map((one) => (one === own ? written : one)) : [...all, written]).filter(
      ({ text }) => text,
    );
    try {
      localStorage.setItem(this.key, JSON.stringify(next));
      this.stored.set(draft.id, written);
      removeEventListener("beforeunload", ask);
    } catch {
      addEventListener("beforeunload", ask);
    }
    this.show(this.shown);
  }

  show(draft: Draft): void {
    this.shown = draft;
    sessionStorage.setItem(this.key, this.stored.get(draft.id)?.id ?? draft.id);
  }
}

/** The storage is full, so leaving would lose text. */
function ask(event: Event): void {
  event.preventDefault();
}

export function useDrafts(user: User): Drafts {
  const kept = useRef<Store>(null);
  kept.current ??= new Store(`genomdb.drafts.${user.name}`);
  const store = kept.current;
  const [, render] = useState({});
  const add = (): void => {
    store.show({ id: newId(), text: "" });
    store.all = [...store.all, store.shown];
    render({});
  };
  return {
    all: store.all,
    active: () => store.shown,
    add,
    change(changes) {
      store.write(Object.assign(store.shown, changes));
      render({});
    },
    choose(id) {
      store.show(store.all.find((draft) => draft.id === id) ?? store.shown);
      render({});
    },
    close(id) {
      const index = store.all.findIndex((draft) => draft.id === id);
      store.write({ id, text: "" });
      store.all = store.all.toSpliced(index, 1);
      const next = store.shown.id === id ? store.all[Math.max(index - 1, 0)] : store.shown;
      if (next) store.show(next);
      else add();
      render({});
    },
  };
}
