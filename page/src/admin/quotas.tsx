// The quotas of users and tenants, the fullest first.

import type { VNode } from "preact";
import { number, size } from "../format";
import type { Loaded } from "../hooks";
import type { Row } from "../rows";
import { Listing } from "../ui/listing";
import { Notice } from "../ui/notice";

const share = ({ used, limit }: Row): number => (Number(limit) ? Number(used) / Number(limit) : 1);

export function Quotas({ quotas }: { quotas: Loaded<Row[]> }): VNode | null {
  if (!quotas.value?.length) return null;
  return (
    <section class="card">
      <h2>Quotas</h2>
      <Notice problem={quotas.problem} />
      <Listing
        label="Quotas"
        items={quotas.value.toSorted((a, b) => share(b) - share(a))}
        keyOf={({ holder, quota }) => `${holder} ${quota}`}
        columns={{
          Holder: ({ holder }) => holder,
          Quota: ({ quota }) => quota?.replace("_", " "),
          Use: (row) => {
            const text = row.quota?.startsWith("bytes") ? size : number;
            return (
              <span class="disk">
                <progress aria-label="Used" value={share(row)} /> {text(Number(row.used))} of{" "}
                {text(Number(row.limit))}
                {row.period && ` per ${row.period}`}
              </span>
            );
          },
        }}
      />
    </section>
  );
}
