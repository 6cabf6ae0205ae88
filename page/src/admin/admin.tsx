// The Admin view: the findings that need attention, then nodes, queries, ranges, loads and users.

import type { VNode } from "preact";
import { count, duration, moment, number, size } from "../format";
import { type Loaded, useAction, useLoaded } from "../hooks";
import type { Progress } from "../query/run";
import { queryLink, type ViewProps } from "../route";
import { queryRows, type Row } from "../rows";
import { api, data } from "../server";
import { Listing } from "../ui/listing";
import { Notice } from "../ui/notice";
import { Nodes, Ranges } from "./cluster";
import { findings } from "./findings";
import { Graphs } from "./graphs";
import { Quotas } from "./quotas";
import { readCluster, targetReplicas } from "./state";
import { OwnLimits, Users } from "./users";

const OFTEN_MS = 1000;
const SELDOM_MS = 15_000;
/** Briefer queries, such as the page's own, would only make the list flicker. */
const BRIEF_MS = 200;

export function AdminView({ user, isActive }: ViewProps): VNode {
  const isAdmin = user.role === "admin";
  const { value, problem } = useLoaded(readCluster, isActive && !user.restricted, OFTEN_MS);
  const queries = useLoaded(
    () => data(api.GET("/v1/queries")),
    isActive,
    user.restricted ? SELDOM_MS : OFTEN_MS,
  );
  const tokens = useLoaded(() => data(api.GET("/v1/tokens")), isActive && isAdmin, SELDOM_MS);
  const sources = useLoaded(() => queryRows("SHOW SOURCES"), isActive, SELDOM_MS);
  const quotas = useLoaded(() => queryRows("SHOW QUOTAS"), isActive, SELDOM_MS);
  // The last state that came would show nodes as up that nobody hears.
  const cluster = problem ? undefined : value;
  const found = findings(cluster, queries.value ?? [], tokens.value ?? [], Date.now());
  return (
    <div class="sheet wide">
      <section class="stack" aria-label="Attention" aria-live="polite">
        {problem && <p class="notice bad">The state of the cluster is not known: {problem.detail}</p>}
        {found.map(({ level, text }) => (
          <p key={text} class={`notice ${level}`}>
            {text}
          </p>
        ))}
        {cluster && !found.length && (
          <p class="notice good">
            <strong>Nothing needs attention.</strong> {count(cluster.nodes.length, "node")},{" "}
            {count(targetReplicas(cluster), "replica", "replicas")} of all data.
          </p>
        )}
      </section>
      {!user.restricted && <Graphs />}
      {cluster && <Nodes cluster={cluster} />}
      <Queries queries={queries} isAdmin={isAdmin} />
      <Quotas quotas={quotas} />
      {cluster && <Ranges cluster={cluster} />}
      <Sources sources={sources} />
      {isAdmin ? <Users tokens={tokens} /> : <OwnLimits user={user} />}
    </div>
  );
}

function Queries({ queries, isAdmin }: { queries: Loaded<Progress[]>; isAdmin: boolean }): VNode {
  const [problem, act] = useAction();
  const stop = (id: string): Promise<void> =>
    act(() => api.DELETE("/v1/queries/{id}", { params: { path: { id } } }).then(queries.refresh));
  return (
    <section class="card">
      <div class="bar">
        <h2 class="grow">{isAdmin ? "Queries and loads" : "Your queries"}</h2>
        <a href={queryLink("SELECT * FROM system.query_log ORDER BY began DESC")}>Finished</a>
      </div>
      <Notice problem={problem ?? queries.problem} />
      <Listing
        label="Queries"
        items={queries.value?.filter(({ elapsed_ms }) => elapsed_ms >= BRIEF_MS)}
        keyOf={({ id }) => id}
        empty="Nothing is running."
        columns={{
          Statement: ({ text }) => <code class="two-lines">{text.slice(0, 500)}</code>,
          User: ({ user }) => user,
          ...(queries.value?.some(({ node }) => node) && { Node: ({ node }: Progress) => node }),
          State: ({ state }) => state,
          Time: ({ elapsed_ms }) => duration(elapsed_ms),
          Read: ({ bytes_read }) => size(bytes_read),
          Memory: ({ memory_bytes }) => size(memory_bytes),
          Action: ({ id }) => (
            <button type="button" onClick={() => stop(id)}>
              Stop
            </button>
          ),
        }}
      />
    </section>
  );
}

function Sources({ sources }: { sources: Loaded<Row[]> }): VNode {
  const newest = sources.value?.toSorted(
    (a, b) => Date.parse(b.loaded_at ?? "") - Date.parse(a.loaded_at ?? ""),
  );
  return (
    <section class="card">
      <h2>Loaded files</h2>
      <Notice problem={sources.problem} />
      <Listing
        label="Loaded files"
        items={newest}
        keyOf={(row) => JSON.stringify(row)}
        empty="None yet."
        columns={{
          File: ({ source }) => <span class="wrap">{source}</span>,
          Table: ({ table }) => <span class="wrap">{table}</span>,
          Format: ({ format }) => format,
          Records: ({ records }) => number(Number(records)),
          Stored: ({ bytes }) => size(Number(bytes)),
          Loaded: ({ loaded_at }) => moment(loaded_at ?? ""),
        }}
      />
    </section>
  );
}
