/** Lets the user sort a table by clicking on a column's heading. The sort order is part of the page's URL. */
import { css, html } from 'lit';
import type { TemplateResult } from 'lit';

export interface Column<Row> {
  readonly key: keyof Row & string;
  readonly title: string;
  /** The class of the heading. */
  readonly className?: string;
}

export interface Sorting {
  readonly sort: string;
  readonly order: string;
}

export const sortingStyles = css`
  th button {
    min-height: 0;
    padding: 0;
    border: 0;
    background: none;
    font-weight: inherit;
  }
`;

/** Reads the sorting from the address. The default is the first column. */
export const sortingIn = <Row>(
  { sort, order = 'up' }: Readonly<Record<string, string>>,
  columns: readonly Column<Row>[],
): Sorting => ({ sort: columns.find(({ key }) => key === sort)?.key ?? columns[0]!.key, order });

/** Missing numbers are smaller than all others. */
export const sorted = <Row>(rows: readonly Row[], { sort, order }: Sorting): readonly Row[] => {
  const sign = order === 'up' ? 1 : -1;
  const rank = (row: Row): string | number =>
    (row[sort as keyof Row] as string | number | undefined) ?? -1;
  return rows.toSorted((a, b) => sign * (rank(a) < rank(b) ? -1 : rank(a) > rank(b) ? 1 : 0));
};

export const columnHeads = <Row>(
  columns: readonly Column<Row>[],
  { sort, order }: Sorting,
  onChange: (sorting: Readonly<Record<'sort' | 'order', string>>) => void,
): readonly TemplateResult[] =>
  columns.map(({ key, title, className = '' }) => {
    const isUp = sort === key && order === 'up';
    return html`<th
      class=${className}
      aria-sort=${sort !== key ? 'none' : isUp ? 'ascending' : 'descending'}
    >
      <button @click=${() => onChange({ sort: key, order: isUp ? 'down' : 'up' })}>
        ${title}${sort !== key ? '' : isUp ? ' ↑' : ' ↓'}
      </button>
    </th>`;
  });
