/**
 * Does for a write without a mutation what renamed-events.ts does for a call. Its value is stored as it is sent, so only a string
 * that is nothing but a former key is replaced. A key within a longer string or within binary data may be a user's text.
 */
import { utf8Encode } from '@odradek/protocol/utf8';
import type { AnyTopic } from '../../app/rules.ts';
import { keyInTable } from '../../queries/tables.ts';
import type { LogRecord } from '../log/log-record.ts';
import { KEYS_PER_ROW } from '../log/index-cursor.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import type { MaybePromise } from '../waiting.ts';
import type { Candidate } from './gate.ts';
import { READS_PER_RECORD, type Payer } from './metering.ts';
import {
  TOLD_KEYS_MAX,
  danglingAmong,
  eventKeysIn,
  missingIn,
  unknownAmong,
  waitForEvents,
  type NamedKey,
  type Naming,
} from './renamed-events.ts';
import { RepeatedEvents } from './repeated-events.ts';
import { isFarFromRestore } from './restore-signs.ts';
import type { WriteAge } from './seen-basis.ts';
import { isJson } from './validate-form.ts';
import type { WritePlan } from './write-plan.ts';

type Verdict = MaybePromise<Accepted | Refused>;

const QUOTE = 34;
const BACKSLASH = 92;

/** A write cannot get another key, because it has its turn, and its place in its page, by that key. */
export const KEY_OUTDATED: Refused = {
  errorName: 'Superseded',
  reason: 'the key of this write names an event that has got another key in a restore',
};

function isWholeString(topic: AnyTopic, value: Uint8Array, { key, at }: NamedKey): boolean {
  if (!isJson(topic)) return topic.value.format?.serde === 'string' && value.length === key.length;
  return value[at - 1] === QUOTE && value[at - 2] !== BACKSLASH && value[at + key.length] === QUOTE;
}

/** Calls `authorize` with the write that has the present keys. Fails as that does, or with `AwaitsLostWrite`. */
export function withPresentReferences(
  sender: Payer & WriteAge,
  plan: WritePlan,
  write: Candidate,
  row: LogRecord | undefined,
  authorize: (write: Candidate) => Verdict,
): Verdict {
  const { services, allowance } = sender;
  const { room, topic, key } = write;
  const { partition } = services.logs.logAt({ topic, partition: plan.partition });
  // A row that exists has brought its key from an earlier write.
  const inKey = row !== undefined || key === null ? [] : eventKeysIn(utf8Encode(key));
  const inValue = eventKeysIn(write.value);
  const inHeaders = write.headers.flatMap(({ value }) => eventKeysIn(value));
  const named = [...inKey, ...inValue, ...inHeaders];
  if (named.length === 0) return authorize(write);
  if (
    isFarFromRestore(partition, sender) &&
    RepeatedEvents.of(services).knowsAsUnchanged(named.map((it) => it.key))
  )
    return authorize(write);
  const onSearch = (keys: number): void =>
    allowance.take('work', keys / KEYS_PER_ROW / READS_PER_RECORD);
  const naming: Naming = { services, partition, room, write: sender, onSearch };

  async function decide(): Promise<Accepted | Refused> {
    const unknown = await unknownAmong(naming, named);
    if (unknown.size === 0) return authorize(write);
    const isRenamed = (it: NamedKey): boolean => unknown.get(it.key) !== undefined;
    if (inKey.some(isRenamed)) return KEY_OUTDATED;
    const value = write.value && Uint8Array.from(write.value);
    const whole = inValue.filter((it) => isWholeString(plan.table ?? plan.topic, value!, it));
    for (const it of whole) {
      const present = unknown.get(it.key);
      if (present !== undefined) value!.set(utf8Encode(keyInTable(present)), it.at);
    }
    const verdict = await authorize({ ...write, value });
    if ('reason' in verdict || value === null) return verdict;
    const missing = await danglingAmong(naming, missingIn(unknown));
    if ([...inKey, ...whole].some((it) => missing.includes(it.key))) await waitForEvents(naming);
    const kept = named.filter((it) => isRenamed(it) && !whole.includes(it));
    const keys = [...missing, ...kept.map((it) => it.key)].slice(0, TOLD_KEYS_MAX);
    if (keys.length > 0)
      services.warnings.warn(
        'a write stores the key of an event that its room lacks, as after a restore: if the event has returned or returns with a new key, that ends with the same 9 characters',
        { topic, room, key, keys },
        topic,
      );
    return verdict;
  }

  return decide();
}
