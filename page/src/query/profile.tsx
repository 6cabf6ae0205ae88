// Statistics of one column, and a filter on it.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, number } from "../format";
import { literal, subquery, withoutLimit } from "../gql";
import { useAction, useLoaded } from "../hooks";
import { queryLink } from "../route";
import { isNumber, queryRows, type Row } from "../rows";
import { Dialog, type Field, Fields } from "../ui/dialog";
import { Form } from "../ui/form";
import { Listing } from "../ui/listing";
import { Notice } from "../ui/notice";
import { elementType } from "./cells";
import { heading, type Shown } from "./fields";
import { sessionHeaders } from "./session";

const COMMON_VALUES = 5;
const WITHOUT_VALUE: Record<string, string> = {
  "is true": "IS TRUE",
  "is false": "IS FALSE",
  "is missing": "IS NULL",
  "is present": "IS NOT NULL",
};

/** Returns whether a column has lists, and whether its values or their elements are numbers. */
function kindOf({ name, type }: Shown): { isList: boolean; isNumeric: boolean } {
  const element = elementType(type);
  return { isList: !!element, isNumeric: isNumber({ name, type: element ?? type }) };
}

/** Returns a condition on a column. A list passes if one of its elements does, and `<>` if none is equal. */
function condition(column: Shown, test: string, typed: string): string {
  const [{ isList, isNumeric }, own] = [kindOf(column), column.expression];
  if (test in WITHOUT_VALUE) return `${own} ${WITHOUT_VALUE[test]}`;
  const text = isNumeric && /^-?[1-9]\d{0,2}(,\d{3})+$/.test(typed) ? typed.replaceAll(",", "") : typed;
  if (isNumeric && !/^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text))
    throw new Error(`“${text}” is no number`);
  const value = isNumeric ? text : literal(text);
  if (test === "contains")
    return `contains(${isList ? `array_to_string(${own}, ',')` : `${own}::text`}, ${value})`;
  if (!isList) return `${own} ${test} ${value}`;
  const any = `cardinality([x FOR x IN ${own} IF x ${test === "<>" ? "=" : test} ${value}])`;
  return `${any} ${test === "<>" ? "=" : ">"} 0`;
}

async function profile(query: string, column: Shown, signal: AbortSignal): Promise<[Row, Row[]]> {
  const [{ isList, isNumeric }, own] = [kindOf(column), column.expression];
  const run = (text: string): Promise<Row[]> => queryRows(text, signal, sessionHeaders());
  const values = `(SELECT ${isList ? `unnest(${own})` : own} AS x FROM ${subquery(query)})`;
  const range = isNumeric
    ? ", min(x) AS minimum, round(median(x::double), 6) AS median, max(x) AS maximum"
    : "";
  const [rows] = await run(`SELECT count(*) AS all_rows, count(${own}) AS filled FROM ${subquery(query)}`);
  const [statistics] = await run(`SELECT count(DISTINCT x) AS different${range} FROM ${values}`);
  const common = await run(
    `SELECT x, count(*) AS n FROM ${values} WHERE x IS NOT NULL GROUP BY x ORDER BY n DESC, x LIMIT ${COMMON_VALUES}`,
  );
  return [{ ...rows, ...statistics }, common];
}

interface Props {
  query: string;
  column: Shown;
  onClose: () => void;
}

export function Profile({ query, column, onClose }: Props): VNode {
  const { isList, isNumeric } = kindOf(column);
  const comparisons = isNumeric ? [">=", ">", "<=", "<", "=", "<>"] : ["=", "<>", "contains"];
  const tests = [
    ...(column.type === "Boolean" ? ["is true", "is false"] : comparisons),
    "is missing",
    "is present",
  ];
  const [test, setTest] = useState(tests[0] ?? "");
  const [problem, act] = useAction();
  const { all, clause } = withoutLimit(query);
  const loaded = useLoaded((signal) => profile(all, column, signal), true);
  const [statistics, common] = loaded.value ?? [];
  const filter = (value: string): void => {
    location.hash = queryLink(`SELECT * FROM (\n${all}\n) WHERE ${condition(column, test, value)}${clause}`);
    onClose();
  };
  return (
    <Dialog title={heading(column.name)} onClose={onClose}>
      <Form class="bar" onSubmit={({ value = "" }) => act(() => filter(value))}>
        <select aria-label="Condition" value={test} onChange={(event) => setTest(event.currentTarget.value)}>
          {tests.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
        <input
          class="grow"
          name="value"
          aria-label="Value"
          disabled={test in WITHOUT_VALUE}
          autocomplete="off"
        />
        <button type="submit" class="primary">
          Filter
        </button>
      </Form>
      <Notice problem={problem ?? loaded.problem} />
      {/\bLIMIT\s+\d/i.test(all) && (
        <p class="notice warn">The filter and these counts see only the rows that the query's LIMIT keeps.</p>
      )}
      {statistics ? (
        <Fields fields={listed(statistics, clause ? "without the LIMIT" : "of this result")} />
      ) : (
        !loaded.problem && <p class="muted">Counting…</p>
      )}
      <Listing
        label="Most common values"
        items={common}
        keyOf={({ x }) => x ?? ""}
        columns={{
          [isList ? "Most common elements" : "Most common values"]: ({ x }: Row) => (
            <span class="wrap">{x}</span>
          ),
          Count: ({ n }: Row) => number(Number(n)),
        }}
      />
    </Dialog>
  );
}

function listed({ all_rows, filled, different, ...range }: Row, scope: string): Field[] {
  return [
    {
      name: "with a value",
      value: `${number(Number(filled))} of the ${count(Number(all_rows), "row")} ${scope}`,
    },
    { name: "distinct values", value: number(Number(different)) },
    ...Object.entries(range).flatMap(([name, value]) => (value === null ? [] : [{ name, value }])),
  ];
}
