/** A room with messages and rows, whose server can be taken back to a backup of its start. */
import { mutation, sharedIdOf, topic } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { RoomWrite } from '@odradek/rooms/client';
import { backUp } from './backups.ts';
import { ClientPage, watched } from './client-page.ts';
import { startBoard } from './test-board.ts';

export const TRIP = 'trip/1';
/** Longer than a write waits for a lost one. */
const PATIENCE_MS = 70_000;

export const chat = topic<string, string>('chat', { keep: 'forever', partitions: 1 });
export const kids = topic<string, Record<string, unknown>>('kids', {
  keep: 'latest',
  partitions: 1,
});

export const board = mutation('board', {
  topic: kids,
  run: async (tx) => tx.set('amy', { ...(await tx.get('amy')), isOnBoard: true }),
});

export async function startTrip({ hasView = false } = {}) {
  /** The type and the shared id of each write that the handler has got. */
  const handled: string[] = [];
  const yes = (): boolean => true;
  const app = defineApp({
    topics: { chat, kids },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'trip/:id': {
        read: yes,
        write: { chat: yes, kids: yes },
        mutations: [board],
        edit: { chat: yes },
        remove: { chat: yes },
        ...(hasView && { view: { kids: yes } }),
      },
    },
    handlers: {
      log: { topic: 'chat', handle: (it) => void handled.push(`${it.type} ${sharedIdOf(it)}`) },
    },
  });
  const world = await startBoard(app, { seed: 1, servers: 1 });
  const server = () => world.servers[0]!.server!;
  const restoreLog = await backUp(world, { isNoted: true });
  const pages: ClientPage[] = [];
  const leave = (): void => pages.forEach((page) => page.setOffline(true));

  return {
    ...{ world, server, handled, leave },
    events: () => world.result(server().room(TRIP).read(chat)),
    rows: async () =>
      Object.fromEntries(
        (await world.result(server().room(TRIP).read(kids))).map((it) => [it.key, it.value]),
      ),
    /** How often the broker's files have the text. */
    async countInFiles(text: string): Promise<number> {
      await world.wait(3000);
      const files = [...world.brokers[0]!.disk.memory.files.values()];
      const texts = files.map((file) => Buffer.from(file.read(0, file.sizeBytes)).toString());
      return texts.join('\n').split(text).length - 1;
    },
    logged: (): string =>
      world.trace
        .lastLines('s1')
        .map(({ text }) => text)
        .join('\n'),
    async accepted(write: Promise<RoomWrite>): Promise<void> {
      const outcome = await world.result(write.then((it) => it.settled()));
      if (outcome.state !== 'sent') throw new Error(`the write is ${outcome.state}`);
      await world.wait(1000);
    },
    /** All pages are offline afterwards, and by default another record has the offset of the first lost message. */
    async restore({ isOffsetTaken = true } = {}): Promise<void> {
      leave();
      await restoreLog();
      if (isOffsetTaken)
        await world.result(server().room('trip/2').publish(chat, { value: 'elsewhere' }));
    },
    async open(user: string) {
      const page = new ClientPage(world, user);
      pages.push(page);
      const front = page.front();
      const refusals: string[] = [];
      front.onRefused(({ errorName }) => refusals.push(errorName));
      await page.lead();
      const room = front.room(TRIP);
      const timeline = watched(room.timeline(chat));
      await world.until(() => front.getSnapshot().connection === 'online');
      return {
        ...{ page, front, room, refusals },
        messages: () => timeline().messages,
        async comeBack(): Promise<void> {
          page.setOffline(false);
          await world.wait(PATIENCE_MS);
        },
      };
    },
  };
}
