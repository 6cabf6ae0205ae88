// The state of the cluster and its users, as the server reports it.

import { json, type User } from "../server";

/** The server gives the placement driver 10 s; one that takes longer than this hangs. */
const PATIENCE_MS = 15_000;

export interface Node {
  id: number;
  address: string;
  labels: Record<string, string>;
  state: string;
  live: boolean;
  silent_ms: number;
  capacity_bytes: number;
  free_bytes: number;
  replicas: number;
  leaders: number;
  version: string | null;
}

export interface Range {
  id: number;
  space: string;
  leader: number | null;
  voters: number[];
  learners: number[];
  healthy: number;
  available: boolean;
  bytes: number;
  writes_per_second: number;
  reads_per_second: number;
}

export interface Lag {
  range: number;
  node: number;
  entries: number;
}

export interface Cluster {
  replicas: number;
  nodes: Node[];
  ranges: Range[];
  operators: { range: number; reason: string; what: string }[];
  /** Undefined while a node of an older version leads the placement. */
  lags?: Lag[];
}

export interface Token extends User {
  expires_ms: number | null;
  expired: boolean;
}

export async function readCluster(): Promise<Cluster> {
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const [cluster, { ranges }, lags] = await Promise.all([
    json<Omit<Cluster, "ranges">>("v1/cluster", { signal }),
    json<{ ranges: Range[] }>("v1/cluster/ranges", { signal }),
    json<Lag[]>("v1/cluster/lags", { signal }).catch(() => undefined),
  ]);
  return { ...cluster, ranges, lags };
}

export function diskShare(node: Node): number {
  return node.capacity_bytes && 1 - node.free_bytes / node.capacity_bytes;
}

/** Returns the number of entries by which the slowest copy of a node or a range is behind. */
export function lagOf({ lags }: Cluster, of: "node" | "range", id: number): number | undefined {
  return lags?.reduce((most, lag) => (lag[of] === id ? Math.max(most, lag.entries) : most), 0);
}

/** Returns the copies that a range can have: a folder on a laptop lacks nothing. */
export function copiesWanted({ replicas, nodes }: Cluster): number {
  return Math.min(replicas, nodes.length);
}
