// The state of the cluster and its users, as the server reports it.

import { api, data, type Schemas } from "../server";

/** The server gives the placement driver 10 s; one that takes longer than this hangs. */
const TIMEOUT_MS = 15_000;

export type Node = Schemas["Node"];
export type Token = Schemas["Token"];

export type Cluster = Omit<Schemas["Cluster"], "ranges"> & {
  ranges: Schemas["Range"][];
  /** Undefined while a node of an older version leads the placement. */
  lags?: Schemas["Lag"][];
};

export async function readCluster(): Promise<Cluster> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const [cluster, { ranges }, lags] = await Promise.all([
    data(api.GET("/v1/cluster", { signal })),
    data(api.GET("/v1/cluster/ranges", { signal })),
    data(api.GET("/v1/cluster/lags", { signal })).catch(() => undefined),
  ]);
  return { ...cluster, ranges, lags };
}

export function diskShare(node: Node): number {
  return node.capacity_bytes && 1 - node.free_bytes / node.capacity_bytes;
}

/** Returns the number of entries by which the slowest replica of a node or a range is behind. */
export function lagOf({ lags }: Cluster, of: "node" | "range", id: number): number | undefined {
  return lags?.reduce((most, lag) => (lag[of] === id ? Math.max(most, lag.entries) : most), 0);
}

/** Returns the replicas that a range can have: a directory on a laptop lacks nothing. */
export function targetReplicas({ replicas, nodes }: Cluster): number {
  return Math.min(replicas, nodes.length);
}
