// The tabs of the editor.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { visible } from "../control-characters";
import { Dialog } from "../ui/dialog";
import { type Draft, type Drafts, hasUnrunText } from "./drafts";

const TITLE_LENGTH = 24;

interface Props {
  drafts: Drafts;
  /** Makes a change to the drafts that may show another one. */
  onSwitch: (change: () => void) => void;
  onClose: (id: string) => void;
}

function titleOf({ text }: Draft): string {
  const words = text.trim().replace(/\s+/g, " ");
  return visible(words.length > TITLE_LENGTH ? `${words.slice(0, TITLE_LENGTH)}…` : words) || "Empty";
}

export function Tabs({ drafts, onSwitch, onClose }: Props): VNode {
  const [closing, setClosing] = useState<Draft>();
  const close = ({ id }: Draft): void => {
    setClosing(undefined);
    onClose(id);
    onSwitch(() => drafts.close(id));
  };
  return (
    <fieldset class="tabs" aria-label="Tabs of the editor">
      {drafts.all.map((draft, index) => (
        <span key={draft.id} class="tab">
          <button
            type="button"
            class="tab-button"
            aria-pressed={draft === drafts.active()}
            onClick={() => onSwitch(() => drafts.choose(draft.id))}
          >
            {titleOf(draft)}
          </button>
          <button
            type="button"
            class="tab-button"
            aria-label={`Close tab ${index + 1}`}
            onClick={() => (hasUnrunText(draft) ? setClosing(draft) : close(draft))}
          >
            ×
          </button>
        </span>
      ))}
      <button
        type="button"
        class="tab-button"
        aria-label="New tab"
        title="New tab"
        onClick={() => onSwitch(drafts.add)}
      >
        +
      </button>
      {closing && (
        <Dialog title="This tab has text that was not run" onClose={() => setClosing(undefined)}>
          <div class="bar">
            <button type="button" class="primary" onClick={() => close(closing)}>
              Discard it
            </button>
          </div>
        </Dialog>
      )}
    </fieldset>
  );
}
