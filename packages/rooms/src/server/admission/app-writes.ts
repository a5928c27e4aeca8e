/** Encodes what the app's server code or a backend writes, and takes it through the gate. */
import { RecordTooLarge, SchemaMismatch, toRecord, type OutgoingMessage } from '@odradek/client';
import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import type { AnyTopic } from '../../app/rules.ts';
import { storingTopicOf } from '../../app/tables.ts';
import { encodePatch } from '../../client/front/messages.ts';
import { keyInTable } from '../../queries/tables.ts';
import { withoutReceived } from '../../records/changes.ts';
import { decodeRecords } from '../../wire/records.ts';
import { NO_HEADERS, type LogRecord } from '../log/log-record.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { convertedIn, whyConvertedTwice } from './converted-twice.ts';
import { warnOfDroppedField } from './dropped-fields-warning.ts';
import { ParsedJson, withNumbersOf } from './exact-numbers.ts';
import { tableOfWrite, validate, type Candidate, type Validated } from './gate.ts';
import { isJson, refused } from './validate-form.ts';
import { WRITERS } from './writers.ts';

export interface Admitted extends Accepted {
  /** Set if the schema converts a part of the value, so that it must be compared with what it replaces (converted-twice.ts). */
  readonly isConverted?: true;
}

export const valueIn = (given: unknown): unknown =>
  given instanceof ParsedJson ? given.value : given;

const exact = (topic: AnyTopic, given: unknown, bytes: Uint8Array | null): Uint8Array | null =>
  bytes && given instanceof ParsedJson && isJson(topic)
    ? withNumbersOf(given.source, bytes)
    : bytes;

/**
 * Takes a stored key. Fails with `SchemaMismatch` or `RecordTooLarge`. The result needs a promise only if the schema does.
 * Its value is not the app's array, because listeners may keep it, and the app may reuse its own.
 */
export function admitMessage(
  services: Services,
  topic: AnyTopic,
  room: string,
  key: string | null,
  { value: given, headers: named }: Pick<OutgoingMessage<string, unknown>, 'value' | 'headers'>,
): MaybePromise<Admitted> {
  const record = toRecord(topic, { key, value: valueIn(given), headers: named }, true);
  return whenKnown(record, ({ value = null, headers = NO_HEADERS }) => {
    const validated = validateEncoded(services, {
      topic: storingTopicOf(topic).name,
      room,
      key,
      value: exact(topic, given, owned(topic, value)),
      headers: headers.length === 0 ? headers : withoutReceived(headers),
    });
    return whenKnown(validated, (verdict) => {
      if ('reason' in verdict) return acceptedIn(verdict);
      warnOfDroppedField(services, topic, valueIn(given), verdict);
      const isConverted = convertedIn(services, topic, verdict).length > 0;
      return isConverted ? { ...acceptedIn(verdict), isConverted } : acceptedIn(verdict);
    });
  });
}

/** The serdes of JSON and text make a new array each time. */
function owned({ value: codec }: AnyTopic, bytes: Uint8Array | null): Uint8Array | null {
  const serde = codec.format?.serde;
  return bytes === null || serde === 'json' || serde === 'string' ? bytes : new Uint8Array(bytes);
}

/** As `admitMessage`, for a value that the topic's codec has made. */
export const admitEncoded = (services: Services, write: Candidate): MaybePromise<Accepted> =>
  whenKnown(validateEncoded(services, write), acceptedIn);

function validateEncoded(
  services: Services,
  { topic, room, key, value, headers }: Candidate,
): MaybePromise<Validated | Refused> {
  const write = { topic, room, key, value, headers, isEncoded: true };
  return validate(WRITERS.app, { services, isUntimed: true }, write);
}

function acceptedIn(verdict: Validated | Refused): Accepted {
  if ('reason' in verdict)
    throw new (verdict.errorName === 'RecordTooLarge' ? RecordTooLarge : SchemaMismatch)(
      verdict.reason,
    );
  return { value: verdict.content.value, headers: verdict.content.headers };
}

/** Takes a stored key. */
export function encodeUpdate(
  topic: AnyTopic,
  room: string,
  key: string,
  fields: unknown,
): Candidate {
  const { body, removed } = encodePatch(topic, keyInTable(key), valueIn(fields));
  const { value, headers } = decodeRecords(body!)[0]!;
  return {
    topic: storingTopicOf(topic).name,
    room,
    key,
    value: exact(topic, fields, value),
    headers,
    removed,
  };
}

export async function admitUpdate(
  services: Services,
  update: Candidate,
  row: LogRecord | undefined,
): Promise<Accepted | Refused> {
  const verdict = await validate(WRITERS.app, { services }, update, row);
  if ('content' in verdict) {
    const table = tableOfWrite(services.app, update);
    const converted = convertedIn(services, table, verdict, true);
    return (await whyConvertedTwice(services, table, converted, row)) ?? verdict.content;
  }
  return verdict.errorName === 'InvalidRecord'
    ? refused('SchemaMismatch', verdict.reason)
    : verdict;
}
