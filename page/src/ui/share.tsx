// The button that copies the address of the page.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Dialog } from "./dialog";

export function Share(): VNode {
  const [copied, setCopied] = useState<string>();
  const [isShown, setShown] = useState(false);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(location.href);
      setCopied(location.href);
    } catch {
      // Browsers keep the clipboard from pages of other machines without TLS.
      setShown(true);
    }
  };
  return (
    <>
      <button type="button" aria-live="polite" onClick={copy}>
        {copied === location.href ? "Copied" : "Copy link"}
      </button>
      {isShown && (
        <Dialog title="Copy this link" onClose={() => setShown(false)}>
          <input aria-label="Link" value={location.href} readOnly />
        </Dialog>
      )}
    </>
  );
}
