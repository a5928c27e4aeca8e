/** Compares each reader of a firm with the model. */
import { isDeepStrictEqual } from 'node:util';
import { count, preloadedQuery, type RoomMessage } from '@odradek/rooms';
import { expect } from 'vitest';
import { groupsOf } from '../groups.ts';
import type { Row } from '../questions.ts';
import { featuresOf } from '../refinements.ts';
import { featuresOfTree, plainTreeOf, treeOf, type Tree } from '../relations.ts';
import { answerOfAsk, TABLES, ask, audit, orders, parts } from './app.ts';
import { optionsOf } from './asking.ts';
import type { Device } from './device.ts';
import {
  INDEXES,
  answerTo,
  apply,
  secretsOf,
  seenBy,
  sievedOrders,
  tablesOf,
  windowOf,
} from './model.ts';
import type { Firm, Person, Question } from './model.ts';
import { featuresOfSieve } from './sieves.ts';
import type { Site } from './site.ts';

/** By then a page has asked about the copies that it does not use. */
const CHECKED_MS = 8000;

/** By then the members of a dead server are gone. */
const GONE_MS = 15_000;

const pairsOf = <V>(rows: Iterable<Pick<RoomMessage<V>, 'key' | 'value'>>): [string, V][] =>
  Array.from(rows, ({ key, value }) => [key!, value]);

const treesOf = (rows: readonly Row[], question: Question, firm: Firm): Tree[] =>
  rows.map((row) => treeOf(row, question.with, tablesOf(firm)));

function featuresOfAnswer(question: Question, rows: readonly Row[], firm: Firm): string[] {
  const { index, where, grouping, sieve, with: relations = {} } = question;
  const fields = index && INDEXES[index].filter((it) => !it.startsWith('words('));
  return [
    ...featuresOf(question, fields),
    ...(where?.['words'] ? ['search'] : []),
    ...(grouping ? ['totals'] : []),
    ...(sieve ? featuresOfSieve(sieve, answerTo(question, firm.orders), tablesOf(firm)) : []),
    ...new Set(rows.flatMap((row) => featuresOfTree(row, relations, tablesOf(firm)))),
  ];
}

/** A prediction replaces the whole row that the page has, whatever role its user has got since the page went offline. */
export function predicted({ outbox, person }: Device, state: Firm): Firm {
  if (outbox.length === 0) return state;
  const firm = structuredClone(state);
  for (const { change } of outbox) apply(firm, change, { ...person, isOffice: true });
  return firm;
}

/** Offline, a query that is complete shows a state that the page has seen. Returns how many it has compared. */
export function expectStoredAnswers(device: Device): number {
  if (device.queries.every(({ isCurrent }) => isCurrent)) return 0;
  const states = device.past.map((it) => predicted(device, it));
  const complete = device.queries.filter(({ rows }) => rows.getSnapshot().isComplete);
  for (const { question, limit, previous, rows } of complete) {
    const answerIn = (firm: Firm): Tree[] =>
      treesOf(
        windowOf(question, sievedOrders(question, firm), limit, previous).rows,
        question,
        firm,
      );
    const shown = rows.getSnapshot().rows.map(plainTreeOf);
    const state = states.findLast((it) => isDeepStrictEqual(answerIn(it), shown));
    const subject = `${JSON.stringify(question)} up to ${limit} and ${previous} back`;
    expect(shown, `for ${device.person.id} at any time, ${subject}`).toEqual(
      answerIn(state ?? states.at(-1)!),
    );
  }
  return complete.length;
}

/** Returns the features of each answer with rows that it has compared. */
export function expectPage(device: Device): string[][] {
  const { person, room, isOnline, outbox } = device;
  const firm = predicted(device, device.copy);
  const who = `${person.id}${isOnline ? '' : ' offline'}`;
  const { errors } = device.page;
  const excused = errors
    .filter(({ errorName }) => errorName === 'RecordsLost')
    .slice(0, device.restoresAfterErasure * device.tabCount);
  expect(errors.filter((it) => !excused.includes(it)).map(String), `for ${who}`).toEqual([]);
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
  return device.queries.flatMap(({ question, limit, previous, ...stores }) => {
    const subject = `${who}, ${JSON.stringify(question)} up to ${limit} and ${previous} back`;
    const {
      rows: right,
      hasMore,
      hasPrevious,
    } = windowOf(question, sievedOrders(question, firm), limit, previous);
    const all = answerTo(question, firm.orders);
    const { rows, ...state } = stores.rows.getSnapshot();
    if (outbox.length === 0)
      expect(state, `for ${subject}`).toMatchObject({
        isReady: true,
        isComplete: true,
        hasMore,
        ...(question.start && { hasPrevious }),
      });
    if (state.isComplete)
      expect(rows.map(plainTreeOf), `for ${subject}`).toEqual(treesOf(right, question, firm));
    expect(stores.count.getSnapshot(), `for ${subject}`).toMatchObject({
      count: all.length,
      isComplete: true,
    });
    if (stores.totals) {
      const { groups, isComplete } = stores.totals.getSnapshot();
      expect([isComplete, ...groups], `totals for ${subject}`).toEqual([
        true,
        ...groupsOf(question.grouping!, all),
      ]);
    }
    return state.isComplete && right.length > 0 ? [featuresOfAnswer(question, right, firm)] : [];
  });
}

/** Returns the features of the user's answer. */
export async function expectServer(
  { firm, room }: Site,
  question: Question,
  user: Person,
): Promise<string[]> {
  const subject = `${user.id}, ${JSON.stringify(question)}`;
  const options = optionsOf(question, TABLES);
  const { grouping, limit } = question;
  const read = async (as: object) => ({
    rows: (await room.query(orders, { ...options.query, ...as })).map(plainTreeOf),
    count: await room.count(orders, { ...options.count, ...as }),
    groups: grouping && [...(await room.totals(orders, { ...options.totals, ...as }))],
  });
  const windowIn = (visible: Firm) => windowOf(question, sievedOrders(question, visible), limit);
  function answerIn(visible: Firm) {
    const all = answerTo(question, visible.orders);
    return {
      rows: treesOf(windowIn(visible).rows, question, visible),
      count: all.length,
      groups: grouping && groupsOf(grouping, all),
    };
  }
  const all = answerIn(firm);
  const shown = seenBy(user, firm);
  const seen = answerIn(shown);
  const { rows, hasMore } = windowIn(shown);
  const asked = options.query as never;
  const preloaded = await room.preload(orders, { user, query: asked });
  const first = preloadedQuery(undefined, orders, preloaded, asked).getSnapshot();
  expect(
    {
      code: await read({}),
      mutation: answerOfAsk((await room.mutate(ask, question, { user })).value),
      forUser: await read({ user }),
      preload: { rows: first.rows.map(plainTreeOf), hasMore: first.hasMore },
    },
    `for ${subject}`,
  ).toEqual({
    code: all,
    mutation: { rows: all.rows, count: all.count },
    forUser: seen,
    preload: { rows: seen.rows, hasMore },
  });
  return rows.length > 0 ? featuresOfAnswer(question, rows, shown) : [];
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
