// The nodes and the ranges of the cluster, those in trouble first.

import type { VNode } from "preact";
import { count, duration, number, size } from "../format";
import { Listing } from "../ui/listing";
import { type Cluster, diskShare, lagOf, targetReplicas } from "./state";

function lag(entries: number | undefined): string {
  return entries === undefined ? "not known" : entries ? count(entries, "entry", "entries") : "none";
}

export function Nodes({ cluster }: { cluster: Cluster }): VNode {
  return (
    <section class="card">
      <h2>Nodes</h2>
      <Listing
        label="Nodes"
        items={cluster.nodes.toSorted((a, b) => Number(a.live) - Number(b.live))}
        keyOf={({ id }) => id}
        columns={{
          Node: ({ id, address, labels }) => (
            <span class="wrap">
              <strong class="id">{id}</strong>{" "}
              <span class="muted">
                {[address, ...Object.entries(labels).map((label) => label.join("="))].join(" · ")}
              </span>
            </span>
          ),
          State: ({ live, state, silent_ms }) => (
            <span class={`badge ${!live ? "bad" : state === "active" ? "good" : "warn"}`}>
              {live ? state : `down for ${duration(silent_ms)}`}
            </span>
          ),
          Replicas: ({ replicas }) => number(replicas),
          Leaders: ({ leaders }) => number(leaders),
          Version: ({ version }) => <span class="wrap">{version ?? "not known"}</span>,
          Lag: ({ id }) => lag(lagOf(cluster, "node", id)),
          Disk: (node) =>
            node.capacity_bytes ? (
              <span class="disk">
                <progress aria-label="Used" value={diskShare(node)} /> {size(node.free_bytes)} free
              </span>
            ) : (
              "not known"
            ),
        }}
      />
    </section>
  );
}

export function Ranges({ cluster }: { cluster: Cluster }): VNode {
  const target = targetReplicas(cluster);
  const ranges = cluster.ranges.toSorted(
    (a, b) => Number(a.available) - Number(b.available) || a.healthy - b.healthy,
  );
  return (
    <section class="card">
      <h2>Ranges</h2>
      <Listing
        label="Ranges"
        items={ranges}
        keyOf={({ id }) => id}
        columns={{
          Range: ({ id, space }) => (
            <span>
              <strong class="id">{id}</strong> <span class="muted">{space}</span>
            </span>
          ),
          Replicas: ({ available, healthy }) => (
            <span class={`badge ${!available ? "bad" : healthy < target ? "warn" : "good"}`}>
              {available ? `${healthy} of ${target}` : "unavailable"}
            </span>
          ),
          Leader: ({ leader, available }) => (available ? `node ${leader}` : "none"),
          Nodes: ({ voters, learners }) => [...voters, ...learners.map((node) => `(${node})`)].join(", "),
          Lag: ({ id, available }) => lag(available ? lagOf(cluster, "range", id) : undefined),
          Size: ({ bytes }) => size(bytes),
          "Reads, writes/s": (range) =>
            `${number(range.reads_per_second)}, ${number(range.writes_per_second)}`,
        }}
      />
      {cluster.operators.map(({ range, what, reason }) => (
        <p key={range} class="muted">
          In progress for range {range}: {what} ({reason})
        </p>
      ))}
    </section>
  );
}
