// Characters that a browser would hide, or that would turn the text around them, are shown as signs.

import { options } from "preact";

const HIDDEN = /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu;
const CONTROL_PICTURES = 0x2400;

/** Returns a text with `␛` for an escape, and with `\u202e` and the like for characters without such a sign. */
export function visible(text: string): string {
  return text.replace(HIDDEN, (character) => {
    const code = character.charCodeAt(0);
    return code < 0x20
      ? String.fromCharCode(CONTROL_PICTURES + code)
      : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

/** Passes the text of every element through {@link visible}, so that no view can forget to. */
export function showControlCharacters(): void {
  const shown = (child: unknown): unknown =>
    typeof child === "string" ? visible(child) : Array.isArray(child) ? child.map(shown) : child;
  const next = options.vnode;
  options.vnode = (vnode) => {
    if (vnode.type && vnode.props.children)
      Object.assign(vnode.props, { children: shown(vnode.props.children) });
    next?.(vnode);
  };
}
