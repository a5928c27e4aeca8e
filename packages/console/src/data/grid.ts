/** The table of one page of rows. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { repeat } from 'lit/directives/repeat.js';
import type { BrowsedRecord, FieldDescription, RecordId } from '@odradek/rooms/operator';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { fieldValue, hidesField, hidesRow, plainValue } from './cells.ts';
import type { Relations } from './cells.ts';
import type { Subject } from './filters.ts';
import { rowParameter, sortParameter } from './place.ts';
import type { TableScope } from './place.ts';
import type { QueryPlan } from './query-plan.ts';
import { hasFields, hasKeys, idOf, labelOf } from './values.ts';
import { whyHidden } from './verdicts.ts';

export interface Grid {
  readonly scope: TableScope;
  readonly plan: QueryPlan;
  readonly columns: readonly FieldDescription[];
  readonly records: readonly BrowsedRecord[];
  readonly relations: Relations | undefined;
  readonly edit: (id: RecordId, field: string) => void;
}

export const gridStyles = css`
  table {
    border-collapse: separate;
    border-spacing: 0;
  }
  th,
  td {
    position: relative;
    max-width: 300px;
    padding: 6px 10px;
    overflow: hidden;
    border-right: 1px solid var(--line);
    background: var(--surface);
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  tr > :last-child {
    border-right: 0;
  }
  tbody tr:last-child td {
    border-bottom: 1px solid var(--line);
  }
  th {
    position: sticky;
    top: 0;
    z-index: 2;
    background: var(--sunken);
  }
  th.field {
    color: var(--text);
  }
  th[aria-sort] button {
    color: var(--accent);
  }
  tr > :first-child {
    position: sticky;
    left: 0;
    z-index: 1;
    width: 1%;
    max-width: min(200px, 32vw);
  }
  tr > th:first-child {
    z-index: 3;
  }
  tbody tr:hover td {
    background: var(--ground);
  }
  tbody tr[aria-current] td {
    background: var(--accent-soft);
  }
  tbody tr td.withheld.field {
    background: var(--warn-soft);
  }
  td a {
    scroll-margin-top: 40px;
  }
  .key a {
    display: block;
    margin: -6px -10px;
    padding: 7px 10px;
    overflow: hidden;
    outline-offset: -2px;
    text-overflow: ellipsis;
  }
`;

export function gridTable(grid: Grid): TemplateResult {
  const { scope, columns, records } = grid;
  const { table, user } = scope;
  const extras: Extras = {
    note: user !== undefined || records.some(({ problem }) => problem),
    key: !hasKeys(table) && records.some(({ key }) => key !== null),
    value: records.some(({ value }) => !hasFields(value)),
  };
  // A row that moves in an index during a scan can be found twice.
  const byId = new Map(records.map((it) => [rowParameter(idOf(table, it)), it]));
  return html`<table>
    <thead>
      <tr>
        ${heading(grid, null, hasKeys(table) ? 'Key' : 'Offset')}
        ${extras.note ? html`<th>${user ? 'Visibility' : 'Note'}</th>` : nothing}
        ${extras.key ? html`<th>Key</th>` : nothing}
        ${columns.map(({ name }) => heading(grid, name, name))}
        ${extras.value ? html`<th>Value</th>` : nothing}
        <th>Author</th>
        <th>Written</th>
      </tr>
    </thead>
    <tbody>
      ${repeat(
        byId,
        ([id]) => id,
        ([, record]) => row(grid, record, extras),
      )}
    </tbody>
  </table>`;
}

/** The columns that only some pages need. */
type Extras = Readonly<Record<'note' | 'key' | 'value', boolean>>;

function heading({ scope, plan }: Grid, subject: Subject, title: string): TemplateResult {
  const look = subject === null ? '' : 'field';
  if (!plan.sortable.has(subject))
    return html`<th class=${look} title="No index orders these rows by this column">${title}</th>`;
  const order = plan.orderedBy === subject ? plan.selection.order : undefined;
  const sort = (): void =>
    scope.go({
      ...scope.place,
      sort: sortParameter(subject),
      order: order === 'asc' ? 'desc' : 'asc',
    });
  return html`<th class=${look} aria-sort=${order ? `${order}ending` : nothing}>
    <button name="sort" @click=${sort}>
      ${title} <span aria-hidden="true">${order ? { asc: '↑', desc: '↓' }[order] : '↕'}</span>
    </button>
  </th>`;
}

function row(
  { scope, columns, relations, edit }: Grid,
  record: BrowsedRecord,
  extras: Extras,
): TemplateResult {
  const id = idOf(scope.table, record);
  const place = { ...scope.place, row: rowParameter(id) };
  const cell = ({ name, kind }: FieldDescription): TemplateResult => {
    const why = hidesField(record, name) ? whyHidden(record.hidden!.verdict) : undefined;
    const look = why ? 'withheld field' : hidesRow(record) ? 'withheld' : '';
    return html`<td
      class="${look} ${kind === 'number' ? 'number' : ''}"
      title=${why ?? nothing}
      @dblclick=${() => edit(id, name)}
    >
      ${why && html`<span class="unseen">Hidden:</span>`}
      ${fieldValue({ scope, relations, record }, name, 'cell')}
    </td>`;
  };
  // Opening the panel on any click would cover the cell before the second click of a double click.
  const follow = (event: Event): void => {
    const isLink = (event.target as Element).closest('a') !== null;
    if (!isLink && scope.place.row !== undefined) scope.go(place);
  };
  return html`<tr aria-current=${place.row === scope.place.row ? 'true' : nothing} @click=${follow}>
    <td class="key mono"><a href=${scope.hrefOf(place)}>${labelOf(id)}</a></td>
    ${extras.note ? html`<td>${scope.user && visibility(record)} ${record.problem && html`<span class="badge bad" title=${record.problem}>Invalid</span>`}</td>` : nothing}
    ${extras.key ? html`<td class="mono">${record.key}</td>` : nothing} ${columns.map(cell)}
    ${extras.value ? html`<td>${hasFields(record.value) ? nothing : plainValue(record.value, 'cell')}</td>` : nothing}
    <td class="quiet-text">${record.author ?? '—'}</td>
    <td class="quiet-text">
      ${formatSeconds(record.timestampMs)}${record.editedMs === undefined ? '' : ', edited'}
    </td>
  </tr>`;
}

function visibility({ hidden }: BrowsedRecord): TemplateResult {
  if (hidden === undefined) return html`<span class="badge good">Visible</span>`;
  return html`<span
    class="badge ${hidden.fields ? 'warn' : 'bad'}"
    title=${whyHidden(hidden.verdict)}
    >${hidden.fields ? 'Partly hidden' : 'Hidden'}</span
  >`;
}
