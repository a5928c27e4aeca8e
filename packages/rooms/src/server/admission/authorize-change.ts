/** Decides about a page's edit or removal of an event. */
import { versionOf } from '@odradek/client/versions';
import { changeMark } from '../log/change-marks.ts';
import { currentEvent } from '../log/current-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { writerKeyOf, type LogRecord } from '../log/log-record.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { ServerOutdated, type Accepted, type Refused } from '../log/writes/write.ts';
import { authorizeWrite, shownToRule, type Sender } from './authorize-write.ts';
import { refused, type PageWrite, type Target } from './validate-form.ts';

/** The lane cannot judge an earlier write again while this one waits, so the wait has to end. */
const EARLIER_WRITE_MS = 1000;

export interface ChangeSender extends Sender {
  readonly author: string;
  /** Whether an earlier write of this page still waits here. */
  isUnanswered(writer: string, sequence: number): boolean;
}

/** Fails as `authorizeWrite` does. */
export async function authorizeChange(
  sender: ChangeSender,
  write: PageWrite,
  target: Target,
): Promise<Accepted | Refused> {
  const { services, asker, allowance } = sender;
  const { room, value, headers } = write;
  const topic = services.app.topics.get(write.topic)!;
  const rules = services.app.rulesOf(room)!;
  const verb = value === null ? 'remove' : 'edit';
  const usualReason = `you may not ${verb} this event`;
  const checkVersion = (record: PageWrite | LogRecord): void => {
    if (versionOf(record) > (topic.version ?? 1))
      throw new ServerOutdated(`${topic.name} has a newer version than on this server`);
  };
  checkVersion(write);
  const rule = rules[verb]?.get(topic.name);
  if (rule === undefined) return refused('NotAllowed', usualReason);
  const event = await find(sender, services.logs.of(topic.name, room).partition, room, target);
  if (event === undefined) return refused('EventMissing', 'the event does not exist any more');
  checkVersion(event);
  allowance.take('work', 1 + event.sizeBytes / BYTES_PER_RECORD);
  const { key } = event;
  if (value !== null) {
    const asNew = await authorizeWrite(sender, { ...write, key }, undefined);
    if ('reason' in asNew) return asNew;
  }
  const subject = {
    ...{ room, params: rules.params },
    previous: { ...(await shownToRule(services, topic, event)), key },
    value: value && (await shownToRule(services, topic, event.with({ value, headers }))).value,
  };
  const user = await sender.user();
  const invoke = (): ReturnType<typeof rule> => rule(user, subject);
  const question = { rule, room, usualReason, about: event.offset, invoke };
  const reason = await asker.whyRefused('write', question);
  return reason === undefined ? changeMark(event, write) : refused('NotAllowed', reason);
}

async function find(
  sender: ChangeSender,
  partition: FollowedPartition,
  room: string,
  { position, own }: Target,
): Promise<LogRecord | undefined> {
  const isAnswered = (): boolean => !own || !sender.isUnanswered(own.writer, own.sequence);
  if (!(await partition.changes.until(isAnswered, EARLIER_WRITE_MS)))
    throw new Error('the event is not stored yet');
  // The page may know the event, or its removal, from a server that is ahead of this one.
  await partition.sync();
  // The page's own event may have been pending, or have got another offset after a restore.
  const written =
    own &&
    (await partition.ask((index) =>
      index.write(room, writerKeyOf(sender.author, own.writer), own.sequence),
    ));
  if (typeof written === 'object') return currentEvent(partition, room, written.offset);
  const event = await currentEvent(partition, room, position.offset);
  return event?.timestampMs === position.timestampMs ? event : undefined;
}
