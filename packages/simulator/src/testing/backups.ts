/** Copies the disk of a world's only broker, and puts the copy back. */
import { isOutdatedByRestore, isWorthCopying } from '@odradek/rooms/operator/files';
import type { RoomsWorld } from '../rooms/rooms-world.ts';
import { WALL_ORIGIN_MS } from '../time/virtual-clock.ts';

/** Stops the broker and the room servers, and starts them again after the work. */
export async function whileStopped(
  world: RoomsWorld,
  work: () => Promise<void>,
  keepsServers = false,
): Promise<void> {
  const [broker] = world.brokers;
  for (const server of keepsServers ? [] : world.gateways) server.kill();
  broker!.stop();
  await world.until(() => broker!.state === 'down');
  await world.result(work());
  if (keepsServers) broker!.start();
  else await world.start();
}

const folderOf = (key: string): string => key.slice(0, key.lastIndexOf('/'));

/**
 * Returns the function that takes one topic, or one of its partitions, back to its present records, while all others keep theirs.
 * An unclean election on Apache Kafka has that result, and so does a restore of single topics.
 */
export async function backUpTopic(
  world: RoomsWorld,
  topic: string,
  partition?: number,
): Promise<() => Promise<void>> {
  const { disk } = world.brokers[0]!;
  // With later checkpoints the broker would notice the loss, and refuse the partition.
  const isOfTopic = ({ name }: { readonly name: string }): boolean =>
    (partition === undefined
      ? folderOf(name).replace(/-\d+$/, '') === topic
      : folderOf(name) === `${topic}-${partition}`) || /^[^/]*checkpoint$/.test(name);
  const files = new Map<string, Uint8Array>();
  await whileStopped(world, async () => {
    const volume = disk.memory.mount();
    for (const { name } of (await volume.list('')).filter(isOfTopic))
      files.set(name, (await volume.readSmall(name))!);
    await volume.close();
  });
  return () =>
    whileStopped(world, async () => {
      const volume = disk.memory.mount();
      for (const { name } of (await volume.list('')).filter(isOfTopic)) await volume.remove(name);
      for (const [name, bytes] of files) await volume.replace(name, bytes);
      await volume.close();
    });
}

/**
 * Returns the function that restores the backup. As the command does, that deletes the store of rooms, and keeps newer files.
 * With `isLogOnly`, it leaves the store of files as it is. With `isNoted`, the broker knows the time of the restore.
 * With `keepsServers`, the room servers run on during the restore.
 */
export async function backUp(
  world: RoomsWorld,
  {
    isLogOnly = false,
    isNoted = false,
    keepsServers = false,
  }: Partial<Record<'isLogOnly' | 'isNoted' | 'keepsServers', boolean>> = {},
): Promise<() => Promise<void>> {
  const { disk } = world.brokers[0]!;
  const files = new Map<string, Uint8Array>();
  const blobs: typeof world.blobs.objects = new Map();
  await whileStopped(world, async () => {
    for (const [key, object] of world.blobs.objects)
      if (!isLogOnly && isWorthCopying(key)) blobs.set(key, object);
    const volume = disk.memory.mount();
    for (const { name } of await volume.list('')) files.set(name, (await volume.readSmall(name))!);
    await volume.close();
  });
  return () =>
    whileStopped(
      world,
      async () => {
        for (const node of world.brokers) {
          node.disk.replace();
          if (isNoted) node.restoredMs = WALL_ORIGIN_MS + Math.ceil(world.scheduler.nowMs);
        }
        for (const { store } of keepsServers ? [] : world.servers) store.lose();
        const restored = new Set(Array.from(blobs.keys(), folderOf));
        for (const key of isLogOnly ? [] : world.blobs.objects.keys())
          if (isOutdatedByRestore(key, restored.has(folderOf(key))))
            world.blobs.objects.delete(key);
        for (const [key, object] of blobs) world.blobs.objects.set(key, object);
        const volume = disk.memory.mount();
        for (const [name, bytes] of files) await volume.replace(name, bytes);
        await volume.close();
      },
      keepsServers,
    );
}
