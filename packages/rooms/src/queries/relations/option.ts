/** The only code of relations that each page with queries has. It takes the rest from the relations themselves. */
import type { QueryOptions } from '../api.ts';
import type { Indexed, Selection } from '../selection.ts';
import type { Relation } from './api.ts';
import type { RelationCode } from './helpers.ts';
import type { Plan } from './plan.ts';

export interface Planned extends Plan {
  readonly code: RelationCode;
}

/** Returns the other options, and a function that plans the relations of their selection if there are any. */
export function splitWith(
  of: Indexed,
  options: unknown,
): [QueryOptions, (root: Selection) => Planned | undefined] {
  if (!(options instanceof Object && 'with' in options))
    return [options as QueryOptions, () => undefined];
  const { with: relations, ...rest } = options;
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
