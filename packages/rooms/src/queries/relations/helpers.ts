/** The functions that declare relations. Each result carries the code that answers it. */
import { checkOptions } from '@odradek/ports/options';
import { RelatedStore } from '../../client/front/queries/relations/related-store.ts';
import { preloadedRelations } from '../../preload/relations.ts';
import type { Indexes, Queryable } from '../api.ts';
import type { ChildFilter, ChildOptions, Relation, Relations, WithOption } from './api.ts';
import { readRelated } from './in-mutation.ts';
import { planOf } from './plan.ts';

export interface RelationCode {
  readonly planOf: typeof planOf;
  readonly readRelated: typeof readRelated;
  readonly preloadedRelations: typeof preloadedRelations;
  readonly RelatedStore: typeof RelatedStore;
}

const PARENT_OPTIONS = { with: 'any', '*': 'refused' } as const;
export const CHILD_FILTER_OPTIONS = {
  index: 'any',
  where: 'any',
  filter: 'any',
  keyType: 'any',
  '*': 'refused',
} as const;

export function declare(
  kind: Relation['kind'],
  of: { readonly name: string },
  options: object,
  field?: string,
): never {
  const code: RelationCode = { planOf, readRelated, preloadedRelations, RelatedStore };
  // React compares options by their JSON.
  const toJSON = (): unknown => [kind, of?.name, field, options];
  return { kind, of, options, field, code, toJSON } as never;
}

/** For `with`: the row of `of` whose key is in a row's `field`, as a text or an integer. It is undefined if the user sees no such row. */
export function parent<
  In,
  Out,
  I extends Indexes,
  const Field extends string,
  W extends Relations<Out> = never,
>(
  of: Queryable<In, Out, I>,
  field: Field,
  options: WithOption<W> = {},
): Relation<'parent', Out, NoInfer<W>, NoInfer<Field>> {
  checkOptions('parent', options, PARENT_OPTIONS);
  return declare('parent', of, options, field);
}

/** For `with`: the first rows of `of` that have a row's key in the first field of an index. */
export function children<In, Out, I extends Indexes, W extends Relations<Out> = never>(
  of: Queryable<In, Out, I>,
  options: NoInfer<ChildOptions<In, I> | ChildOptions<Out, I>> & WithOption<W>,
): Relation<'children', Out, NoInfer<W>, never> {
  checkOptions('children', options, {
    ...CHILD_FILTER_OPTIONS,
    order: 'any',
    limit: 'any',
    with: 'any',
  });
  return declare('children', of, options);
}

/** For `with`: the number of the rows that `children` would find without a limit. A page gets none of them. */
export function childCount<In, Out, I extends Indexes>(
  of: Queryable<In, Out, I>,
  filter: NoInfer<ChildFilter<In, I> | ChildFilter<Out, I>>,
): Relation<'count', Out, never, never> {
  checkOptions('childCount', filter, CHILD_FILTER_OPTIONS);
  return declare('count', of, filter);
}
