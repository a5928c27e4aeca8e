/**
 * Erases what one author has written. The index has neither replaced rows nor their authors, so the logs are read. In each
 * room the tombstones come before the mark, so that repeating a broken erasure finds the rest.
 */
import { Admin, type Cluster } from '@odradek/client';
import { featureLevel } from '@odradek/client/internals';
import { storedTopic, timeOf } from '../operator/stored-topic.ts';
import type { AuthorErasure, EraseOptions } from './api.ts';
import { erasureMark, ownerOf } from './log/change-marks.ts';
import { readOnward } from './log/read-onward.ts';
import type { Services } from './services.ts';
import { requestErasure } from './erasure/delete-room.ts';
import { topicOf } from './server-room.ts';
import type { RoomLog } from './log/writes/appender.ts';

const FEATURE = 'odradek.erase.author.version';
const WRITES_PER_STEP = 500;

export async function eraseAuthor(
  services: Services,
  cluster: Cluster,
  author: string,
  { except = [] }: EraseOptions,
): Promise<AuthorErasure> {
  if (typeof author !== 'string' || author === '')
    throw new RangeError('eraseAuthor takes the id of a user, as a string');
  const spared = except.map((topic) => topicOf(services, topic).name);
  const remaining: AuthorErasure['remaining'][number][] = [];
  let total = 0;
  for (const topic of await services.otherTopics.followAll()) {
    if (spared.includes(topic)) continue;
    let [records, rooms] = [0, 0];
    for (const log of services.logs.partitionsOf(topic)) {
      const found = await eraseIn(services, log, author);
      [records, rooms] = [records + found.records, rooms + found.rooms];
    }
    total += records;
    if (rooms === 0) continue;
    if (!(await requestErasure(cluster, topic)))
      remaining.push({ topic, records, until: await endOfRetention(cluster, topic) });
    else if ((await featureLevel(cluster, FEATURE)) === 0)
      remaining.push({ topic, records, until: 'all brokers are upgraded, and you erase again' });
  }
  return { isErased: remaining.length === 0, records: total, remaining };
}

async function eraseIn(
  { logs, serverWriter }: Services,
  log: RoomLog,
  author: string,
): Promise<{ readonly records: number; readonly rooms: number }> {
  const { partition } = log;
  await partition.sync();
  const end = partition.nextOffset;
  const rooms = new Set<string>();
  let count = 0;
  for (let from = partition.logStart; from < end;) {
    const { records, next } = await readOnward(partition, from);
    const rows: (() => Promise<void>)[] = [];
    for (const record of records) {
      const { room, key, offset, value, mark } = record;
      if (offset >= end || ownerOf(record) !== author) continue;
      // No server would see a write to a room in another partition than its own.
      if (room === '' || logs.of(partition.client.topic, room) !== log) continue;
      // A replica may have passed over an earlier mark that it did not know yet.
      if (value !== null || mark === 'erased') rooms.add(room);
      if (value === null) continue;
      count++;
      if (partition.hasRows && key)
        rows.push(() =>
          serverWriter.change(log, room, key, (_, row) =>
            row?.offset === offset ? null : undefined,
          ),
        );
    }
    await inSteps(rows, (remove) => remove());
    from = next;
  }
  // A later row has no tombstone, so it has to stay in the files.
  const mark = erasureMark(partition.hasRows ? end : undefined);
  await inSteps([...rooms], (room) => serverWriter.append(log, { room, key: null, author }, mark));
  return { records: count, rooms: rooms.size };
}

async function inSteps<T>(
  items: readonly T[],
  write: (item: T) => Promise<unknown>,
): Promise<void> {
  for (let at = 0; at < items.length; at += WRITES_PER_STEP)
    await Promise.all(items.slice(at, at + WRITES_PER_STEP).map(write));
}

async function endOfRetention(cluster: Cluster, topic: string): Promise<string> {
  const { isCompacted, keptMs } = await storedTopic(cluster, new Admin(cluster), topic);
  if (isCompacted) return 'compaction removes them, after a week at the earliest';
  return keptMs < Infinity
    ? `their retention ends: the topic keeps records ${timeOf(keptMs)}`
    : 'you delete the topic, which keeps its records for ever';
}
