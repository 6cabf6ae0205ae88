// A form that hands its fields to a function.

import type { ComponentChildren, VNode } from "preact";

interface Props {
  class: string;
  /** Gets the fields by name, without blanks around them. */
  onSubmit: (fields: Record<string, string>) => void;
  children: ComponentChildren;
}

/** Returns the values of a form's fields by their names, without surrounding spaces. */
export function valuesOf(form: HTMLFormElement | undefined): Record<string, string> {
  return Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value).trim()]));
}

export function Form({ onSubmit, ...rest }: Props): VNode {
  return (
    <form
      {...rest}
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(valuesOf(event.currentTarget));
      }}
    />
  );
}
