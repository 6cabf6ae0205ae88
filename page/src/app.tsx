// The frame of the page: the header, the log-in, and one view at a time.

import type { ComponentType, VNode } from "preact";
import { useEffect, useLayoutEffect } from "preact/hooks";
import { AdminView } from "./admin/admin";
import { listTables } from "./catalog";
import { GenomeBrowserView } from "./genome-browser/genome-browser";
import { learnKeywords } from "./gql";
import { useLoaded, useStored } from "./hooks";
import { LoadView } from "./load/load";
import { Login } from "./login";
import { QueryView } from "./query/query";
import { endSession } from "./query/session";
import { link, useView, VIEWS, type View, type ViewProps, visited } from "./route";
import { api, authorization, data, REFUSED, setToken, type User } from "./server";
import { Notice } from "./ui/notice";

const COMPONENTS: Record<View, ComponentType<ViewProps>> = {
  ask: QueryView,
  look: GenomeBrowserView,
  load: LoadView,
  operate: AdminView,
};

export function App(): VNode {
  const view = useView();
  const session = useLoaded(
    async () => (await Promise.all([data(api.GET("/v1/user")), learnKeywords()]))[0],
    true,
  );
  const user = session.problem ? undefined : session.value;
  useEffect(() => {
    if (!user) return;
    addEventListener(REFUSED, session.refresh, { once: true });
    return () => removeEventListener(REFUSED, session.refresh);
  }, [user]);
  useEffect(() => {
    document.title = user ? `${VIEWS[view]} · GenomDB` : "GenomDB";
  }, [view, user]);
  return (
    <>
      <Header user={user} view={view} />
      <main>
        {user && <Views user={user} view={view} />}
        {session.problem?.status === 401 ? (
          <Login onToken={session.refresh} />
        ) : (
          <Notice problem={session.problem} />
        )}
      </main>
    </>
  );
}

function Views({ user, view }: { user: User; view: View }): VNode {
  const tables = useLoaded(listTables, view);
  return (
    <>
      <h1 class="unseen">{VIEWS[view]}</h1>
      {view !== "operate" && <Notice problem={tables.problem} />}
      {[...visited].map(([name, params]) => {
        const Component = COMPONENTS[name];
        return (
          <div key={name} class={`view ${name}`} hidden={name !== view}>
            <Component
              user={user}
              tables={tables.value}
              refreshTables={tables.refresh}
              params={params}
              isActive={name === view}
            />
          </div>
        );
      })}
    </>
  );
}

function Header({ user, view }: { user: User | undefined; view: View }): VNode {
  const views = (Object.keys(VIEWS) as View[]).filter((name) => name !== "load" || user?.role !== "reader");
  const logOut = (): void => {
    endSession();
    setToken(undefined);
    location.replace(location.pathname);
  };
  return (
    <header class="top">
      <span class="brand">GenomDB</span>
      {user && (
        <nav aria-label="Views">
          {views.map((name) => (
            <a key={name} href={link(name)} aria-current={name === view ? "page" : undefined}>
              {VIEWS[name]}
            </a>
          ))}
        </nav>
      )}
      <div class="account">
        {user && authorization().Authorization && (
          <>
            <span class="muted">
              {user.name} · {user.role}
            </span>
            <button type="button" class="quiet" onClick={logOut}>
              Log out
            </button>
          </>
        )}
        <a href="page/manual.guides.web-ui.html" target="_blank" rel="noopener">
          Manual
        </a>
        <Theme />
      </div>
    </header>
  );
}

/** Switches between the colours of the system and their opposite. */
function Theme(): VNode {
  const [theme, setTheme] = useStored("theme", "");
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  const opposite = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  const toggle = (): void => setTheme(() => (theme === opposite ? "" : opposite));
  return (
    <button
      type="button"
      class="quiet theme"
      aria-label="Dark or light"
      title="Dark or light"
      onClick={toggle}
    />
  );
}
