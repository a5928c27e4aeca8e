/** Reads and writes one of Odradek's IndexedDB databases without a pause. It posts a message when all its loops have had an answer. */
import { openIndexedDbVolume } from '@odradek/storage/indexeddb';
import { Snapshots } from '../../packages/state/src/snapshots.ts';
import { RoomDatabase } from '../../packages/web/src/rooms/room-database.ts';

type Step = () => Promise<unknown>;

const USERS = {
  async volume(name: string): Promise<Step[]> {
    const volume = await openIndexedDbVolume({ name, lockWaitMs: 60_000 });
    const file = await volume.open('log');
    return [() => file.append([new Uint8Array(100)]), () => volume.list('')];
  },
  async rooms(name: string): Promise<Step[]> {
    const { transact } = new RoomDatabase(name);
    return [
      () => transact('strict', async (it) => it.put('trial', 0, 0)),
      () => transact('read', (it) => it.get('trial', 0)),
    ];
  },
  async snapshots(name: string): Promise<Step[]> {
    const snapshots = new Snapshots(name);
    const info = { position: { topicId: 'topic', partitions: [] }, atMs: Date.now() };
    return [
      () => snapshots.save('sum', info, new Map([[0, 1]]), undefined, true),
      () => snapshots.load('sum'),
    ];
  },
};

export interface BusyTask {
  readonly kind: keyof typeof USERS;
  readonly name: string;
}

async function run({ kind, name }: BusyTask): Promise<void> {
  const steps = await USERS[kind](name);
  await Promise.all(steps.map((step) => step()));
  postMessage('busy');
  await Promise.all(
    steps.map(async (step) => {
      for (;;) await step();
    }),
  );
}

addEventListener('message', ({ data }: MessageEvent<BusyTask>) => {
  run(data).catch((error: unknown) => postMessage(String(error)));
});
