/** Shows the value of a field, in the grid and in the panel of a row. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { keyed } from 'lit/directives/keyed.js';
import { isFileRef, rootOf, valuesAt } from '@odradek/rooms/operator';
import type { BrowsedRecord, RelationDescription } from '@odradek/rooms/operator';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { cellOf } from './columns.ts';
import { filterParameter, rowParameter, tablePlace } from './place.ts';
import type { TableScope } from './place.ts';
import { cut, idOf, indented, own } from './values.ts';

export type Relations = Readonly<Record<string, readonly RelationDescription[]>>;

export interface ShownRow {
  readonly scope: TableScope;
  readonly relations: Relations | undefined;
  readonly record: BrowsedRecord;
}

const LIMITS = { cell: { characters: 160, items: 4 }, panel: { characters: 4000, items: 20 } };
type Size = keyof typeof LIMITS;

export const cellStyles = css`
  .absent {
    color: var(--text-quiet);
    font-style: italic;
  }
  .item {
    margin-right: 4px;
    padding: 1px 6px;
    border-radius: 4px;
    background: var(--sunken);
    font-size: var(--small);
  }
  .withheld {
    color: var(--text-quiet);
    text-decoration: line-through;
  }
`;

export function plainValue(value: unknown, size: Size): TemplateResult {
  const { characters, items } = LIMITS[size];
  if (value === undefined) return html`<span class="absent" title="Not set">—</span>`;
  if (value === null || value === '')
    return html`<span class="absent">${JSON.stringify(value)}</span>`;
  if (typeof value === 'string') return html`<bdi>${cut(value, characters)}</bdi>`;
  if (Array.isArray(value) && value.length > 0 && value.every((it) => typeof it === 'string')) {
    const shown = value
      .slice(0, items)
      .map((it) => html`<bdi class="item">${cut(it, characters / items)}</bdi>`);
    return html`${shown}${more(value.length - items)}`;
  }
  const json = cut(size === 'cell' ? JSON.stringify(value) : indented(value), characters);
  return html`<span class="mono" title=${timeOf(value) ?? nothing}>${json}</span>`;
}

/** Apps often store a time as milliseconds. Such a number lies between the years 2001 and 2096. */
const timeOf = (value: unknown): string | undefined =>
  typeof value === 'number' && value > 1e12 && value < 4e12
    ? `As a time: ${formatSeconds(value)}`
    : undefined;

const more = (count: number): TemplateResult | typeof nothing =>
  count > 0 ? html`<span class="hint">+${count}</span>` : nothing;

export const hidesRow = ({ hidden }: BrowsedRecord): boolean =>
  hidden !== undefined && hidden.fields === undefined;

export const hidesField = ({ hidden }: BrowsedRecord, name: string): boolean =>
  hidden?.fields?.some((it) => it === name || it === rootOf(name)) ?? false;

export function fieldValue(
  { scope, relations, record }: ShownRow,
  name: string,
  size: Size,
): TemplateResult {
  const { table } = scope;
  if (scope.place.hidden && (hidesRow(record) || hidesField(record, name)))
    return html`<span class="absent">hidden</span>`;
  const value = cellOf(record.value, name);
  const paths = table.files.filter((path) => rootOf(path) === name);
  const files = paths.flatMap((path) => valuesAt(record.value, path)).filter(isFileRef);
  if (files.length > 0) {
    const { items } = LIMITS[size];
    const id = idOf(table, record);
    const previews = files
      .slice(0, items)
      .map((file) =>
        keyed(
          file.id,
          html`<odradek-data-file
            .source=${{ scope, id, file }}
            ?large=${size === 'panel'}
          ></odradek-data-file>`,
        ),
      );
    const rest = [value].flat().every(isFileRef) ? nothing : plainValue(value, size);
    return html`${previews}${more(files.length - items)}${rest}`;
  }
  const shown = plainValue(value, size);
  const parent = own(relations, table.name)?.find(({ field }) => field === name)?.parentTable;
  const key = typeof value === 'string' || Number.isInteger(value) ? String(value) : '';
  if (parent === undefined || key === '') return shown;
  const href = scope.hrefOf({
    ...tablePlace(scope.place, parent),
    filter: filterParameter([[null, 'eq', key]]),
    row: rowParameter({ key }),
  });
  return html`<a href=${href} title="Open in ${parent}">${shown} →</a>`;
}
