/** The app on a device, in a page or in Node. Each caller passes its own version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';
import type { OpenRoomsOptions, Rooms } from '../../../packages/web/src/rooms/page-api.ts';

export interface Card {
  readonly list: string;
  readonly votes: number;
  readonly text: string;
}

export function declare({ mutation, table, topic }: typeof Product) {
  const cards = topic('cards', {
    keep: 'latest',
    partitions: 1,
    indexes: { byList: ['list'], byVotes: ['votes'] },
  });
  const notes = table(cards, 'notes');
  const vote = mutation('vote', {
    topic: cards,
    args: 'json',
    async run(tx, key) {
      const { votes } = (await tx.get(key as string)) as Card;
      await tx.update(key as string, { votes: votes + 1 });
    },
  });
  return { cards, notes, vote };
}

/** `shop` is the room with the queries. Of `whole` the device reads all rows, and its load of `cut` is interrupted. */
function storesOf(product: typeof Product, rooms: Rooms, shopName: string) {
  const { count, query } = product;
  const { cards, notes, vote } = declare(product);
  const shop = rooms.room(shopName);
  const ofList = (list: string) => ({ index: 'byList', where: { list } });
  const stores = {
    window: () => query(shop, cards, { ...ofList('a'), limit: 3 }),
    count: () => count(shop, cards, ofList('b')),
    table: () => shop.rows(notes),
    plain: () => rooms.room('whole').rows(cards),
    cut: () => rooms.room('cut').rows(cards),
    smallerWindow: () => query(shop, cards, { ...ofList('a'), limit: 2 }),
    otherIndex: () => query(shop, cards, { index: 'byVotes', limit: 20 }),
    inTable: () => query(shop, notes, { key: { in: ['n1'] } }),
    inPlain: () => query(rooms.room('whole'), cards, { ...ofList('b'), limit: 2 }),
    inCut: () => query(rooms.room('cut'), cards, { ...ofList('a'), limit: 1 }),
  };
  return { stores, vote: (key: string) => shop.mutate(vote, key) };
}

export type StoreName = keyof ReturnType<typeof storesOf>['stores'];

interface Snapshot {
  readonly completeAtMs?: number | undefined;
  readonly isComplete?: boolean;
  readonly error?: unknown;
  readonly count?: number;
  readonly rows?: { values(): Iterable<{ readonly key: unknown; readonly value: unknown }> };
  readonly progress?: { readonly loaded: number } | undefined;
}

interface Store {
  subscribe(listener: () => void): () => void;
  getSnapshot(): Snapshot;
}

/** For example "a0:1 a1:0" for two cards with their votes, or "a0:1 ?" if the answer is not complete. */
function textOf(snapshot: Snapshot): string {
  const { completeAtMs, isComplete = completeAtMs !== undefined, error, count, rows } = snapshot;
  if (error) return 'error';
  const all = [...(rows?.values() ?? [])].map((it) => `${it.key}:${(it.value as Card).votes}`);
  if (rows instanceof Map) all.sort();
  const parts = count !== undefined || all.length > 20 ? [count ?? all.length] : all;
  return [...parts, ...(isComplete ? [] : ['?'])].join(' ');
}

export function deviceOf(
  product: typeof Product,
  openRooms: (options: OpenRoomsOptions) => Promise<Rooms>,
) {
  const problems: string[] = [];
  const watched = new Map<StoreName, Store>();
  const onError = (error: unknown): void => void problems.push(String(error));
  let rooms: Rooms;
  let parts: ReturnType<typeof storesOf>;
  return {
    onError,
    async open(url: string, shop: string): Promise<void> {
      rooms = await openRooms({ name: 'shop', user: 'ann', url, onError });
      parts = storesOf(product, rooms, shop);
      watched.clear();
    },
    watch(names: readonly StoreName[]): void {
      for (const name of names) {
        const store = parts.stores[name]() as Store;
        store.subscribe(() => {});
        watched.set(name, store);
      }
    },
    vote: async (key: string): Promise<void> => void (await parts.vote(key)),
    shown: () => ({
      ...Object.fromEntries([...watched].map(([name, it]) => [name, textOf(it.getSnapshot())])),
      pending: rooms.getSnapshot().pending,
      problems: [...problems, ...rooms.getSnapshot().problems],
    }),
    loadedOfCut: (): number => watched.get('cut')!.getSnapshot().progress?.loaded ?? 0,
    connection: (): string => rooms.getSnapshot().connection,
    resume: (): void => rooms.resume(),
    signOut: async (): Promise<void> => void (await rooms.signOut()),
    close: (): Promise<void> => rooms.close(),
  };
}

type Local = ReturnType<typeof deviceOf>;

/** A device in this process, or in a page. */
export type Device = {
  readonly [Name in keyof Local]: (
    ...values: Parameters<Local[Name]>
  ) => ReturnType<Local[Name]> | Promise<Awaited<ReturnType<Local[Name]>>>;
};
