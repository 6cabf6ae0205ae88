// The columns of the table: those of a result, with each field of INFO and each tag as one of its own.

import { identifier, literal } from "../gql";
import type { Cell, Column } from "../rows";

export interface Shown extends Column {
  /** The number of the result's column, and the field of it. */
  index: number;
  field?: string;
  /** The text for it in a query; undefined if another column has its name. */
  expression?: string;
}

const WITH_FIELDS = ["info", "tags", "format"];

/** Divides `"a": x, "b": y` of a JSON object or of a struct's type. The values stay text, so that no number is rounded. */
export function members(text: string): Map<string, string> {
  const found = new Map<string, string>();
  let [depth, begin] = [0, 0];
  for (const { 0: token, index } of `${text},`.matchAll(/"(?:[^"\\]|\\.)*"|[()[\]{},]/g)) {
    depth += Number("([{".includes(token)) - Number(")]}".includes(token));
    if (token !== "," || depth) continue;
    const [, name, value] = /^\s*("(?:[^"\\]|\\.)*"):\s*(.*)$/s.exec(text.slice(begin, index)) ?? [];
    if (name && value) found.set(JSON.parse(name), value);
    begin = index + 1;
  }
  return found;
}

export function shownColumns(columns: Column[]): Shown[] {
  return columns.flatMap(({ name, type }, index): Shown[] => {
    const expression =
      columns.filter((other) => other.name === name).length > 1 ? undefined : identifier(name);
    const fields = WITH_FIELDS.includes(name) && /^Struct\((.+)\)$/s.exec(type)?.[1];
    if (!fields || !expression) return [{ name, type, index, expression }];
    return [...members(fields)].map(([field, type]) => ({
      name: `${name}.${field}`,
      type: type.replace(/^non-null /, ""),
      index,
      field,
      expression: `${expression}[${literal(field)}]`,
    }));
  });
}

export function shownCells(columns: Shown[], cells: Cell[]): Cell[] {
  const structs: Map<string, string>[] = [];
  return columns.map(({ index, field }) => {
    const cell = cells[index] ?? null;
    if (field === undefined || cell === null) return cell;
    structs[index] ??= members(cell.slice(1, -1));
    const value = structs[index].get(field) ?? "null";
    return /^(null$|")/.test(value) ? JSON.parse(value) : value;
  });
}

/** Returns the name of a column without the types of its constants: `round(x,1)` for `round(x,Int64(1))`. */
export function heading(name: string): string {
  return name.replace(
    /\b(?:U?Int64|Float64|Boolean)\(([^()]*)\)|\bUtf8\("(.*?)"\)/g,
    (_, value, text) => value ?? `'${text}'`,
  );
}
