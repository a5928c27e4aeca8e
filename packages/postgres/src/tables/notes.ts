/** How a column gets into a note, and out again. */
import { identifier, literal } from '../pool.ts';
import type { Column } from './catalog.ts';

/** What the trigger of a table has to note. */
export interface Field {
  readonly name: string;
  readonly declared: string;
  readonly key: string;
  /** What follows `old.` or `new.`. */
  readonly read: string;
  readonly needs_settings: boolean;
}

/** In JSON these mean the same under all settings. */
const PORTABLE =
  /^pg_catalog\."?(int[248]|numeric|bool|uuid|text|varchar|date|timestamp|timestamptz)"?$/;

/** With the type in it, a note from before a change of type lacks the column, and fails no cast. */
const keyOf = (column: Column): string => `${column.name}:${column.declared}`;

export function fieldOf(column: Column): Field {
  const isPortable = PORTABLE.test(column.type);
  return {
    ...{ name: column.name, declared: column.declared, key: keyOf(column) },
    read: identifier(column.name) + (isPortable ? '' : '::text'),
    needs_settings: !isPortable && !['S', 'E'].includes(column.category),
  };
}

/** The notes in `$1` that have these columns, as `(note, c0, c1, …)` with the columns as texts. */
export function notesWith(columns: readonly Column[]): string {
  const keys = columns.map((it) => literal(keyOf(it)));
  return `select ${['note', ...keys.map((key, at) => `noted ->> ${key} as c${at}`)].join(', ')}
    from (select nullif(noted, '')::jsonb as noted, note from unnest($1::text[]) with ordinality as it (noted, note) offset 0) as it
    where jsonb_exists_all(noted, array[${keys.join(', ')}]::text[])`;
}

export const notedValue = (column: Column, at: number): string => `notes.c${at}::${column.type}`;
