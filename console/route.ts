import { useEffect, useState } from 'preact/hooks';

export type Query = Readonly<Record<string, string | undefined>>;

/** Everything that a view shows is in its address, so that every view can be linked to. */
export interface Route {
  /** Empty if the address names none. */
  readonly view: string;
  /** A parameter without a value is left out. */
  readonly query: Query;
}

export function queryText(query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, value]) => (value ? [[name, value]] : []));
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs)}`;
}

export function href(view: string, query: Query = {}): string {
  return `#/${view}${queryText(query)}`;
}

function present(): Route {
  const [, view = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { view, query: Object.fromEntries([...new URLSearchParams(query)].filter(([, value]) => value)) };
}

/** Changes some parameters of the present address. It adds nothing to the browser's history, since typing calls it. */
export function change(query: Query, view: string = present().view): void {
  history.replaceState(history.state, '', href(view, { ...present().query, ...query }));
  dispatchEvent(new Event('hashchange'));
}

export function useRoute(): Route {
  const [route, setRoute] = useState(present);
  useEffect(() => {
    const follow = (): void => setRoute(present());
    addEventListener('hashchange', follow);
    follow();
    return () => removeEventListener('hashchange', follow);
  }, []);
  return route;
}
