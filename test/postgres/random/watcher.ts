/** A page that has all rooms open. */
import type { AnyTopic } from '@odradek/rooms/app';
import { ROOMS, news, topics } from './app.ts';
import type { Host } from './site.ts';

export interface Watcher extends AsyncDisposable {
  /** The renders in which the balances of a room have not added up. */
  readonly halfTransfers: string[];
  /** By `TOPIC ROOM KEY`. */
  rows(): Record<string, unknown>;
  /** As the server reads them. */
  events(): Promise<number[]>;
}

export async function watch(host: Host): Promise<Watcher> {
  const page = await host.connectAs({ id: 'ann' });
  const halfTransfers: string[] = [];
  const views = ROOMS.flatMap((room) =>
    Object.values<AnyTopic>(topics).map((topic) => ({
      name: `${topic.name} ${room}`,
      store: page.room(room).rows(topic),
    })),
  );
  for (const { store } of views) store.subscribe(() => {});
  for (const room of ROOMS) {
    const accounts = page.room(room).rows(topics.accounts);
    accounts.subscribe(() => {
      const balances = Array.from(accounts.getSnapshot().rows.values(), (it) => it.value.balance);
      if (balances.reduce((sum, it) => sum + it, 0) !== 0)
        halfTransfers.push(`${room}: ${balances}`);
    });
  }
  return {
    halfTransfers,
    rows() {
      if (page.getSnapshot().connection === 'offline') page.resume();
      return Object.fromEntries(
        views.flatMap(({ name, store }) =>
          Array.from(store.getSnapshot().rows, ([key, { value }]) => [`${name} ${key}`, value]),
        ),
      );
    },
    async events() {
      const events: number[] = [];
      for (let before: number | undefined; ;) {
        const records = await host.room('team/0').read(news, { last: 1000, before });
        events.unshift(...records.map(({ value }) => value));
        if (records.length < 1000) return events;
        before = records[0]!.offset;
      }
    },
    [Symbol.asyncDispose]: () => page.close(),
  };
}
