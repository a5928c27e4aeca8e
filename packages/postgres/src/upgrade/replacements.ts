/** Gives a schema of format 2 the functions that know `schema/replacements.ts`. Their signatures stay, so earlier bridges work with them. */
import { COLLECTOR } from '../schema/collector.ts';
import { IS_RESTORE_RUNNING } from '../schema/copies.ts';
import { CURSORS } from '../schema/cursors.ts';
import { WALK } from '../schema/reconciliation.ts';
import { REPLACED_COUNT } from '../schema/replacements.ts';
import { IS_EARLIER_SECOND } from './second-schema.ts';

const EARLIER_WALK = `pg_catalog.pg_proc
  where pronamespace = to_regnamespace('odradek') and proname = 'walk' and strpos(prosrc, '${REPLACED_COUNT}') = 0`;

export const MISSES_REPLACEMENTS: string = `exists (select from ${EARLIER_WALK})`;

/** The functions are made for the indexes that `RENEW_SECOND` adds. */
export const MAY_RENEW_ROUNDS: string = `exists (
  select from ${EARLIER_WALK} and pg_has_role(proowner, 'usage') and has_schema_privilege(pronamespace, 'create')
  and not ${IS_EARLIER_SECOND} and not ${IS_RESTORE_RUNNING}
)`;

export const ROUNDS: string = COLLECTOR + CURSORS + WALK;
