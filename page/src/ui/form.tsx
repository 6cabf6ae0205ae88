// A form that hands its fields to a function.

import type { ComponentChildren, VNode } from "preact";

interface Props {
  class: string;
  /** Gets the fields by name, without blanks around them. */
  onSubmit: (fields: Record<string, string>) => void;
  children: ComponentChildren;
}

export function Form({ onSubmit, ...rest }: Props): VNode {
  return (
    <form
      {...rest}
      onSubmit={(event) => {
        event.preventDefault();
        const fields = [...new FormData(event.currentTarget)];
        onSubmit(Object.fromEntries(fields.map(([name, value]) => [name, String(value).trim()])));
      }}
    />
  );
}
