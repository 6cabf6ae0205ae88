// The last run of each tab of the editor, and its outcome.

import { useEffect, useRef, useState } from "preact/hooks";
import { type Details, detailsOf } from "../server";
import { Run, type StatementResult } from "./run";
import { endSession, noteProblem } from "./session";

export interface Outcome {
  isRunning?: boolean;
  result?: StatementResult;
  problem?: Details;
  note?: string;
}

/** Gets the function that shows its outcome. */
export type Work = (run: Run, show: (change: Outcome) => void) => Promise<void>;

export interface Runs {
  of: (tab: string) => { script: string; run: Run; outcome: Outcome } | undefined;
  /** Begins a run in place of the last one of a tab. */
  begin: (tab: string, script: string, work: Work, onProblem?: (problem: Details) => void) => Promise<void>;
  discard: (tab: string) => void;
}

export function useRuns(): Runs {
  const all = useRef(new Map<string, NonNullable<ReturnType<Runs["of"]>>>()).current;
  const [, render] = useState({});
  useEffect(() => {
    const leave = (): void => {
      for (const { run } of all.values()) run.discard();
      endSession();
    };
    addEventListener("pagehide", leave);
    return () => removeEventListener("pagehide", leave);
  }, []);
  const discard = (tab: string): void => {
    all.get(tab)?.run.discard();
    all.delete(tab);
  };
  const begin: Runs["begin"] = async (tab, script, work, onProblem) => {
    const show = (change: Outcome): void => {
      Object.assign(own.outcome, change);
      render({});
    };
    const own = { script, run: new Run((result) => show({ result })), outcome: {} };
    discard(tab);
    all.set(tab, own);
    show({ isRunning: true });
    try {
      await work(own.run, show);
    } catch (error) {
      const problem = detailsOf(error);
      noteProblem(problem);
      show({ result: undefined, ...(problem.code === "cancelled" ? { note: "Stopped." } : { problem }) });
      onProblem?.(problem);
    } finally {
      show({ isRunning: false });
    }
  };
  return { of: (tab) => all.get(tab), begin, discard };
}
