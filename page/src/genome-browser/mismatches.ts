// The bases of the reference under reads, from their MD tags, so that mismatches are drawn without a stored reference.

import type { Alignment } from "./igv";

/** Returns the reference from `start` to `end`, with N where no read aligns; undefined unless all reads have a valid MD. */
export function referenceOf(reads: Alignment[], start: number, end: number): string | undefined {
  const bases = new Uint8Array(end - start).fill("N".charCodeAt(0));
  const isKnown = reads.every((read) => read.seq === "*" || !read.seq || add(read, bases, start));
  return isKnown ? new TextDecoder().decode(bases) : undefined;
}

function add(read: Alignment, bases: Uint8Array, start: number): boolean {
  const tag = read.getTag("MD");
  if (typeof tag !== "string") return false;
  // The positions that MD counts: those of aligned and of deleted bases.
  const positions: number[] = [];
  let [position, offset] = [read.start - start, 0];
  for (const [, digits, operation = ""] of read.cigar.matchAll(/(\d+)(\D)/g)) {
    const length = Number(digits);
    for (let index = 0; index < length && "M=XD".includes(operation); index += 1) {
      positions.push(position + index);
      if (operation !== "D" && read.seq[offset + index] !== "=")
        bases[position + index] = read.seq.charCodeAt(offset + index);
    }
    if ("M=XDN".includes(operation)) position += length;
    if ("M=XIS".includes(operation)) offset += length;
  }
  let counted = 0;
  for (const [, matches, base] of tag.matchAll(/(\d+)|([A-Za-z])/g)) {
    if (base) bases[positions[counted] ?? -1] = base.charCodeAt(0);
    counted += base ? 1 : Number(matches);
  }
  return counted === positions.length;
}
