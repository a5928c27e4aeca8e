/** Compares each reader of a firm with the model. */
import { count, preloadedQuery, type RoomMessage } from '@odradek/rooms';
import { expect } from 'vitest';
import { ask, audit, orders, parts } from './app.ts';
import type { Device } from './device.ts';
import { answerTo, apply, secretsOf, seenBy, type Person, type Question } from './model.ts';
import type { Site } from './site.ts';

/** By then a page has asked about the copies that it does not use. */
const CHECKED_MS = 8000;

/** By then the members of a dead server are gone. */
const GONE_MS = 15_000;

const pairsOf = <V>(rows: Iterable<Pick<RoomMessage<V>, 'key' | 'value'>>): [string, V][] =>
  Array.from(rows, ({ key, value }) => [key!, value]);

/** Returns how many answers with rows it has compared. */
export function expectPage(device: Device): number {
  const { person, room, isOnline, outbox } = device;
  const firm = structuredClone(device.copy);
  for (const { change } of outbox) apply(firm, change, person, true);
  const who = `${person.id}${isOnline ? '' : ' offline'}`;
  expect(device.page.errors.map(String), `for ${who}`).toEqual([]);
  if (device.hasAll)
    expect(
      new Map(pairsOf(room.rows(device.orders).getSnapshot().rows.values())),
      `for ${who}`,
    ).toEqual(firm.orders);
  // Other stored answers may be of any age.
  if (device.isEarlier || device.queries.some(({ isCurrent }) => !isCurrent)) return 0;

  const used = pairsOf(room.rows(parts).getSnapshot().rows.values());
  expect(new Map(used.map(([key, value]) => [key, value.used])), `for ${who}`).toEqual(firm.used);
  expect(
    device
      .lastEvents()
      .getSnapshot()
      .rows.map(({ value }) => value),
    `for ${who}`,
  ).toMatchObject(firm.audit.slice(-3).reverse());
  expect(count(room, audit).getSnapshot().count, `for ${who}`).toBe(firm.audit.length);
  return device.queries.filter(({ question, limit, ...stores }) => {
    const subject = `${who}, ${JSON.stringify(question)} up to ${limit}`;
    const all = answerTo(question, firm.orders);
    const { rows, ...state } = stores.rows.getSnapshot();
    if (outbox.length === 0)
      expect(state, `for ${subject}`).toMatchObject({
        isReady: true,
        isComplete: true,
        hasMore: all.length > limit,
      });
    if (state.isComplete) expect(pairsOf(rows), `for ${subject}`).toEqual(all.slice(0, limit));
    expect(stores.count.getSnapshot(), `for ${subject}`).toMatchObject({
      count: all.length,
      isComplete: true,
    });
    return state.isComplete && all.length > 0;
  }).length;
}

export async function expectServer(
  { firm, room }: Site,
  question: Question,
  user: Person,
): Promise<void> {
  const subject = `${user.id}, ${JSON.stringify(question)}`;
  const all = answerTo(question, firm.orders);
  const seen = answerTo(question, seenBy(user, firm).orders);
  const [asked, forUser] = [question as never, { ...question, user } as never];
  const preloaded = await room.preload(orders, { user, query: asked });
  const first = preloadedQuery(undefined, orders, preloaded, asked).getSnapshot();
  expect(
    {
      code: {
        rows: pairsOf(await room.query(orders, asked)),
        count: await room.count(orders, asked),
      },
      mutation: (await room.mutate(ask, question, { user })).value,
      forUser: {
        rows: pairsOf(await room.query(orders, forUser)),
        count: await room.count(orders, forUser),
      },
      preload: { rows: pairsOf(first.rows), hasMore: first.hasMore },
    },
    `for ${subject}`,
  ).toEqual({
    code: { rows: all.slice(0, question.limit), count: all.length },
    mutation: { rows: all.slice(0, question.limit), count: all.length },
    forUser: { rows: seen.slice(0, question.limit), count: seen.length },
    preload: { rows: seen.slice(0, question.limit), hasMore: seen.length > question.limit },
  });
}

export async function expectPresence({ world, devices }: Site): Promise<void> {
  const online = devices.filter(({ isOnline }) => isOnline);
  const expected = online
    .map(({ person }) => person.id)
    .sort()
    .join();
  const differing = (): string[] =>
    online
      .map(({ room }) =>
        room.presence
          .getSnapshot()
          .map(({ user }) => user.id)
          .sort()
          .join(),
      )
      .filter((it) => it !== expected);
  await world.scheduler.run(world.scheduler.nowMs + GONE_MS, () => differing().length === 0);
  expect(differing(), `beside ${expected}`).toEqual([]);
}

export async function expectCleanStorage(site: Site, device: Device): Promise<true> {
  await site.settle();
  await site.world.wait(CHECKED_MS);
  await site.settle();
  const visible = secretsOf(device.copy);
  const stored = await device.storedSecrets();
  expect(
    stored.filter((it) => !visible.includes(it)),
    `stored by ${device.person.id}`,
  ).toEqual([]);
  return true;
}

/** The office sees a part and its event in the same render, or neither. */
export function watchRenders({ world, devices }: Site, device: Device): void {
  if (device !== devices[0]) return;
  const stores = [device.room.rows(parts), count(device.room, audit)] as const;
  const check = (): void => {
    const [stock, events] = [stores[0].getSnapshot(), stores[1].getSnapshot()];
    const used = [...stock.rows.values()].reduce((sum, { value }) => sum + value.used, 0);
    if (!device.isCutOff && stock.completeAtMs && events.completeAtMs && used !== events.count)
      world.violate(`a render has ${used} used parts and ${events.count} events`);
  };
  for (const store of stores) store.subscribe(check);
}
