// An error with its hint.

import type { VNode } from "preact";
import type { Details } from "../server";

export function Notice({ problem }: { problem: Details | undefined }): VNode | null {
  if (!problem) return null;
  return (
    <div class="notice bad" role="alert">
      <p>{problem.detail}</p>
      {problem.hint && <p class="hint">{problem.hint}</p>}
    </div>
  );
}
