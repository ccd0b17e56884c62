/** The reader's place in each entry of the browser's history. The browser cannot restore it, since views load later. */

/** How far a page was scrolled and how high it was, in pixels. */
type Scroll = Readonly<Record<'y' | 'height', number>>;

interface Place {
  /** Undefined until the reader has left it. */
  scroll?: Scroll;
  /** The rows that each table shows, by its label. */
  readonly rows: Map<string, number>;
}

const places = new Map<number, Place>();

/** That of the present entry. */
export function presentPlace(): Place {
  if (typeof history.state !== 'number') history.replaceState(Math.random(), '');
  const place = places.get(history.state) ?? { rows: new Map() };
  places.set(history.state, place);
  return place;
}

/** Notes the place whenever the reader leaves it. Call it before anything is drawn. */
export function keepPlaces(): void {
  history.scrollRestoration = 'manual';
  let shown = presentPlace();
  addEventListener('hashchange', () => {
    if (shown !== presentPlace()) shown.scroll = { y: scrollY, height: document.body.offsetHeight };
    shown = presentPlace();
  });
}

/** Scrolls to `y` as the page grows, until it has its former height or the reader acts. Returns what ends that earlier. */
export function returnTo({ y, height }: Scroll): () => void {
  const ended = new AbortController();
  const end = (): void => {
    ended.abort();
    grown.disconnect();
  };
  const grown = new ResizeObserver(() => {
    scrollTo(0, y);
    if (document.body.offsetHeight >= height) end();
  });
  grown.observe(document.body);
  for (const type of ['wheel', 'pointerdown', 'keydown']) addEventListener(type, end, { signal: ended.signal });
  return end;
}
