// The log-in, by a token or by single sign-on.

import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { useAction, useLoaded } from "./hooks";
import { api, renewalFailure, setToken } from "./server";
import { beginLogin, finishLogin, loginSettings } from "./sso";
import { Form } from "./ui/form";
import { Notice } from "./ui/notice";

export function Login({ onToken }: { onToken: () => void }): VNode {
  const [problem, act] = useAction();
  const { value: settings, problem: providerProblem } = useLoaded(loginSettings, true);
  useEffect(() => void act(async () => (await finishLogin()) && onToken()), []);
  const logIn = async (token: string): Promise<void> => {
    if (!/^gdb_\w+$/.test(token)) throw new Error("a token is gdb_ followed by 72 hexadecimal digits");
    await api.GET("/v1/user", { headers: { Authorization: `Bearer ${token}` } });
    setToken(token);
    onToken();
  };
  return (
    <Form class="card login" onSubmit={({ token = "" }) => act(() => logIn(token))}>
      <h1>Log in</h1>
      {settings && (
        <button type="button" class="primary" onClick={() => act(() => beginLogin(settings))}>
          Single sign-on
        </button>
      )}
      <label class="field">
        Token
        <input name="token" type="password" autocomplete="current-password" placeholder="gdb_…" required />
      </label>
      <Notice problem={problem ?? providerProblem ?? renewalFailure} />
      <button type="submit" class={settings ? undefined : "primary"}>
        Log in
      </button>
      <p class="muted">
        An administrator makes one with <code>genomdb token create</code>. This tab keeps it until you close
        it.
      </p>
    </Form>
  );
}
