/** Takes a change of a database through the gate. */
import { versionOf, withVersion } from '@odradek/client/versions';
import { isEventTable, tableOfRecord } from '../../app/tables.ts';
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { problemOfKey, problemOfRoom } from '../../records/keys.ts';
import { isGuardedRow } from './basis.ts';
import { warnOfDroppedColumns } from './dropped-fields-warning.ts';
import { validate, type Origin, type Validated } from './gate.ts';
import { isJson } from './validate-form.ts';
import { WRITERS } from './writers.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import type { OutsideChange } from './outside-change.ts';
import { longNumbersIn, withQuoted, type LongNumber } from './long-numbers.ts';

/** So many numbers of a value are tried one by one, if its schema does not take all as strings. */
const TRIALS_MAX = 16;

type Verdict = OutsideChange | string;

export function validateChange(
  services: Services,
  room: string,
  topic: string,
  change: OutsideChange,
): MaybePromise<Verdict> {
  const problem = problemOfRoom(room);
  if (problem !== undefined || change.call || change.isVoid) return problem ?? change;
  // The database does not know which rooms have views.
  if (change.isAnew && !isGuardedRow({ services, room, topic }, change.key!))
    return validateChange(services, room, topic, { ...change, isAnew: false });
  const table = tableOfRecord(services.app, topic, change.key);
  if (table === undefined) return ofUnknownTable(services, topic, change);
  const key = isEventTable(table) && isNewEvent(change) ? `${change.key}0` : change.key;
  // The value of a table's row is JSON already, so only a schema or a migration has a reason to parse it.
  const isEncoded = change.isOfTable && isJson(table) && change.version === (table.version ?? 1);
  const origin: Origin = {
    services,
    isUntimed: true,
    onDropped: (written, kept) => warnOfDroppedColumns(services, table, written, kept),
  };
  const check = (value: Uint8Array | null): MaybePromise<Verdict> => {
    const write = { topic, room, key, value, headers: withVersion([], change.version), isEncoded };
    return andThen(validate(WRITERS.app, origin, write), change, verdictOf);
  };
  const { value } = change;
  const numbers = value && isJson(table) ? longNumbersIn(value) : [];
  if (numbers.length === 0) return check(value);
  return withMostQuoted(numbers, (quoted) => check(withQuoted(value!, quoted)));
}

/** For a change to a topic of rows. */
export const isNewEvent = ({ key, value, isOfTable }: OutsideChange): boolean =>
  !isOfTable && value !== null && !!key && keyInTable(key) === '';

/** This server may be the last of a deploy. A synced row is tried again, and what was published is stored unchecked. */
function ofUnknownTable({ warnings }: Services, topic: string, change: OutsideChange): Verdict {
  const table = joinName(topic, tableOfKey(change.key));
  if (change.isOfTable && change.value !== null) return `the app has no table ${table}`;
  warnings.warn('a database writes to a table that the app lacks: add it to `topics`', {
    table,
  });
  return isNewEvent(change)
    ? change
    : (problemOfKey(keyInTable(change.key!) && change.key!) ?? change);
}

function verdictOf(change: OutsideChange, result: Validated | Refused): Verdict {
  if ('reason' in result) return result.reason;
  const { content } = result;
  if (content.value === change.value) return change;
  return { ...change, value: content.value, version: versionOf(content) };
}

async function withMostQuoted(
  numbers: readonly LongNumber[],
  check: (quoted: readonly LongNumber[]) => MaybePromise<Verdict>,
): Promise<Verdict> {
  const ofAll = await check(numbers);
  if (typeof ofAll !== 'string') return ofAll;
  const integers = numbers.filter(({ kind }) => kind === 'integer');
  for (const least of [numbers.filter(({ kind }) => kind !== 'fraction'), integers]) {
    let best = await check(least);
    if (typeof best === 'string') continue;
    const quoted = new Set(least);
    for (const number of numbers.filter((it) => !quoted.has(it)).slice(0, TRIALS_MAX)) {
      quoted.add(number);
      const verdict = await check(numbers.filter((it) => quoted.has(it)));
      if (typeof verdict === 'string') quoted.delete(number);
      else best = verdict;
    }
    return best;
  }
  const ofNone = await check([]);
  if (integers.length === 0 || typeof ofNone === 'string') return ofNone;
  return `${ofAll}. JavaScript would round ${integers[0]!.digits.slice(0, 40)}, so it is sent as a string: cast its column to text, and let the schema take a string`;
}
