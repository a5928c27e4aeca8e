/** The only code of relations that each page with queries has. It takes the rest from the relations themselves. */
import { checkOptions } from '@odradek/ports/options';
import type { QueryOptions } from '../api.ts';
import { relationsIn } from '../filter.ts';
import { QUERY_OPTIONS } from '../option-tables.ts';
import type { Indexed, Selection } from '../selection.ts';
import type { Relation } from './api.ts';
import type { RelationCode } from './helpers.ts';
import type { Plan } from './plan.ts';
import type { SieveCode } from './sieve-helpers.ts';

export interface Planned extends Plan {
  /** With a sieve, it has all of `SieveCode`. */
  readonly code: RelationCode & Partial<SieveCode>;
}

/** Returns the other options, and a function that plans the relations of their selection if there are any. */
export function splitWith(
  of: Indexed,
  options: unknown,
  known = QUERY_OPTIONS,
): [QueryOptions, (root: Selection) => Planned | undefined] {
  if (typeof options !== 'object' || !options) return [options as QueryOptions, () => undefined];
  checkOptions(`a query of ${of?.name}`, options, { ...known, with: 'any' });
  const { with: relations, ...rest } = options as QueryOptions & { with?: unknown };
  const sieving = relationsIn(rest.filter)[0]?.code as SieveCode | undefined;
  if (sieving?.splitSieve) {
    const [own, planFor] = sieving.splitSieve(of, rest as QueryOptions, relations);
    return [own, (root) => ({ ...planFor(root), code: sieving })];
  }
  const plan = (root: Selection): Planned | undefined => {
    if (relations === undefined) return undefined;
    const code = (Object.values(relations ?? {}) as Relation[])[0]?.code as
      | RelationCode
      | undefined;
    if (code) return { ...code.planOf(of, root, relations), code };
    throw new RangeError(
      `a query of ${of.name}: \`with\` needs results of parent(), children() or childCount()`,
    );
  };
  return [rest as QueryOptions, plan];
}
