// The findings that need an operator's attention, the gravest first.

import { count, duration, size } from "../format";
import type { Progress } from "../query/run";
import { type Cluster, diskShare, lagOf, type Token, targetReplicas } from "./state";

/** By default, a node with a fuller disk gets no replicas, and a replica that is further behind does not count. */
const DISK_SHARE_MAX = 0.8;
const LAG_MAX = 1000;
const DISK_SHARE_FULL = 0.95;
const LONG_QUERY_MS = 10 * 60_000;
const EXPIRES_SOON_MS = 7 * 24 * 3_600_000;

export interface Finding {
  level: "bad" | "warn";
  text: string;
}

export function findings(
  cluster: Cluster | undefined,
  queries: Progress[],
  tokens: Token[],
  now: number,
): Finding[] {
  const found = cluster ? ofCluster(cluster) : [];
  const warn = (text: string): number => found.push({ level: "warn", text });
  const queued = queries.filter(({ state }) => state === "queued").length;
  if (queued) warn(`${count(queued, "query waits", "queries wait")} in the queue.`);
  for (const { user, elapsed_ms } of queries) {
    if (elapsed_ms > LONG_QUERY_MS) warn(`A statement of ${user} has run for ${duration(elapsed_ms)}.`);
  }
  for (const { name, expired, expires_ms } of tokens) {
    if (!expired && expires_ms && expires_ms - now < EXPIRES_SOON_MS)
      warn(`The token ${name} expires in ${duration(expires_ms - now)}.`);
  }
  return [...found.filter(({ level }) => level === "bad"), ...found.filter(({ level }) => level === "warn")];
}

function ofCluster(cluster: Cluster): Finding[] {
  const found: Finding[] = [];
  const add = (level: Finding["level"], text: string): number => found.push({ level, text });
  const lost = cluster.ranges.filter(({ available }) => !available).length;
  if (lost)
    add(
      "bad",
      `${count(lost, "range has", "ranges have")} no leader or no quorum: some data cannot be read or written.`,
    );
  for (const node of cluster.nodes) {
    const lag = lagOf(cluster, "node", node.id) ?? 0;
    if (!node.live)
      add(
        "bad",
        `Node ${node.id} at ${node.address} is down. Start it again, or remove it from the cluster.`,
      );
    else if (lag > LAG_MAX) add("warn", `Node ${node.id} is ${count(lag, "entry", "entries")} behind.`);
    if (diskShare(node) > DISK_SHARE_MAX) {
      const text = `The disk of node ${node.id} is ${Math.floor(diskShare(node) * 100)} % full; ${size(node.free_bytes)} are free.`;
      add(diskShare(node) > DISK_SHARE_FULL ? "bad" : "warn", text);
    }
  }
  const target = targetReplicas(cluster);
  const thin = cluster.ranges.filter(({ available, healthy }) => available && healthy < target).length;
  if (thin) add("warn", `${count(thin, "range has", "ranges have")} fewer than ${target} healthy replicas.`);
  return found;
}
