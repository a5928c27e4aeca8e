/** The state of the data browser that is part of its address. */
import type { RecordId, RoomData, TableDescription, ViewedUser } from '@odradek/rooms/operator';
import { parseFilters } from './filters.ts';
import type { Filter, Subject } from './filters.ts';

/** Which records of a table the operator asks for. */
export interface Wanted {
  readonly filters: readonly Filter[];
  readonly search: string;
  /** Whether a search passes over the table's index of words. */
  readonly scansAllFields: boolean;
  /** Undefined leaves the order to the index that fits the filters best. */
  readonly sort: Subject | undefined;
  readonly order: 'asc' | 'desc' | undefined;
}

type Parameter =
  | 'app'
  | 'room'
  | 'table'
  | 'user'
  | 'hidden'
  | 'filter'
  | 'search'
  | 'scan'
  | 'sort'
  | 'order'
  | 'row';
export type Place = { readonly [Name in Parameter]?: string | undefined };

/** What the elements that show one table share. */
export interface TableScope {
  readonly data: RoomData;
  readonly room: string;
  readonly table: TableDescription;
  readonly tables: readonly TableDescription[];
  /** Set during "View as user". */
  readonly user: ViewedUser | undefined;
  readonly place: Place;
  readonly hrefOf: (place: Place) => string;
  readonly go: (place: Place) => void;
  readonly notify: (message: string, kind?: 'done' | 'failed') => void;
}

export const inTable = ({ room, table }: TableScope): { room: string; table: string } => ({
  room,
  table: table.name,
});

/** Keeps the room and the viewed user, and drops what belongs to the present table. */
export const tablePlace = (
  { app, room, user, hidden }: Place,
  table: string | undefined,
): Place => ({ app, room, table, user, hidden });

const FIELD = 'value.';
export const sortParameter = (subject: Subject): string =>
  subject === null ? 'key' : FIELD + subject;
export const subjectOf = (parameter: string): Subject =>
  parameter.startsWith(FIELD) ? parameter.slice(FIELD.length) : null;

export const filterParameter = (filters: readonly Filter[]): string | undefined =>
  filters.length > 0 ? JSON.stringify(filters) : undefined;

export const rowParameter = (id: RecordId): string =>
  'key' in id ? `key.${id.key}` : `offset.${id.offset}`;

export function openRowOf({ row = '' }: Place): RecordId | undefined {
  const [, key, offset] = /^(?:key\.(.*)|offset\.(\d+))$/s.exec(row) ?? [];
  if (key !== undefined) return { key };
  return offset === undefined ? undefined : { offset: Number(offset) };
}

/** Throws if the filter is not valid. */
export const wantedOf = ({ filter, search = '', scan, sort, order }: Place): Wanted => ({
  filters: filter ? parseFilters(filter) : [],
  search,
  scansAllFields: scan !== undefined,
  sort: sort === undefined ? undefined : subjectOf(sort),
  order: order === 'asc' || order === 'desc' ? order : undefined,
});
