// State that comes from the server, or from the browser's storage.

import { useLayoutEffect, useState } from "preact/hooks";
import { type Details, detailsOf } from "./server";

export interface Loaded<T> {
  /** The last value that came, also if a later try failed. */
  value?: T;
  problem?: Details;
  refresh: () => void;
}

/** Loads a value whenever `key` changes, and again after `everyMs`. Nothing is loaded while `key` is false. */
export function useLoaded<T>(
  load: (signal: AbortSignal) => Promise<T>,
  key: unknown,
  everyMs?: number,
): Loaded<T> {
  const [state, setState] = useState<{ value?: T; problem?: Details }>({});
  const [round, setRound] = useState(0);
  const refresh = (): void => setRound((round) => round + 1);
  // A plain effect would begin only after the next frame.
  useLayoutEffect(() => {
    if (key === false) return;
    const work = new AbortController();
    let timer: number | undefined;
    const ended = (outcome: typeof state): void => {
      if (work.signal.aborted) return;
      setState(({ value }) => ({ value, ...outcome }));
      // A hidden tab gets no frames, and so sends no requests.
      if (everyMs) timer = window.setTimeout(() => requestAnimationFrame(refresh), everyMs);
    };
    load(work.signal).then(
      (value) => ended({ value }),
      (error) => ended({ problem: detailsOf(error) }),
    );
    return () => {
      work.abort();
      clearTimeout(timer);
    };
  }, [key, round]);
  return { ...state, refresh };
}

/** Returns the problem of the last action, and the function that carries one out. */
export function useAction(): [Details | undefined, (action: () => unknown) => Promise<void>] {
  const [problem, setProblem] = useState<Details>();
  const act = async (action: () => unknown): Promise<void> => {
    setProblem(undefined);
    try {
      await action();
    } catch (error) {
      setProblem(detailsOf(error));
    }
  };
  return [problem, act];
}

/** Returns a value that the browser keeps for all tabs, and a function that changes it or throws for lack of room. */
export function useStored<T>(name: string, initial: T): [T, (change: (value: T) => T) => void] {
  const key = `genomdb.${name}`;
  const read = (): T => JSON.parse(localStorage.getItem(key) ?? "null") ?? initial;
  const [value, setValue] = useState(read);
  const update = (change: (value: T) => T): void => {
    // Another tab may have written since.
    const changed = change(read());
    localStorage.setItem(key, JSON.stringify(changed));
    setValue(changed);
  };
  return [value, update];
}
