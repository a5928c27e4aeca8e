/**
 * What a log has stopped showing. A program that may be a preview or an earlier version of the app must not bring that back.
 * It holds only digests, because each log also publishes it with its claims.
 */
import { crc32cJs } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import { tableOfKey } from '@odradek/rooms/bridges';
import { isSameAudience, keyOf, showsSame, textOf } from '../tables/declarations.ts';
import type { Definition } from '../tables/declarations.ts';
import { partsOf, type Part, type Shape } from '../tables/parts.ts';

const FORMER_MAX = 50;
export const HIDDEN_MAX = 1000;

/** Of one topic. Earlier versions lack some of these. */
export interface History {
  /** The definitions that were replaced. */
  readonly former?: readonly number[];
  /** The columns, fields and rooms that a change has taken from an audience, and no later one has given back. */
  readonly hidden?: readonly number[];
  /** The parts that have replaced others, and may conceal something. Nobody can tell whether a further one is wider. */
  readonly limits?: readonly number[];
  /** Set once `hidden` has had to drop a part. Each new part then counts as hidden. */
  readonly isIncomplete?: boolean;
}

/** What a log shows of a topic, and has shown. */
export interface Shown extends History {
  readonly definitions: readonly Definition[];
}

/** By the `table_name` of an audience. */
export type Shapes = ReadonlyMap<string, Shape>;

export const digestOf = (text: string): number => crc32cJs(utf8Encode(text)) >>> 0;

function digestedParts(definition: Definition | undefined, shapes: Shapes): Map<number, Part> {
  if (definition === undefined) return new Map();
  return new Map(
    partsOf(definition, shapes.get(definition.table_name)).map((part) => [
      digestOf(JSON.stringify([keyOf(definition), part.kind, part.text])),
      part,
    ]),
  );
}

/** The parts that an audience gains and loses if it gets other options. */
function compare(
  before: Definition | undefined,
  after: Definition | undefined,
  shapes: Shapes,
): Record<'gained' | 'lost', [number, Part][]> {
  const earlier = digestedParts(before, shapes);
  const later = digestedParts(after, shapes);
  return {
    gained: [...later].filter(([digest]) => !earlier.has(digest)),
    lost: [...earlier].filter(([digest]) => !later.has(digest)),
  };
}

const counterpartIn = (all: readonly Definition[], one: Definition): Definition | undefined =>
  all.find((it) => isSameAudience(it, one));

export function historyAfter(
  before: Shown | undefined,
  definitions: readonly Definition[],
  shapes: Shapes,
): History {
  const { former = [], hidden = [], limits = [], definitions: earlier = [] } = before ?? {};
  const replaced = earlier.filter((one) => !definitions.some((it) => showsSame(it, one)));
  const nowHidden = new Set(hidden);
  const nowLimits = new Set(limits);
  for (const one of replaced) {
    const { gained, lost } = compare(one, counterpartIn(definitions, one), shapes);
    for (const [digest, { kind }] of lost) if (kind !== 'frame') nowHidden.add(digest);
    if (lost.length > 0)
      for (const [digest, { mayConceal }] of gained) if (mayConceal) nowLimits.add(digest);
  }
  const present = new Set(definitions.flatMap((it) => [...digestedParts(it, shapes).keys()]));
  const stillHidden = [...nowHidden].filter((it) => !present.has(it));
  return {
    former: [...former, ...replaced.map((it) => digestOf(textOf(it)))].slice(-FORMER_MAX),
    hidden: stillHidden.slice(-HIDDEN_MAX),
    // A part can come back, as when a change is taken back.
    limits: [
      ...[...nowLimits].filter((it) => !present.has(it)).slice(-FORMER_MAX),
      ...[...nowLimits].filter((it) => present.has(it)),
    ],
    ...((before?.isIncomplete || stillHidden.length > HIDDEN_MAX) && { isIncomplete: true }),
  };
}

/** Whether a change has replaced these options. */
export const hasShown = ({ former = [] }: History, definition: Definition): boolean =>
  former.includes(digestOf(textOf(definition)));

/** Whether the log first had `one` before it first had `other`. It must have had `one`. */
export function cameBefore({ former = [] }: History, one: Definition, other: Definition): boolean {
  const otherAt = former.indexOf(digestOf(textOf(other)));
  return otherAt < 0 || former.indexOf(digestOf(textOf(one))) < otherAt;
}

/** False if these options only take fields from what the log shows. */
export const mayShowMore = (shown: Shown, wanted: Definition, shapes: Shapes): boolean =>
  compare(counterpartIn(shown.definitions, wanted), wanted, shapes).gained.length > 0;

/** How these options may bring back what the log has stopped showing, or undefined if they do not. */
export function whyHidden(shown: Shown, wanted: Definition, shapes: Shapes): string | undefined {
  // A new audience could bring it to the readers of another one.
  const hasSameReaders = (it: Definition): boolean =>
    it.table_name === wanted.table_name &&
    it.room === wanted.room &&
    tableOfKey(it.name) === tableOfKey(wanted.name);
  const others = counterpartIn(shown.definitions, wanted)
    ? []
    : shown.definitions.filter(hasSameReaders);
  return [wanted, ...others]
    .map(({ name }) => whyHiddenInAudience(shown, { ...wanted, name }, shapes))
    .find((reason) => reason !== undefined);
}

function whyHiddenInAudience(shown: Shown, wanted: Definition, shapes: Shapes): string | undefined {
  const { hidden = [], limits = [] } = shown;
  if (hasShown(shown, wanted)) return 'the rooms have had these options before';
  const { gained, lost } = compare(counterpartIn(shown.definitions, wanted), wanted, shapes);
  if (gained.length === 0) return undefined;
  const [, returning] = gained.find(([digest]) => hidden.includes(digest)) ?? [];
  if (returning) return `an earlier change has taken out \`${returning.text}\``;
  const [, lifted] = lost.find(([digest]) => limits.includes(digest)) ?? [];
  if (lifted) return `an earlier change may have hidden something with \`${lifted.text}\``;
  return shown.isIncomplete ? 'earlier changes have taken out too much to remember' : undefined;
}
