// The button that copies the address of the page.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Dialog } from "./dialog";

export function Share({ hash }: { hash?: string }): VNode {
  const address = (): string => new URL(hash ?? location.hash, location.href).href;
  const [copied, setCopied] = useState<string>();
  const [isShown, setShown] = useState(false);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(address());
      setCopied(address());
    } catch {
      // Browsers keep the clipboard from pages of other machines without TLS.
      setShown(true);
    }
  };
  return (
    <>
      <button type="button" aria-live="polite" onClick={copy}>
        {copied === address() ? "Copied" : "Copy link"}
      </button>
      {isShown && (
        <Dialog title="Copy this link" onClose={() => setShown(false)}>
          <input aria-label="Link" value={address()} readOnly />
        </Dialog>
      )}
    </>
  );
}
