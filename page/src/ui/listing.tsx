// A table of a few things, as nodes or tokens.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { number } from "../format";

const ROWS_AT_FIRST = 12;

interface Props<T> {
  label: string;
  items: T[] | undefined;
  /** Tells the items apart, so that a button stays with its item when the list changes. */
  keyOf: (item: T) => string | number;
  /** The cells by the headings of their columns. */
  columns: Record<string, (item: T) => ComponentChildren>;
  empty?: string;
}

export function Listing<T>({ label, items, keyOf, columns, empty }: Props<T>): VNode | null {
  const [shown, setShown] = useState(ROWS_AT_FIRST);
  if (!items) return null;
  if (!items.length) return <p class="muted">{empty}</p>;
  return (
    <>
      <table class="listing" aria-label={label}>
        <thead>
          <tr>
            {Object.keys(columns).map((heading) => (
              <th key={heading} scope="col">
                {heading}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {items.slice(0, shown).map((item) => (
            <tr key={keyOf(item)}>
              {Object.entries(columns).map(([heading, cell]) => (
                <td key={heading} data-heading={heading}>
                  {cell(item)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {items.length > shown && (
        <button type="button" class="quiet" onClick={() => setShown(shown * 8)}>
          Show more of {number(items.length)}
        </button>
      )}
    </>
  );
}
