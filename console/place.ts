/** The reader's place in each entry of the browser's history. The browser cannot restore it, since views load later. */

/** How far a page was scrolled and how high it was, in pixels. */
type Scroll = Readonly<Record<'y' | 'height', number>>;

/** A link by its address, and by the number of links with that address before it. */
interface Link {
  readonly href: string;
  readonly index: number;
}

interface Place {
  /** Undefined until the reader has left it. */
  scroll?: Scroll;
  /** The link that last had the focus. */
  link?: Link;
  /** The rows that each table shows, by its label. */
  readonly rows: Map<string, number>;
  /** The names of the parts that the reader has opened. */
  readonly opened: Set<string>;
}

const places = new Map<number, Place>();

/** That of the present entry. */
export function presentPlace(): Place {
  if (typeof history.state !== 'number') history.replaceState(Math.random(), '');
  const place = places.get(history.state) ?? { rows: new Map(), opened: new Set() };
  places.set(history.state, place);
  return place;
}

function linksTo(href: string): HTMLElement[] {
  return [...document.links].filter((link) => link.href === href);
}

/** True if nothing has the focus, as happens when the element that had it leaves the page. */
export function isFocusLost(): boolean {
  return document.activeElement === document.body;
}

/** Notes the place whenever the reader leaves it. Call it before anything is drawn. */
export function keepPlaces(): void {
  history.scrollRestoration = 'manual';
  let shown = presentPlace();
  addEventListener('hashchange', () => {
    if (shown !== presentPlace()) shown.scroll = { y: scrollY, height: document.body.offsetHeight };
    shown = presentPlace();
  });
  addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLAnchorElement)) return;
    presentPlace().link = { href: target.href, index: linksTo(target.href).indexOf(target) };
  });
}

/**
 * Scrolls to `y` and focuses `link` as the page grows, until it has its former height or the reader acts. Returns what
 * ends that earlier.
 */
export function returnTo({ y, height }: Scroll, link: Link | undefined): () => void {
  const ended = new AbortController();
  const end = (): void => {
    ended.abort();
    grown.disconnect();
  };
  const grown = new ResizeObserver(() => {
    if (link) linksTo(link.href)[link.index]?.focus({ preventScroll: true });
    scrollTo(0, y);
    if (document.body.offsetHeight >= height) end();
  });
  grown.observe(document.body);
  for (const type of ['wheel', 'pointerdown', 'keydown']) addEventListener(type, end, { signal: ended.signal });
  return end;
}
