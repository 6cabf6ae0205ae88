// Values, types and headings as a reader without SQL expects them.

import { hasColumns } from "../catalog";
import { type Cell, type Column, isNumber, queryRows } from "../rows";
import { members } from "./fields";

const SQL_TYPES: Record<string, string> = {
  Int8: "TINYINT",
  Int16: "SMALLINT",
  Int32: "INT",
  Int64: "BIGINT",
  Float16: "REAL",
  Float32: "REAL",
  Float64: "DOUBLE",
  Utf8: "TEXT",
  Binary: "BYTEA",
  Date32: "DATE",
  Date64: "DATE",
  Time32: "TIME",
  Time64: "TIME",
  Duration: "INTERVAL",
};

/** The numbering of the columns of coordinates: in short, and in full. */
const NUMBERINGS: Record<string, [string, string]> = {
  start: ["0-based", "The first base of a contig is 0, as in BED."],
  end: ["0-based", "The first base of a contig is 0, and the base at the end is not included, as in BED."],
  pos: ["1-based", "The first base of a contig is 1, as in SAM and VCF."],
};

/** Returns the type of the elements of a list. */
export function elementType(type: string): string | undefined {
  return /^(?:Large|FixedSize)?List(?:View)?\((?:\d+ x )?(?:non-null )?(.*?)(?:, field: '[^']*')?\)$/s.exec(
    type,
  )?.[1];
}

/** Returns the name that CAST has for a type of Arrow. */
export function sqlType(type: string): string {
  const [element, [, name = "", inner = ""] = []] = [
    elementType(type),
    /^(?:non-null )?(\w+)(?:\((.*)\))?/s.exec(type) ?? undefined,
  ];
  if (element) return `${sqlType(element)}[]`;
  if (name === "Dictionary") return sqlType(inner.slice(inner.indexOf(",") + 1).trim());
  if (name === "Struct")
    return `STRUCT(${[...members(inner)].map(([field, own]) => `${field} ${sqlType(own)}`).join(", ")})`;
  if (name === "Timestamp" && inner.includes(",")) return "TIMESTAMP WITH TIME ZONE";
  if (name.startsWith("Decimal")) return `DECIMAL(${inner})`;
  if (name.startsWith("UInt")) return `${sqlType(name.slice(1))} UNSIGNED`;
  return SQL_TYPES[name.replace(/^(Large|FixedSize)|View$/, "")] ?? name.toUpperCase();
}

export function numbering(column: Column, columns: Column[]): [string, string] | undefined {
  const isCoordinate =
    Object.hasOwn(NUMBERINGS, column.name) && isNumber(column) && hasColumns(columns, "chrom");
  return isCoordinate ? NUMBERINGS[column.name] : undefined;
}

/** Returns a list of plain values as `A, C`, unless that would hide where an element ends. Numbers keep their digits. */
export function plain(column: Column, cell: string): string {
  if (!/^(U?Int|Float|Decimal|(Large)?Utf8|Boolean|Dictionary)/.test(elementType(column.type) ?? ""))
    return cell;
  const tokens = cell.slice(1, -1).match(/"(?:[^"\\]|\\.)*"|[^,]+/g) ?? [];
  const elements = tokens.map((token): string =>
    token === "null" ? "." : token.startsWith('"') ? JSON.parse(token) : token,
  );
  return elements.some((element) => !element || element.includes(",")) ? cell : elements.join(", ");
}

export function isFlag({ name, type }: Column): boolean {
  return name === "flag" && type === "UInt16";
}

/** Returns the names of the bits of a read's flag, from the lowest on. */
export async function flagBits(): Promise<string[]> {
  const rows = await queryRows("SELECT flag_names(1 << value) AS name FROM range(12) ORDER BY value");
  return rows.map(({ name }) => name ?? "");
}

export function withFlagNames(cell: string, bits: string[]): string {
  return `${cell} ${bits.filter((_, bit) => (Number(cell) >> bit) & 1).join(",")}`.trim();
}

/** Returns cells as a line that a spreadsheet pastes. Text that it would compute gets an apostrophe. */
export function tabSeparated(columns: Column[], cells: Cell[]): string {
  const written = cells.map((cell, index) => {
    const column = columns[index];
    const text = cell !== null && column ? plain(column, cell) : (cell ?? "");
    const isNumeric = column && isNumber({ ...column, type: elementType(column.type) ?? column.type });
    const guarded = !isNumeric && /^[=+\-@]./s.test(text) && Number.isNaN(Number(text)) ? `'${text}` : text;
    return /[\t\n\r]|^"/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
  });
  return written.join("\t");
}
