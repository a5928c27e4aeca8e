/** Compares each reader of a firm with the model. */
import { count, preloadedQuery, type RoomMessage } from '@odradek/rooms';
import { expect } from 'vitest';
import { featuresOf } from '../refinements.ts';
import { ask, audit, orders, parts } from './app.ts';
import type { Device } from './device.ts';
import { INDEXES, answerTo, apply, secretsOf, seenBy, windowOf } from './model.ts';
import type { Person, Question } from './model.ts';
import type { Site } from './site.ts';

/** By then a page has asked about the copies that it does not use. */
const CHECKED_MS = 8000;

/** By then the members of a dead server are gone. */
const GONE_MS = 15_000;

const pairsOf = <V>(rows: Iterable<Pick<RoomMessage<V>, 'key' | 'value'>>): [string, V][] =>
  Array.from(rows, ({ key, value }) => [key!, value]);

/** Returns the features of each answer with rows that it has compared. */
export function expectPage(device: Device): string[][] {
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
  if (device.isEarlier || device.queries.some(({ isCurrent }) => !isCurrent)) return [];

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
  const compared = device.queries.filter(({ question, limit, previous, ...stores }) => {
    const subject = `${who}, ${JSON.stringify(question)} up to ${limit} and ${previous} back`;
    const { rows: right, hasMore, hasPrevious } = windowOf(question, firm.orders, limit, previous);
    const all = answerTo(question, firm.orders);
    const { rows, ...state } = stores.rows.getSnapshot();
    if (outbox.length === 0)
      expect(state, `for ${subject}`).toMatchObject({
        isReady: true,
        isComplete: true,
        hasMore,
        ...(question.start && { hasPrevious }),
      });
    if (state.isComplete) expect(pairsOf(rows), `for ${subject}`).toEqual(right);
    expect(stores.count.getSnapshot(), `for ${subject}`).toMatchObject({
      count: all.length,
      isComplete: true,
    });
    return state.isComplete && all.length > 0;
  });
  return compared.map(({ question }) =>
    featuresOf(question, question.index && INDEXES[question.index]),
  );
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
