/** `odradek files copy`. */
import { openStoreForCommand } from '@odradek/node/files';
import { copyStore } from '@odradek/rooms/operator/files';
import { EXIT_OK, UsageError, type World } from '../../host/world.ts';
import { formatBytes, plural, printMessage } from '../../output/messages.ts';
import { Progress } from '../../output/progress.ts';

export async function copy(world: World, from: string, to: string): Promise<number> {
  if (from === '' || to === '') throw new UsageError('the name of a store cannot be empty');
  const source = await openStoreForCommand(from, world.environment, { writes: false });
  const target = await openStoreForCommand(to, world.environment, { writes: true, mayBeNew: true });
  if (source.location === target.location) throw new UsageError('these are the same store');
  const progress = new Progress(world);
  let count = 0;
  let sizeBytes = 0;
  const done = (): string => `copied ${plural(count, 'object')}, ${formatBytes(sizeBytes)}`;
  await copyStore(source.blobs, target.blobs, (bytes) => {
    count++;
    sizeBytes += bytes;
    progress.update(done);
  }).finally(() => progress.end());
  await printMessage(world, `${done()}, to ${target.location}`);
  return EXIT_OK;
}
