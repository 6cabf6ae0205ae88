// A made-up trio with one gene, whose child has a de novo variant: a reference, features, calls and reads.

import type { Node } from "./node";

/** Returns a generator of whole numbers below a limit. */
export function generator(seed: number) {
  let state = seed;
  return (limit: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
}

export const SAMPLES = ["child", "father", "mother"];
export const DE_NOVO = 2210;
const LENGTH = 5000;
/** Each position with the genotypes of the samples. */
const SITES = {
  1320: "0/1 0/1 0/0",
  2175: "0/1 0/0 1/1",
  [DE_NOVO]: "0/1 0/0 0/0",
  2248: "1/2 1/1 0/2",
  3405: "0/0 0/1 0/1",
};

export function loadFamily(node: Node) {
  const random = generator(7);
  const bases = Array.from({ length: LENGTH }, () => "ACGT"[random(4)]).join("");
  const allele = (pos: number, index: number) => "ACGT"[("ACGT".indexOf(bases[pos - 1] ?? "") + index) % 4];
  const sites = Object.entries(SITES).map(([pos, calls]) => ({ pos: Number(pos), calls: calls.split(" ") }));
  const table = (lines: string[]) => `${lines.join("\n").replaceAll(" ", "\t")}\n`;
  const files = [
    node.write(
      "genes.gff3",
      "##gff-version 3\n" +
        table([
          "chr7 . gene 1001 4000 . + . ID=g;Name=DEMO7",
          "chr7 . mRNA 1001 4000 . + . ID=t;Parent=g",
          ...["1001 1400", "2101 2300", "3301 4000"].map((exon) => `chr7 . exon ${exon} . + . Parent=t`),
        ]),
    ),
    node.write(
      "trio.vcf",
      table([
        "##fileformat=VCFv4.2",
        `##contig=<ID=chr7,length=${LENGTH}>`,
        `#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT ${SAMPLES.join(" ")}`,
        ...sites.map(({ pos, calls }) => {
          const alts = (calls.join().includes("2") ? [1, 2] : [1]).map((index) => allele(pos, index));
          return `chr7 ${pos} . ${allele(pos, 0)} ${alts} 60 PASS . GT ${calls.join(" ")}`;
        }),
      ]),
    ),
    ...SAMPLES.map((sample, column) => {
      const reads = Array.from({ length: 900 }, (_, number) => {
        const [start, copy] = [random(LENGTH - 100), random(2)];
        const read: unknown[] = [...bases.slice(start, start + 100)];
        for (const { pos, calls } of sites.filter(({ pos }) => start < pos && pos <= start + 100))
          read[pos - 1 - start] = allele(pos, Number(calls[column]?.split("/")[copy]));
        return `r${number} ${16 * random(2)} chr7 ${start + 1} 60 100M * 0 0 ${read.join("")} ${"I".repeat(100)} RG:Z:g`;
      });
      return node.write(
        `lane${column + 1}.sam`,
        table([`@SQ SN:chr7 LN:${LENGTH}`, `@RG ID:g SM:${sample}`, ...reads]),
      );
    }),
  ];
  node.genomdb("load", ...files);
  node.write("genome.fa", `>chr7\n${bases}\n`);
  node.genomdb("query", "CREATE REFERENCE genome FROM 'genome.fa'");
  return node;
}
