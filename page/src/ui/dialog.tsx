// Dialogs. The browser keeps the focus within one, closes it at Escape, and gives the focus back.

import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Cell } from "../rows";

interface Props {
  title: string;
  onClose: () => void;
}

export function Dialog({ title, onClose, children }: Props & { children: ComponentChildren }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLInputElement>("form input")?.select();
    return () => dialog?.close();
  }, []);
  // The event comes with the next frame. If this dialog was removed, it would close one that has opened since.
  const onClosed = (): void => {
    if (element.current) onClose();
  };
  return (
    <dialog ref={element} class="card" aria-label={title} onClose={onClosed}>
      <div class="bar">
        <h2 class="grow">{title}</h2>
        <button type="button" class="quiet" onClick={onClose}>
          Close
        </button>
      </div>
      {children}
    </dialog>
  );
}

export interface Field {
  name: string;
  value: Cell | undefined;
  /** What is shown in place of the value. */
  content?: ComponentChildren;
}

export function Fields({ fields }: { fields: Field[] }): VNode {
  return (
    <dl class="fields">
      {fields.map(({ name, value, content }, index) => (
        <div key={index}>
          <dt>{name}</dt>
          <dd class={value == null ? "null" : ""}>{content ?? value ?? "NULL"}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Shows all values of a row or a record, at full length. */
export function FieldsDialog({
  fields,
  children,
  ...props
}: Props & { fields: Field[]; children?: ComponentChildren }): VNode {
  return (
    <Dialog {...props}>
      <Fields fields={fields} />
      {children}
    </Dialog>
  );
}
