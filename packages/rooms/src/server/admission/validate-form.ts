/** What is wrong with a write whoever sends it and whatever the room contains. */
import { VERSION_HEADER } from '@odradek/client/versions';
import { describeExcess } from '@odradek/ports/errors';
import { isUtf8, utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic, App } from '../../app/rules.ts';
import type { Call } from '../../mutations/call.ts';
import { keyInTable } from '../../queries/tables.ts';
import { REPLACES_HEADER, targetOf } from '../../records/changes.ts';
import { problemOfJson } from '../../records/json.ts';
import { RESERVED_HEADERS, problemOfKey } from '../../records/keys.ts';
import type { Content, Position } from '../../records/room-record.ts';
import type { FromPage, MessageOf, RefusalName } from '../../wire/messages.ts';
import type { Refused } from '../log/writes/write.ts';
import type { WritePlan } from './write-plan.ts';

export const HEADERS_MAX = 64;
/** These names wait in memory with the write, but do not count among the unanswered bytes. */
const REMOVED_CHARACTERS_MAX = 8 * 1024;

/** The event that a page edits or removes. The page names `own` if it has written the event itself. */
export interface Target {
  readonly position: Position;
  /** The position in the event's id, if that is another one. The event may have had it before a restore. */
  readonly first?: Position | undefined;
  readonly own: { readonly writer: string; readonly sequence: number } | undefined;
}

/** A lost event that was refused, and that the app now sends as a new write. */
export interface FormerEvent extends Position {
  /** Of the page's writes that have made it so far, the latest first. Changes that wait for the event name one of them. */
  readonly sequences: readonly number[];
}

/** What a page has sent. */
export type SentWrite = Omit<MessageOf<FromPage, 'write'>, 'type' | 'isCancelled'> &
  Content & {
    readonly call: Call | undefined;
    readonly target: Target | undefined;
    /** Of a lost write (provenance.ts). */
    readonly provenance?: string | undefined;
    readonly formerEvent?: FormerEvent | undefined;
  };

const TARGET =
  /^(-1|\d{1,15})@(-?[\d.]{1,24}) (?:([\w-]{1,40}):(\d{1,15})$|(\d{1,15})@([\d.]{1,24})$)?/;

/** Undefined unless the first header names an event. A write with a malformed one is refused for its reserved name. */
export function targetIn(content: Content): Target | undefined {
  if (content.headers[0]?.key !== REPLACES_HEADER) return undefined;
  const [, offset, timestampMs, writer, sequence, firstOffset, firstMs] =
    TARGET.exec(targetOf(content) ?? '') ?? [];
  if (offset === undefined) return undefined;
  const hasMoved = firstMs !== undefined && (firstOffset !== offset || firstMs !== timestampMs);
  return {
    position: { offset: Number(offset), timestampMs: Number(timestampMs) },
    ...(hasMoved && { first: { offset: Number(firstOffset), timestampMs: Number(firstMs) } }),
    own: writer === undefined ? undefined : { writer, sequence: Number(sequence) },
  };
}

export const MAY_NOT_WRITE = 'you may not write this record';

export const refused = (errorName: RefusalName, reason: string): Refused => ({ errorName, reason });

export const isJson = (topic: AnyTopic): boolean => topic.value.format?.serde === 'json';

export const noSuchTopic = (name: string): string => `the app has no topic ${JSON.stringify(name)}`;

export function problemOfWrite(
  app: App,
  { topic, table }: WritePlan,
  write: SentWrite,
): Refused | undefined {
  if (write.headers.length > HEADERS_MAX)
    return refused('InvalidRecord', `a record may have ${HEADERS_MAX} headers`);
  if (write.call !== undefined) return problemOfCall(app, topic, write);
  if (write.target !== undefined && topic.keep === 'latest')
    return refused('InvalidRecord', `${topic.name} has rows, not events: use \`update\``);
  const isRemoval = write.target !== undefined && write.value === null;
  // A write to a table that the app lacks waits for a server that can check it.
  const problem = isRemoval ? undefined : table && problemOfContent(app, table, write);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  if (write.removed !== undefined && (topic.keep !== 'latest' || write.value === null))
    return refused(
      'InvalidRecord',
      "only the fields of a row can be updated, in a topic with keep: 'latest'",
    );
  const removedLength = write.removed?.join('').length ?? 0;
  if (removedLength > REMOVED_CHARACTERS_MAX)
    return refused(
      'RecordTooLarge',
      describeExcess(
        'the list of removed fields',
        removedLength,
        'the fixed limit of an update',
        REMOVED_CHARACTERS_MAX,
        'characters',
      ),
    );
  return undefined;
}

function problemOfCall(app: App, topic: AnyTopic, write: SentWrite): Refused | undefined {
  const { key, value, headers, removed } = write;
  const { recordBytes, jsonDepth } = app.limits;
  if (value !== null && value.length > recordBytes)
    return refused(
      'RecordTooLarge',
      describeExcess('the call', value.length, 'limits.recordBytes', recordBytes),
    );
  const problem =
    topic.keep !== 'latest' || key !== null || removed !== undefined
      ? 'a call of a mutation needs a topic of rows, and has no key'
      : (problemOfHeaders(headers.slice(1)) ??
        (value === null ? undefined : problemOfJson(value, jsonDepth)));
  return problem === undefined ? undefined : refused('InvalidRecord', problem);
}

export function problemOfContent(
  app: App,
  topic: AnyTopic,
  { key, value, headers }: Content,
): string | undefined {
  if (topic.keep === 'latest' && (key === null || (key && !keyInTable(key))))
    return `${topic.name} has rows, so a record needs a key`;
  if (value === null && !topic.tombstones) return `a record of ${topic.name} needs a value`;
  return (
    (headers.length === 0 ? undefined : problemOfHeaders(headers)) ??
    (key === null ? undefined : problemOfKey(key)) ??
    problemOfValue(app, topic, value)
  );
}

function problemOfHeaders(headers: Content['headers']): string | undefined {
  let hasVersion = false;
  for (const { key, value } of headers) {
    if (!key.toLowerCase().startsWith(RESERVED_HEADERS)) continue;
    if (key !== VERSION_HEADER) return `headers that begin with "${RESERVED_HEADERS}" are reserved`;
    if (hasVersion || value === null || !/^[1-9]\d{0,15}$/.test(utf8Decode(value)))
      return `a record may have one header ${VERSION_HEADER}, with a number from 1 on`;
    hasVersion = true;
  }
  return undefined;
}

function problemOfValue(app: App, topic: AnyTopic, value: Uint8Array | null): string | undefined {
  if (value === null) return undefined;
  if (isJson(topic)) return problemOfJson(value, app.limits.jsonDepth);
  const isText = topic.value.format?.serde === 'string';
  return isText && !isUtf8(value) ? 'the value is not UTF-8' : undefined;
}
