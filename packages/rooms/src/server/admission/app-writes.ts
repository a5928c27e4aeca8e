/** Encodes what the app's server code or a backend writes, and takes it through the gate. */
import { RecordTooLarge, SchemaMismatch, toRecord, type OutgoingMessage } from '@odradek/client';
import type { AnyTopic } from '../../app/rules.ts';
import { storingTopicOf } from '../../app/tables.ts';
import { encodePatch } from '../../client/front/messages.ts';
import { keyInTable } from '../../queries/tables.ts';
import { decodeRecords } from '../../wire/records.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { ParsedJson, withNumbersOf } from './exact-numbers.ts';
import { validate, type Candidate } from './gate.ts';
import { isJson, refused } from './validate-form.ts';
import { WRITERS } from './writers.ts';

export const valueIn = (given: unknown): unknown =>
  given instanceof ParsedJson ? given.value : given;

const exact = (topic: AnyTopic, given: unknown, bytes: Uint8Array | null): Uint8Array | null =>
  bytes && given instanceof ParsedJson && isJson(topic)
    ? withNumbersOf(given.source, bytes)
    : bytes;

/** Takes a stored key. Rejects with `SchemaMismatch` or `RecordTooLarge`. */
export async function admitMessage(
  services: Services,
  topic: AnyTopic,
  room: string,
  { key = null, value: given, headers: named }: OutgoingMessage<string, unknown>,
): Promise<Accepted> {
  const { value = null, headers = [] } = await toRecord(topic, {
    key,
    value: valueIn(given),
    headers: named,
  });
  return admitEncoded(services, {
    topic: storingTopicOf(topic).name,
    room,
    key,
    value: exact(topic, given, value),
    headers,
  });
}

/** As `admitMessage`, for a value that the topic's codec has made. */
export async function admitEncoded(services: Services, encoded: Candidate): Promise<Accepted> {
  const write = { ...encoded, isEncoded: true };
  const verdict = await validate(WRITERS.app, { services, isUntimed: true }, write);
  if ('reason' in verdict)
    throw new (verdict.errorName === 'RecordTooLarge' ? RecordTooLarge : SchemaMismatch)(
      verdict.reason,
    );
  return { value: verdict.content.value, headers: verdict.content.headers };
}

/** Takes a stored key. */
export async function encodeUpdate(
  topic: AnyTopic,
  room: string,
  key: string,
  fields: unknown,
): Promise<Candidate> {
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
  if ('content' in verdict) return verdict.content;
  return verdict.errorName === 'InvalidRecord'
    ? refused('SchemaMismatch', verdict.reason)
    : verdict;
}
