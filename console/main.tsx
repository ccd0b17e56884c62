import 'uplot/dist/uPlot.min.css';
import './theme.css';
import './layout.css';
import './map.css';
import { render, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { refresh, useAnswer } from './answers.ts';
import { Loaded } from './parts/basics.tsx';
import { PageAge, StaleNotice } from './parts/freshness.tsx';
import { isFocusLost, keepPlaces, presentPlace, returnTo } from './place.ts';
import { change, href, useRoute } from './route.ts';
import { Events } from './views/events.tsx';
import { Groups } from './views/groups.tsx';
import { Nodes } from './views/nodes.tsx';
import { hasOnlyGroups, Problems } from './views/problems.tsx';
import { Quarantine } from './views/quarantine.tsx';
import { Search } from './views/search.tsx';
import { Services } from './views/services.tsx';
import { Task } from './views/task.tsx';
import type { ViewProps } from './views/view.ts';

const VIEWS: ReadonlyMap<string, readonly [title: string, view: (props: ViewProps) => VNode]> = new Map([
  ['problems', ['Problems', Problems]],
  ['services', ['Services', Services]],
  ['task', ['Task', Task]],
  ['nodes', ['Nodes', Nodes]],
  ['groups', ['Node groups', Groups]],
  ['events', ['Events', Events]],
  ['quarantine', ['Quarantine', Quarantine]],
  ['search', ['Search', Search]],
]);
const IN_MENU = ['problems', 'services', 'nodes', 'groups', 'events'];
const OF_POOLS = ['services', 'nodes'];

function firstViewOf(status: ViewProps['status']): string {
  return hasOnlyGroups(status) && status.problems.length === 0 && status.unread.length === 0 ? 'groups' : 'problems';
}

function App(): VNode {
  const { view: named, query } = useRoute();
  const status = useAnswer('status', {});
  const view = named || (status.value ? firstViewOf(status.value) : 'problems');
  // The address keeps that choice, so that the page does not change while somebody reads it.
  useLayoutEffect(() => {
    if (!named && status.value) change({}, view);
  }, [named, status.value]);
  const hidden = status.value && hasOnlyGroups(status.value) ? OF_POOLS : [];
  const [title, View] = VIEWS.get(view) ?? ['No such view', NoView];
  const problems = status.value?.causes.length ?? 0;
  const main = useRef<HTMLElement>(null);
  // Each service and task has a page of its own. In other views, these parameters are only filters.
  const page = ['services', 'task'].includes(view) ? `${view} ${query.service} ${query.slot} ${query.task}` : view;
  const place = presentPlace();
  const shown = useRef({ page, place });
  useEffect(() => {
    document.title = `${problems > 0 ? `(${problems}) ` : ''}${title} · Berth`;
  }, [title, problems]);
  // A link changes the page without loading one, so the keyboard has to be taken to what is new.
  useEffect(() => {
    const before = shown.current;
    shown.current = { page, place };
    if (before.page !== page || (before.place !== place && isFocusLost())) main.current?.focus({ preventScroll: true });
    if (before.page !== page) scrollTo(0, 0);
  }, [page, place]);
  useEffect(() => place.scroll && returnTo(place.scroll, place.link), [place]);
  return (
    <>
      <header>
        <a class="brand" href={href('problems')}>
          <img src="icon.svg" alt="" width="24" height="24" />
          Berth
        </a>
        <nav aria-label="Views">
          {IN_MENU.filter((name) => !hidden.includes(name)).map((name) => (
            <a key={name} href={href(name)} aria-current={name === view ? 'page' : undefined}>
              {VIEWS.get(name)?.[0]} {name === 'problems' && problems > 0 && <span class="badge bad">{problems}</span>}
            </a>
          ))}
        </nav>
        <SearchBox searched={view === 'search' ? (query.q ?? '') : undefined} />
        <div class="tools">
          <PageAge />
          <button type="button" onClick={refresh}>
            Refresh
          </button>
          <ThemeButton />
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        <h1>{title}</h1>
        <StaleNotice />
        <Loaded answer={status}>{(value) => <View status={value} query={query} />}</Loaded>
      </main>
    </>
  );
}

function NoView(): VNode {
  return <p class="empty">This page does not exist. Choose a view above.</p>;
}

/** `searched` is the text whose results are shown, if any are. */
function SearchBox({ searched }: { readonly searched: string | undefined }): VNode {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (input.current && searched !== undefined) input.current.value = searched;
  }, [searched]);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).matches('input, select')) return;
      event.preventDefault();
      input.current?.select();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  const search = (event: Event): void => {
    event.preventDefault();
    location.hash = href('search', { q: input.current?.value });
  };
  return (
    <search>
      <form onSubmit={search}>
        <input ref={input} type="search" aria-label="Search" aria-keyshortcuts="/" placeholder="Search  /" />
      </form>
    </search>
  );
}

/** The page follows the system's theme until this is pressed. */
function ThemeButton(): VNode {
  const system = matchMedia('(prefers-color-scheme: dark)');
  const [chosen, setChosen] = useState(sessionStorage.getItem('theme'));
  const [isSystemDark, setSystemDark] = useState(system.matches);
  const theme = chosen ?? (isSystemDark ? 'dark' : 'light');
  const other = theme === 'dark' ? 'light' : 'dark';
  useEffect(() => system.addEventListener('change', ({ matches }) => setSystemDark(matches)), []);
  useEffect(() => {
    document.documentElement.style.colorScheme = theme;
    dispatchEvent(new Event('berth-theme'));
  }, [theme]);
  const choose = (): void => {
    sessionStorage.setItem('theme', other);
    setChosen(other);
  };
  return (
    <button type="button" onClick={choose} aria-label={`${other === 'dark' ? 'Dark' : 'Light'} theme`}>
      {other === 'dark' ? 'Dark' : 'Light'}
    </button>
  );
}

keepPlaces();
render(<App />, document.getElementById('app') as HTMLElement);
