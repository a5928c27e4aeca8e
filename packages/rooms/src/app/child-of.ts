/** Declares a view that depends on a parent row. */
import type { FieldOf, Queryable } from '../queries/api.ts';
import type { AnyTopic, User, ViewRule, ViewedRow, Visibility } from './rules.ts';

/** What the rule of `childOf` decides about. */
export interface ChildRow<Value, P, Parent> extends ViewedRow<Value, P> {
  /** The user may see this row. `value` has all its fields, also those that the parent's view hides. */
  readonly parent: Pick<ViewedRow<Parent, P>, 'key' | 'value' | 'author'>;
}

/** How the rows of a table find their parents. */
export interface ParentLink {
  readonly parent: AnyTopic;
  /** The child's field that holds the key of its parent. */
  readonly field: string;
  /** The app's own function, if it has passed one. */
  readonly rule?: ((...args: never[]) => unknown) | undefined;
}

// oxlint-disable-next-line typescript/no-explicit-any -- the rule gets only what a parent's schema returns
type Unchecked = any;

/**
 * Returns a view that shows a row exactly if the user may see its parent. The parent is the row of `parent` whose key is in
 * the child's `field`. Both must be in the same topic, and the child needs an index that begins with `field`. A row whose
 * parent is missing is hidden. `rule` can hide more, as any view can, and also gets the parent.
 *
 * TypeScript knows the type of `user` in `rule` if an earlier rule of the app has that parameter, as the parent's view
 * usually does. Otherwise give it a type.
 *
 * @throws RangeError when an argument is invalid
 *
 * @example
 * ```js
 * import { childOf, defineApp, table, topic } from 'odradek/app';
 *
 * const issues = topic('issues', { keep: 'latest' });
 * const comments = table(issues, 'comments', { indexes: { byIssue: ['issue'] } });
 *
 * export const app = defineApp({
 *   topics: { issues, comments },
 *   authenticate: () => ({ id: 'ann' }), // from the request's cookie
 *   rooms: {
 *     'project/:id': {
 *       read: () => true,
 *       view: {
 *         issues: (user, { author }) => author === user.id,
 *         comments: childOf(issues, 'issue'),
 *       },
 *     },
 *   },
 * });
 * ```
 */
export function childOf<U extends User, P, In, Out, Parent>(
  parent: Queryable<Unchecked, Parent>,
  field: NoInfer<FieldOf<Out>>,
  rule?: (user: U, row: NoInfer<ChildRow<Out, P, Parent>>) => NoInfer<Visibility<In>>,
): ViewRule<U, P, In, Out> {
  if (parent?.keep !== 'latest' || typeof field !== 'string' || field === '')
    throw new RangeError(
      "childOf needs a topic of rows or a table, and the name of the field that has the parent's key, as in childOf(issues, 'issue')",
    );
  if (rule !== undefined && typeof rule !== 'function')
    throw new RangeError('the third argument of childOf must be a function');
  const view: ViewRule<U, P, In, Out> = (user, row) => {
    // The server has not looked for the parent, because another function calls this one.
    if (!('parent' in row))
      throw new TypeError('the result of childOf must itself be the view of a table');
    return rule === undefined || rule(user, row as ChildRow<Out, P, Parent>);
  };
  const parentLink: ParentLink = { parent, field, rule };
  return Object.assign(view, { parentLink });
}

/** Undefined unless the view is a result of `childOf`. */
export const parentLinkOf = (view: unknown): ParentLink | undefined =>
  (view as { readonly parentLink?: ParentLink } | undefined)?.parentLink;
