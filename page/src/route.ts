// The address of the page, as `#ask?q=…`. It holds all that is needed to show the same again.

import { useEffect, useState } from "preact/hooks";
import type { Table } from "./catalog";
import type { User } from "./server";

export const VIEWS = { ask: "Query", look: "Genome browser", load: "Load", operate: "Admin" };
export type View = keyof typeof VIEWS;

export interface ViewProps {
  user: User;
  /** Undefined until the server has listed them. */
  tables: Table[] | undefined;
  refreshTables: () => void;
  params: URLSearchParams;
  /** A view that was left stays in the page, hidden, so that its work goes on. */
  isActive: boolean;
}

type Changes = Record<string, string | string[] | undefined>;

/** The parameters with which each view was last shown. */
export const visited = new Map<View, URLSearchParams>();

function read(): View {
  const [, name = "", query] = /^#(\w*)\??(.*)$/s.exec(location.hash) ?? [];
  const view = Object.hasOwn(VIEWS, name) ? (name as View) : "ask";
  visited.set(view, new URLSearchParams(query));
  return view;
}

export function useView(): View {
  const [{ view }, setRoute] = useState(() => ({ view: read() }));
  useEffect(() => {
    const changed = (): void => setRoute({ view: read() });
    changed();
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  return view;
}

/** Returns the address of a view as it was left, with some parameters changed. */
export function link(view: View, changes: Changes = {}): string {
  const params = new URLSearchParams(visited.get(view));
  for (const [name, values] of Object.entries(changes)) {
    params.delete(name);
    for (const value of [values ?? []].flat()) params.append(name, value);
  }
  return params.size ? `#${view}?${params}` : `#${view}`;
}

/** Returns the address that shows the result of a query as a table. */
export function queryLink(q: string): string {
  return `#ask?${new URLSearchParams({ q })}`;
}

export function go(view: View, changes: Changes): void {
  location.hash = link(view, changes);
}

/** Changes parameters of the view that is shown, without a new step for the browser's Back. */
export function amend(view: View, changes: Changes): void {
  if (read() === view) location.replace(link(view, changes));
}
