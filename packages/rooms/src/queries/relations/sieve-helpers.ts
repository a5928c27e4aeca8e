/** The filters that ask for related rows. Each result carries the code that answers it. */
import { checkOptions } from '@odradek/ports/options';
import { SievedStore } from '../../client/front/queries/relations/sieved-store.ts';
import type { Indexes, Queryable, RelationFilter, RowFilter } from '../api.ts';
import { RELATION_PREFIX } from '../filter.ts';
import type { ChildFilter } from './api.ts';
import { CHILD_FILTER_OPTIONS, declare, type RelationCode } from './helpers.ts';
import type { Declared } from './plan.ts';
import { readSieved } from './sieve-in-mutation.ts';
import { splitSieve } from './sieve-plan.ts';

export interface SieveCode extends RelationCode {
  readonly splitSieve: typeof splitSieve;
  readonly readSieved: typeof readSieved;
}

const PARENT_FILTER_OPTIONS = { filter: 'any', '*': 'refused' } as const;

/** The name of its one property stands for the whole relation, so several can be spread into one filter. */
function filterOf(relation: Declared): never {
  const code = { ...relation.code, RelatedStore: SievedStore, splitSieve, readSieved };
  return { [RELATION_PREFIX + JSON.stringify(relation)]: { ...relation, code } } as never;
}

/** A filter for the rows that have a child in `of`: a row that has their key in the first field of an index, and that the user sees. */
export function hasChild<In, Out, I extends Indexes>(
  of: Queryable<In, Out, I>,
  filter: NoInfer<ChildFilter<In, I> | ChildFilter<Out, I>>,
): RelationFilter<never> {
  checkOptions('hasChild', filter, CHILD_FILTER_OPTIONS);
  return filterOf(declare('children', of, { ...filter, limit: 1 }));
}

/** A filter for the rows whose `field` has the key of a row of `of` that the user sees, and that passes `filter`. */
export function hasParent<In, Out, I extends Indexes, const Field extends string>(
  of: Queryable<In, Out, I>,
  field: Field,
  options: {
    readonly filter?:
      | NoInfer<RowFilter<Exclude<In, null>> | RowFilter<Exclude<Out, null>>>
      | undefined;
  } = {},
): RelationFilter<NoInfer<Field>> {
  checkOptions('hasParent', options, PARENT_FILTER_OPTIONS);
  return filterOf(declare('parent', of, options, field));
}
