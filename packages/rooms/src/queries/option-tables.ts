import type { OptionTable } from '@odradek/ports/options';
import type { QueryOptions } from './api.ts';

/** `selectionOf` checks the values. An ignored option would select other rows, so each unknown one is refused. */
export const QUERY_OPTIONS: OptionTable<QueryOptions> = {
  index: 'any',
  where: 'any',
  key: 'any',
  filter: 'any',
  order: 'any',
  orderBy: 'any',
  start: 'any',
  limit: 'number',
  '*': 'refused',
};
