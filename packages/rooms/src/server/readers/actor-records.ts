/** The records of durable actors have more than pages may see. Their kind says what a user gets. */
import { utf8Encode } from '@odradek/protocol/core';
import type { ActorKind, User } from '../../app/rules.ts';
import { REMOVED_HEADER } from '../../records/actors.ts';
import { LogRecord, NO_HEADERS } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { MaybePromise } from '../waiting.ts';
import type { Recipient } from './recipient.ts';

/** It takes the place of a record, so that a page finds no gap. */
const HIDDEN = /*@__PURE__*/ utf8Encode('{"type":"odradek.hidden"}');

/** Without a view, all pages get the same. */
const forAll = /*@__PURE__*/ new WeakMap<LogRecord, LogRecord>();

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

/** As `shownTo`, for the page's present user. It waits only if the kind has a view. */
export function shownToPage(
  page: Recipient,
  kind: ActorKind,
  topic: string,
): MaybePromise<(record: LogRecord) => LogRecord> {
  const user = kind.options.view === undefined ? undefined : page.user();
  return user instanceof Promise
    ? user.then((it) => shownTo(page.services, kind, topic, it))
    : shownTo(page.services, kind, topic, user);
}

const isRemoval = ({ key }: { readonly key: string }): boolean => key === REMOVED_HEADER;
