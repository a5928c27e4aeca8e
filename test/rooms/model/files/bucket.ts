/** Makes the world's store of files behave like one behind a network: its calls take time, can fail, and end with their server. */
import type { BlobStore } from '@odradek/ports';
import type { RoomsWorld, SeededRandom } from '@odradek/simulator/testing/rooms';
import type { File } from './model.ts';

const DELAY_MS_MAX = 4;

export const isKeyOf = ({ room, ref }: File, key: string): boolean =>
  key.includes(`/${Buffer.from(room).toString('hex')}/${ref.id}/`);

export class Bucket {
  isFailing = false;
  /** A deletion waits for it. */
  beforeDeletion: ((keys: readonly string[]) => Promise<void>) | undefined;

  constructor(world: RoomsWorld, random: SeededRandom) {
    const { blobs, scheduler } = world;
    for (const node of world.servers) {
      const travel = async (): Promise<void> => {
        const { process } = node;
        await scheduler.sleep(random.below(DELAY_MS_MAX));
        if (!process?.isAlive) await new Promise(() => {});
        if (this.isFailing) throw new Error('the bucket is down');
      };
      node.blobs = {
        put: (key, chunks) => travel().then(() => blobs.put(key, chunks)),
        get: (key, range) => travel().then(() => blobs.get(key, range)),
        delete: async (keys) => {
          await this.beforeDeletion?.(keys);
          await travel();
          await blobs.delete(keys);
        },
        async *list(prefix) {
          await travel();
          yield* blobs.list(prefix);
        },
      } satisfies BlobStore;
    }
  }
}
