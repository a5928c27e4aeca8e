/** Deletes a room in every topic, and asks the cluster to erase its records. */
import type { Cluster } from '@odradek/client';
import type { RoomLog } from '../log/writes/appender.ts';
import { removeActor } from './remove-actor.ts';
import type { Services } from '../services.ts';
import { erasesRows, requestErasure } from './files.ts';
import { eraseErrors } from './stored-errors.ts';
import { rowsIn } from '../log/room-rows.ts';

const ROWS_PER_STEP = 500;

export async function deleteRoom(
  services: Services,
  cluster: Cluster,
  room: string,
): Promise<{ readonly isErased: boolean }> {
  const { logs, otherTopics } = services;
  const topics = await otherTopics.followAll();
  await removeActor(services, topics, room);
  const all = [...topics.map((topic) => logs.of(topic, room)), logs.state];
  const erased = await Promise.all(all.map((log) => deleteIn(services, cluster, log, room)));
  const errors = await eraseErrors(services, (failure) => failure.room === room);
  const mayHaveResults = topics.some((topic) => logs.of(topic, room).partition.hasRows);
  if (errors > 0 || mayHaveResults) erased.push(await erasesRows(cluster));
  return { isErased: erased.every(Boolean) };
}

/** Resolves with false if the cluster cannot erase records. */
export async function deleteIn(
  services: Services,
  cluster: Cluster,
  log: RoomLog,
  room: string,
): Promise<boolean> {
  const { serverWriter } = services;
  const { partition } = log;
  // The mark hides the rows that are written meanwhile, too, so they also need tombstones.
  const written = new Set<string>();
  const unlisten = partition.listen(room, {
    onRecord({ key, value }) {
      if (partition.hasRows && key && value !== null) written.add(key);
    },
    onDeleted() {},
  });
  await markDeleted(services, log, room).finally(unlisten);
  const keys = [...written];
  while (keys.length > 0)
    await Promise.all(
      keys
        .splice(0, ROWS_PER_STEP)
        .map((key) =>
          serverWriter.change(log, room, key, (value) => (value === undefined ? null : undefined)),
        ),
    );
  const isErased = await requestErasure(cluster, partition.client.topic);
  await partition.whenErased();
  return isErased;
}

async function markDeleted(services: Services, log: RoomLog, room: string): Promise<void> {
  const { serverWriter } = services;
  const { partition } = log;
  await partition.sync();
  // Kafka programs and compaction know only tombstones. They come first, so that repeating a broken deletion finds the rest.
  for await (const records of partition.hasRows ? rowsIn(partition, room) : []) {
    const tombstone = { value: null, headers: [] };
    // A Kafka program's row whose key is only the room has the key '' here.
    await Promise.all(
      records.map(({ key }) =>
        serverWriter.append(log, { room, key: key || null, author: null }, tombstone),
      ),
    );
  }
  await serverWriter.append(
    log,
    { room, key: '', author: null },
    { value: null, headers: [], mark: 'deleted' },
  );
}
