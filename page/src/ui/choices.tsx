// The outcome of a search that has failed, or that has several matches.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { visible } from "../control-characters";
import { Several } from "../genome-browser/names";
import { useAction } from "../hooks";
import { Notice } from "./notice";

/** Returns the notice of the last search, and the function that begins one. `take` gets the match. */
export function useSearch<T>(take: (match: T) => unknown): [VNode, (search: () => T | Promise<T>) => void] {
  const [problem, act] = useAction();
  const [several, setSeveral] = useState<Several<T>>();
  const begin = (search: () => T | Promise<T>): void =>
    void act(async () => {
      setSeveral(undefined);
      try {
        await take(await search());
      } catch (error) {
        if (!(error instanceof Several)) throw error;
        setSeveral(error);
      }
    });
  const notice = several ? (
    <div class="notice warn choices" role="alert">
      {visible(several.message)}
      {several.choices.map(([label, match]) => (
        <button key={label} type="button" class="choice" onClick={() => begin(() => match)}>
          {visible(label)}
        </button>
      ))}
    </div>
  ) : (
    <Notice problem={problem} />
  );
  return [notice, begin];
}
