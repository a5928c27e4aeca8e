/** Deletes a room in every topic, and asks the cluster to erase its records. */
import type { RoomLog } from '../log/writes/appender.ts';
import { eraseFilesOfRoom } from './attachments.ts';
import { listFilesOfRoom, listIndexedFiles } from './listed-files.ts';
import { lacksItsFiles, postpone } from './postponed-files.ts';
import { makeSpace } from './make-space.ts';
import { removeActor } from './remove-actor.ts';
import type { Services } from '../services.ts';
import { eraseOlder } from './single-records.ts';
import { erasesEvents, erasesRows, requestErasure } from './files.ts';
import { eraseGivenOfRoom } from './given-versions.ts';
import { eraseErrors } from './stored-errors.ts';
import {
  Overtaken,
  isBeingDeleted,
  type RoomDeletion,
  type UnfinishedErasures,
} from './unfinished.ts';
import type { Accepted } from '../log/writes/write.ts';
import { rowsIn } from '../log/room-rows.ts';
import { inSteps } from './steps.ts';

const ROWS_PER_STEP = 500;

export async function deleteRoom(
  services: Services,
  unfinished: UnfinishedErasures,
  room: string,
): Promise<{ readonly isErased: boolean }> {
  const topics = await services.otherTopics.followAll();
  await removeActor(services, topics, room);
  const ends = await Promise.all(
    logsOf(services, topics, room).map(async ({ partition }) => {
      const offset = await partition.endOffset();
      return { topic: partition.client.topic, topicId: partition.topicId, offset };
    }),
  );
  const deletion: RoomDeletion = { type: 'room', room, ends };
  return unfinished.during(deletion, () => finishDeletion(services, deletion, topics, false));
}

/**
 * It can be repeated at any time, because it leaves alone each topic in which the room was deleted since it began.
 * The topics do not wait for each other, so a store that is being built delays only its own topic and the result.
 *
 * @param isLate - nobody waits for it any more. It then takes nothing that is newer.
 */
export async function finishDeletion(
  services: Services,
  { room, ends }: RoomDeletion,
  topics: readonly string[],
  isLate = true,
): Promise<{ readonly isErased: boolean }> {
  if (await lacksItsFiles(services)) await listFilesOfRoom(services, topics, room);
  const all = logsOf(services, topics, room);
  const deletions = all.map(async (log) => {
    const { client, topicId } = log.partition;
    const end = ends.find((it) => it.topic === client.topic && it.topicId === topicId);
    // The topic is newer than the deletion. Or it was created again, and a store that was loading has just noticed.
    if (end === undefined && isLate) return true;
    if (services.whyFull && !isLate) await makeSpace(log.partition, room);
    if (services.files && log !== services.logs.state)
      await listIndexedFiles(services, log.partition, room, end?.offset);
    return deleteIn(services, log, room, end?.offset, isLate);
  });
  // A late attempt does all that it can before it reports a topic with newer records.
  if (isLate) await Promise.allSettled(deletions);
  const eraseFiles = async (): Promise<boolean> => {
    if (services.files) {
      const isErased = await eraseFilesOfRoom(services, topics, room, {
        sparesReferenced: true,
        ends,
        isStillWanted: async () => !isLate || isBeingDeleted(services, room),
      });
      if (!isErased) await postpone(services, { type: 'room', room, sparesReferenced: true });
      return isErased;
    }
    if (!(await lacksItsFiles(services))) return true;
    // Nothing has held up uploads since an interrupted deletion began.
    await postpone(services, { type: 'room', room, ...(isLate && { sparesReferenced: true }) });
    return false;
  };
  const erased = await Promise.all(deletions).catch(async (error: unknown) => {
    if (error instanceof Overtaken) await eraseFiles();
    throw error;
  });
  const errors = await eraseErrors(services, (failure) => failure.room === room);
  if ((await eraseGivenOfRoom(services, topics, room, ends)) > 0)
    erased.push(await requestErasure(services.cluster, services.logs.state.partition.client.topic));
  const mayHaveResults = topics.some((topic) => services.logs.of(topic, room).partition.hasRows);
  if (errors > 0 || mayHaveResults) erased.push(await erasesRows(services.cluster));
  erased.push(await eraseFiles());
  // The stores come last, so that one that cannot be written leaves nothing in the log.
  const stores = all.map(({ partition }) => partition.whenErased());
  await services.storeWaits.unlessDiskHangs(Promise.all(stores));
  return { isErased: erased.every(Boolean) };
}

const logsOf = ({ logs }: Services, topics: readonly string[], room: string): RoomLog[] => [
  ...topics.map((topic) => logs.of(topic, room)),
  logs.state,
];

/**
 * Writes nothing once the room has a deletion mark at the offset `since` or later. Resolves with false if the cluster
 * cannot erase records. The store erases its rows soon afterwards.
 */
export async function deleteIn(
  services: Services,
  log: RoomLog,
  room: string,
  since = Infinity,
  isLate = false,
): Promise<boolean> {
  const { cluster, serverWriter } = services;
  const { partition } = log;
  // The listener would otherwise hear all the old records with which a store is built.
  await partition.sync();
  // The mark hides the rows that are written meanwhile, too, so they also need tombstones.
  const written = new Set<string>();
  const unlisten = partition.listen(room, {
    onRecord({ key, value }) {
      if (partition.hasRows && key && value !== null) written.add(key);
    },
  });
  await partition
    .despiteDamage(() => markDeleted(services, log, room, since, isLate))
    .finally(unlisten);
  await inSteps(
    [...written],
    (key) =>
      serverWriter.change(log, room, key, (value) => (value === undefined ? null : undefined)),
    ROWS_PER_STEP,
  );
  return requestErasure(cluster, partition.client.topic);
}

async function markDeleted(
  services: Services,
  log: RoomLog,
  room: string,
  since: number,
  isLate: boolean,
): Promise<void> {
  const { partition } = log;
  const { serverWriter, cluster } = services;
  const isDeleted = (): Promise<boolean> =>
    partition.ask(({ rooms }) => rooms.get(room).deletedAt >= since);
  /** Whether a record that is newer than the deletion has this key. For the key of the mark, any record counts. */
  const hasNewer = (key: string | null): Promise<boolean> =>
    partition.ask(async ({ rows, events }) => {
      if (key !== '') return (rows.get(room, key ?? '')?.record.offset ?? -1) >= since;
      const later = { after: since - 1, before: Infinity };
      if (partition.hasRows) return rows.between(room, later, { count: 1 }).rows.length > 0;
      return (await events.offsets(room, later, 1, 'oldest')).length > 0;
    });
  // Another server's deletion mark makes the writer decide again.
  const append = (key: string | null, content: Accepted): Promise<unknown> =>
    serverWriter.submit(log, 0, {
      room,
      key,
      author: null,
      needsPrevious: isLate && Boolean(key),
      decide: async () =>
        (await isDeleted()) || (isLate && (await hasNewer(key))) ? { offset: -1 } : content,
    });
  if (await isDeleted()) return;
  // Kafka programs and compaction know only tombstones. They come first, so that repeating a broken deletion finds the rest.
  for await (const records of partition.hasRows ? rowsIn(partition, room) : []) {
    // A Kafka program's row whose key is only the room has the key '' here.
    await Promise.all(records.map(({ key }) => append(key || null, { value: null, headers: [] })));
  }
  await append('', { value: null, headers: [], mark: 'deleted' });
  if (!isLate || (await isDeleted())) return;
  await eraseOlder(services, log, room, since);
  if (!(await (partition.hasRows ? erasesRows : erasesEvents)(cluster)))
    throw new Overtaken(
      `the room has newer records in ${partition.client.topic}, and the brokers cannot erase single ones: call delete() again to erase all`,
    );
}
