import { literal } from '../pool.ts';

/** An SQL expression for `TOPIC/TABLE`, or for the topic alone. `key` is a stored key, or the name of an audience. */
export const tableNameOf = (topic: string, key: string): string =>
  `${topic} || coalesce('/' || substring(${key} from ${literal('^\\x1f([^\\x1f]+)\\x1f')}), '')`;
