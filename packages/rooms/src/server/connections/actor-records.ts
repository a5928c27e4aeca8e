/** The records of durable actors have more than pages may see. Their kind says what a user gets, and which version a user may send. */
import { utf8Encode } from '@odradek/protocol/core';
import type { ActorKind, App, User } from '../../app/rules.ts';
import {
  ACTOR_TOPICS,
  ACTOR_VERSION_HEADER,
  REMOVED_HEADER,
  versionInHeader,
} from '../../records/actors.ts';
import type { Content } from '../../records/room-record.ts';
import { LogRecord, NO_HEADERS } from '../log/log-record.ts';
import { ServerOutdated } from '../log/writes/write.ts';
import type { Services } from '../services.ts';

/** It takes the place of a record, so that a page finds no gap. */
const HIDDEN = /*@__PURE__*/ utf8Encode('{"type":"odradek.hidden"}');

/** Without a view, all pages get the same. */
const forAll = /*@__PURE__*/ new WeakMap<LogRecord, LogRecord>();

export const kindOfTopic = ({ actors }: App, topic: string): ActorKind | undefined =>
  topic.startsWith(ACTOR_TOPICS)
    ? actors?.find(({ topics }) => topics.state.name === topic || topics.events.name === topic)
    : undefined;

/** An event of a newer version waits in the page's outbox. In the topic, any user could make an actor wait with one. */
export function checkActorVersion(
  app: App,
  { topic, headers }: Content & { readonly topic: string },
): void {
  const kind = headers.length === 0 ? undefined : kindOfTopic(app, topic);
  if (kind === undefined) return;
  const { version = 1 } = kind.options;
  if (
    headers.some(
      ({ key, value }) => key === ACTOR_VERSION_HEADER && versionInHeader(value) > version,
    )
  )
    throw new ServerOutdated(`${kind.name} has version ${version} on this server`);
}

/** Only a kind with a view needs the user. */
export function shownTo(
  { warnings }: Services,
  kind: ActorKind,
  topic: string,
  user: User | undefined,
): (record: LogRecord) => LogRecord {
  const cache = kind.options.view === undefined ? forAll : undefined;
  return (record) => {
    const { room, author, offset, timestampMs } = record;
    if (record.value === null) return record;
    const known = cache?.get(record);
    if (known !== undefined) return known;
    const { value, error } = kind.forPage(topic, { room, author, value: record.value }, user);
    if (error !== undefined) warnings.warn('pages cannot be shown an actor', { room, error });
    if (value === record.value) return record;
    const blank = { offset, timestampMs, key: null, value: null, headers: NO_HEADERS };
    const shown = Object.assign(
      new LogRecord(blank),
      value === undefined
        ? { room, key: record.key, value: HIDDEN, headers: record.headers.filter(isRemoval) }
        : { ...record, value },
    );
    cache?.set(record, shown);
    return shown;
  };
}

const isRemoval = ({ key }: { readonly key: string }): boolean => key === REMOVED_HEADER;
