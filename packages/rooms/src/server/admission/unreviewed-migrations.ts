/**
 * Trials can show that a migration leaks a hidden field, but never that it does not. So the developer is told of each
 * function that can read a hidden field and set a shown one, until the view says that it was reviewed.
 */
import { changesTo } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Services } from '../services.ts';
import { fieldsReadBy } from './fields-read.ts';
import type { Choice } from './filled-fields.ts';
import { isAmong, namesAt, trailOf, versionsWithFunctions } from './migrated-names.ts';

const UNREVIEWED =
  'the function of a migration can read a field that a view hides, so users may get what it computes from it: hide the computed fields too, or decide that users may see them, and then add `reviewedVersion` with this version to what the view returns';

const VERDICTS_MAX = 256;

/** A function of a migration that gets whole rows. */
export interface RowFunction {
  readonly version: number;
  /** The field that it sets, if it is in `add`. Any other function can set every field. */
  readonly sets: string | undefined;
  /** As `fieldsReadBy`. */
  readonly reads: readonly string[] | undefined;
}

interface Review {
  readonly functions: readonly RowFunction[];
  /** The verdicts that have been looked at. */
  readonly verdicts: Set<string>;
  readonly reported: Set<RowFunction>;
}

const reviewsByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, WeakMap<object, Review>>();

export function rowFunctionsOf(topic: AnyTopic): RowFunction[] {
  return versionsWithFunctions(topic).flatMap((version) => {
    const { add = {}, value } = changesTo(topic, version);
    return [...Object.entries(add), [undefined, value] as const].flatMap(([sets, it]) =>
      typeof it === 'function'
        ? { version, sets, reads: fieldsReadBy(it as () => unknown, sets === undefined) }
        : [],
    );
  });
}

/** A server reports each function once. `id` stands for the kind and the names of the choice. */
export function warnOfUnreviewed(
  { warnings }: Pick<Services, 'warnings'>,
  topic: AnyTopic,
  choice: Choice,
  id: string,
): void {
  const { version = 1 } = topic;
  const { reviewedVersion = 1 } = choice;
  if (reviewedVersion >= version) return;
  const { functions, verdicts, reported } = reviewOf(topic, warnings);
  if (reported.size === functions.length || verdicts.has(id + reviewedVersion)) return;
  if (verdicts.size >= VERDICTS_MAX) verdicts.clear();
  verdicts.add(id + reviewedVersion);
  for (const [at, it] of functions.entries()) {
    if (it.version <= reviewedVersion || reported.has(it)) continue;
    const reads = exposedBy(topic, it, choice);
    if (reads === undefined) continue;
    reported.add(it);
    const fields = { topic: topic.name, version: it.version, reads, sets: it.sets ?? 'any field' };
    warnings.warn(UNREVIEWED, fields, `${topic.name} ${at}`);
  }
}

function reviewOf(topic: AnyTopic, server: object): Review {
  const reviews = reviewsByTopic.get(topic) ?? new WeakMap<object, Review>();
  reviewsByTopic.set(topic, reviews);
  if (!reviews.has(server))
    reviews.set(server, {
      functions: rowFunctionsOf(topic),
      verdicts: new Set(),
      reported: new Set(),
    });
  return reviews.get(server)!;
}

/** Names the hidden fields that the function can read. Undefined if it is harmless for this choice. */
function exposedBy(
  topic: AnyTopic,
  { version, sets, reads }: RowFunction,
  { kind, names }: Choice,
): string | undefined {
  const named = names.flatMap((name) => namesAt(trailOf(topic, name), version));
  const isListed = (name: string): boolean => named.includes(name) || isAmong(topic, name, names);
  // `except` hides the added field. `only` either hides it, or lists it, which is the developer's decision.
  if (sets !== undefined && (kind === 'only' || isListed(sets))) return undefined;
  if (reads === undefined) return kind === 'only' || names.length > 0 ? 'any field' : undefined;
  const hidden = reads.filter((name) => isListed(name) === (kind === 'except'));
  return hidden.length > 0 ? [...new Set(hidden)].join(', ') : undefined;
}
