import type { ComponentChildren, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { number } from '../format.ts';
import { presentPlace } from '../place.ts';

interface TableProps<T> {
  readonly label: string;
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
  /** The cell of a row, by the heading of its column. */
  readonly columns: Readonly<Record<string, (row: T) => ComponentChildren>>;
  /** Shown if there is no row. */
  readonly empty: string;
}

const ROWS_AT_ONCE = 200;

/** On a phone each row becomes a card, whose cells carry their headings. */
export function Table<T>({ label, rows, keyOf, columns, empty }: TableProps<T>): VNode {
  const [shown, setShown] = useState(() => presentPlace().rows.get(label) ?? ROWS_AT_ONCE);
  const lastRow = useRef<HTMLTableRowElement>(null);
  const showMore = (): void => {
    // The button leaves the page with the last rows, so the keyboard continues where the new ones begin.
    if (rows.length <= shown + ROWS_AT_ONCE) lastRow.current?.focus({ preventScroll: true });
    presentPlace().rows.set(label, shown + ROWS_AT_ONCE);
    setShown(shown + ROWS_AT_ONCE);
  };
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="table">
      <table aria-label={label}>
        <thead>
          <tr>
            {Object.keys(columns).map((heading) => (
              <th key={heading} scope="col">
                {heading}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, shown).map((row, at) => (
            <tr
              key={keyOf(row)}
              ref={at === shown - 1 ? lastRow : null}
              tabIndex={(at + 1) % ROWS_AT_ONCE === 0 ? -1 : undefined}
            >
              {Object.entries(columns).map(([heading, cell]) => (
                <td key={heading} data-heading={heading}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shown && (
        <button type="button" onClick={showMore}>
          Show more ({number(rows.length - shown)} left)
        </button>
      )}
    </div>
  );
}
