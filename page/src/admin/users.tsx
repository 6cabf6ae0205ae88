// Users: their tokens, and the limits of their queries.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { moment } from "../format";
import { type Loaded, useAction } from "../hooks";
import { api, authorization, data, type User } from "../server";
import { Dialog } from "../ui/dialog";
import { Form } from "../ui/form";
import { Listing } from "../ui/listing";
import { Notice } from "../ui/notice";
import type { Token } from "./state";

const DAY_S = 86_400;

/** Returns the limits that are set, as `max memory 2GiB · timeout 10min`. */
function limitsOf({ limits }: User | Token): string {
  const set = Object.entries(limits).filter(([, value]) => !["0", "none", "normal"].includes(value));
  return (
    set.map(([name, value]) => `${name.replace("query.", "").replaceAll("_", " ")} ${value}`).join(" · ") ||
    "none"
  );
}

export function OwnLimits({ user }: { user: User }): VNode {
  return (
    <section class="card">
      <h2>Your limits for a query</h2>
      <p>{limitsOf(user)}</p>
    </section>
  );
}

export function Users({ tokens }: { tokens: Loaded<Token[]> }): VNode {
  const [problem, act] = useAction();
  const [made, setMade] = useState<{ name: string; token: string }>();
  const [doomed, setDoomed] = useState<string>();
  const create = async ({ name = "", role = "", days }: Record<string, string>): Promise<void> => {
    setMade(
      await data(
        api.POST("/v1/tokens", {
          body: { name, role, expires_in_s: days ? Number(days) * DAY_S : undefined },
        }),
      ),
    );
    tokens.refresh();
  };
  const revoke = async (name: string): Promise<void> => {
    setDoomed(undefined);
    await api.DELETE("/v1/tokens/{name}", { params: { path: { name } } });
    tokens.refresh();
  };
  return (
    <section class="card">
      <h2>Users and tokens</h2>
      {!authorization().Authorization && (
        <p class="muted">
          This server asks for tokens once it is started with <code>--auth on</code>.
        </p>
      )}
      <Listing
        label="Users"
        items={tokens.value}
        keyOf={({ name }) => name}
        empty="None yet."
        columns={{
          Name: ({ name }) => <span class="wrap">{name}</span>,
          Role: ({ role }) => role,
          Expires: ({ expired, expires_ms }) =>
            expired ? <span class="badge bad">expired</span> : expires_ms ? moment(expires_ms) : "never",
          "Limits of a query": (token) => <span class="wrap">{limitsOf(token)}</span>,
          Action: ({ name }) => (
            <button type="button" onClick={() => setDoomed(name)}>
              Revoke
            </button>
          ),
        }}
      />
      <Form class="bar bottom" onSubmit={(fields) => act(() => create(fields))}>
        <label class="field">
          Name <input name="name" autocomplete="off" required />
        </label>
        <label class="field">
          Role{" "}
          <select name="role">
            <option>reader</option>
            <option>writer</option>
            <option>admin</option>
          </select>
        </label>
        <label class="field">
          Valid for days <input name="days" type="number" min={1} max={99999} placeholder="always" />
        </label>
        <button type="submit" class="primary">
          Create token
        </button>
      </Form>
      <Notice problem={problem ?? tokens.problem} />
      {made && (
        <Dialog title={`The token of ${made.name}`} onClose={() => setMade(undefined)}>
          <p>Copy it now: the server keeps only its digest.</p>
          <input aria-label="Token" value={made.token} readOnly />
        </Dialog>
      )}
      {doomed && (
        <Dialog title={`Revoke the token of ${doomed}?`} onClose={() => setDoomed(undefined)}>
          <p>People and programs that use it are locked out within seconds.</p>
          <p>
            <button type="button" class="primary" onClick={() => act(() => revoke(doomed))}>
              Revoke
            </button>
          </p>
        </Dialog>
      )}
    </section>
  );
}
