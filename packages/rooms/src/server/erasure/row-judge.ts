/** Asks the app's function what becomes of a row. That runs where `eraseAuthor` was called. */
import { lifted, versionOf, withVersion } from '@odradek/client/versions';
import { rethrowAppError } from '@odradek/ports/errors';
import type { AnyTopic } from '../../app/rules.ts';
import { tableOfRecord } from '../../app/tables.ts';
import { RowCodec } from '../../mutations/row-codec.ts';
import { splitName } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { admitEncoded } from '../admission/app-writes.ts';
import { withNumbersOf } from '../admission/exact-numbers.ts';
import { isJson } from '../admission/validate-form.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { AuthoredRow, EraseOptions } from './api.ts';

export type RowPolicy = NonNullable<EraseOptions['rows']>[string];

export interface RowCase {
  readonly row: Omit<AuthoredRow, 'value'>;
  readonly storedKey: string;
  readonly record: RoomRecord | undefined;
}

export type RowVerdict = 'erase' | 'keep' | Accepted;

export async function judgeRow(
  services: Services,
  policy: RowPolicy,
  { row, storedKey: key, record }: RowCase,
): Promise<RowVerdict> {
  if (typeof policy !== 'function') return policy;
  const [name] = splitName(row.topic);
  const topic = tableOfRecord(services.app, name, key);
  // As in a mutation, what the function passes back unchanged is not converted again.
  const codec = topic && new RowCodec(topic.value);
  const old = topic && record && (await valueOf(topic, codec!, key, record));
  const isNewer = topic && record && versionOf(record) > (topic.version ?? 1);
  let refusal: Error | undefined;
  const given: AuthoredRow = { ...row, value: old };
  // A function that goes only by authors and keys can decide about such a row, too.
  if (isNewer)
    Object.defineProperty(given, 'value', {
      get() {
        refusal = new Error(
          `eraseAuthor: a newer version of the app has written ${JSON.stringify(row.key)} of ${row.topic} in ${row.room}, so its value cannot be read: erase with that version`,
        );
        throw refusal;
      },
    });
  const answer = await (async () => policy(given))().catch(rethrowAppError);
  if (refusal) throw refusal;
  if (answer === 'erase' || answer === 'keep') return answer;
  if (answer?.value === undefined || answer.value === null || topic === undefined)
    throw new RangeError(
      `rows.${row.topic} must return 'keep', 'erase' or, for a topic of this app, { value }`,
    );
  const bytes = await codec!.encode(key, answer.value);
  const value =
    old !== undefined && record?.value && isJson(topic)
      ? withNumbersOf(record.value, bytes)
      : bytes;
  const headers = withVersion([], topic.version ?? 1);
  return admitEncoded(services, { topic: name, room: row.room, key, value, headers });
}

async function valueOf(
  topic: AnyTopic,
  codec: RowCodec,
  key: string,
  record: RoomRecord,
): Promise<unknown> {
  if (versionOf(record) > (topic.version ?? 1)) return undefined;
  try {
    return await codec.decode(key, lifted(topic, record).value!);
  } catch {
    // A row that does not fit its topic must be erasable, too.
    return undefined;
  }
}
