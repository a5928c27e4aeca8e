/** Tests how many calls of the app's code run at once, and what becomes of late answers. */
import { describe, expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { ROOM, startUserWorld, verdictOn } from '../testing/user-world.ts';
import type { WirePage } from '../testing/wire-page.ts';

/** A database that answers when the test says so. */
class Database<T> {
  readonly asked: string[] = [];
  readonly open: ((answer: T) => void)[] = [];

  readonly ask = (user: string): Promise<T> => {
    this.asked.push(user);
    return new Promise((resolve) => this.open.push(resolve));
  };
}

async function start() {
  const started = await startUserWorld({ limits: { ruleCalls: 8 } });
  const database = new Database<boolean>();
  const answer = async (verdict: boolean, count = 1): Promise<void> => {
    for (const resolve of database.open.splice(0, count)) resolve(verdict);
    await started.world.wait(200);
  };
  return { ...started, database, answer };
}

const join = (page: WirePage, count: number): void =>
  numbers(count).forEach((at) => page.send({ type: 'join', room: `team/${at}` }));

describe('the calls of a rule', () => {
  it('are limited, and each is made once however long it waits', async () => {
    const { world, rules, open, database, answer } = await start();
    rules.read = database.ask;
    const pages: WirePage[] = [];
    for (const at of numbers(10)) pages.push(await open(`user${at}`));
    for (const page of pages) join(page, 4);
    for (const _ of numbers(5)) {
      await world.wait(20_000);
      expect(database.open).toHaveLength(8);
      await answer(true, 8);
    }
    expect(database.asked).toHaveLength(40);
    expect(pages.flatMap((page) => page.all('joined'))).toHaveLength(40);
  });

  it('leave turns to other users, and go round', async () => {
    const { world, rules, open, database, answer } = await start();
    rules.read = database.ask;
    join(await open('eve'), 100);
    await world.wait(200);
    expect(database.asked).toEqual(['eve', 'eve']);
    for (const user of ['a', 'b', 'c']) join(await open(user), 100);
    await world.wait(200);
    join(await open('ann'), 1);
    await world.wait(200);
    await answer(true);
    expect(database.asked.slice(8)).toEqual(['ann']);
  });

  it('do not hold up another rule', async () => {
    const { world, rules, open, database } = await start();
    rules.write = database.ask;
    for (const user of numbers(10)) (await open(`user${user}`)).write(ROOM, 'events', 1);
    await world.wait(200);
    expect(database.open).toHaveLength(8);
    rules.read = () => Promise.resolve(true);
    const page = await open('ann');
    page.send({ type: 'join', room: ROOM });
    await world.wait(200);
    expect(page.all('joined')).toHaveLength(1);
  });

  it('are not made for a page that has gone', async () => {
    const { world, rules, open, database, answer } = await start();
    rules.read = database.ask;
    const page = await open('eve');
    join(page, 50);
    await world.wait(200);
    page.connection.close();
    await world.wait(200);
    await answer(true, 2);
    expect(database.asked).toHaveLength(2);
  });
});

describe('a late answer', () => {
  it('decides a write at once', async () => {
    const { world, rules, open, database, answer } = await start();
    rules.write = database.ask;
    const page = await open('ann');
    const sequence = page.write(ROOM, 'events', 1);
    await world.wait(40_000);
    expect(page.all('delayed')).toMatchObject([{ errorName: 'RuleFailed' }]);
    await answer(true);
    expect([page.answerTo(sequence)?.type, database.asked]).toEqual(['written', ['ann']]);
  });

  it.each(['read', 'write'] as const)('of %s is void after a recheck', async (rule) => {
    const { world, rules, open, database, answer } = await start();
    rules[rule] = database.ask;
    const page = await open('ann');
    if (rule === 'read') page.send({ type: 'join', room: ROOM });
    else page.write(ROOM, 'events', 1);
    await world.wait(7000);
    await world.result(world.servers[0]!.server!.recheck({ user: 'ann' }));
    await answer(true);
    await world.wait(7000);
    await answer(false);
    const types = page.messages.map(({ type }) => type).filter((type) => type !== 'delayed');
    expect(types).toEqual(['welcome', rule === 'read' ? 'denied' : 'refused']);
    expect(database.asked).toHaveLength(2);
  });

  it('is void if the row has changed', async () => {
    const { world, rules, open, database, answer } = await start();
    rules.write = database.ask;
    const page = await open('ann');
    const sequence = page.write(ROOM, 'tasks', { a: 1 }, { key: 'k' });
    await world.wait(5500);
    await world.result(
      world.servers[0]!.server!.room(ROOM).publish('tasks', { key: 'k', value: {} }),
    );
    await answer(true);
    await world.until(() => database.open.length === 1);
    await answer(false);
    expect(await verdictOn(page, sequence)).toBe('NotAllowed');
  });

  it('is given up after twelve timeouts', async () => {
    const { world, rules, open, database } = await start();
    rules.read = database.ask;
    const page = await open('ann');
    join(page, 1);
    await world.wait(59_000);
    expect(database.asked).toHaveLength(1);
    rules.read = () => true;
    // The last timeout, and then a pause of up to ten seconds.
    await world.wait(11_500);
    expect(page.all('joined')).toHaveLength(1);
  });
});

it('limits the calls of authenticate, and uses their late answers', async () => {
  const { world, rules, open } = await start();
  const database = new Database<{ id: string }>();
  const pages: WirePage[] = [];
  for (const at of numbers(12)) pages.push(await open(`user${at}`));
  rules.authenticate = database.ask;
  await world.result(world.servers[0]!.server!.recheck());
  for (const page of pages) join(page, 1);
  await world.wait(12_000);
  expect(database.asked).toHaveLength(8);
  for (const at of numbers(12)) {
    database.open[at]!({ id: database.asked[at]! });
    await world.wait(100);
  }
  expect(database.asked).toHaveLength(12);
  expect(pages.flatMap((page) => page.all('joined'))).toHaveLength(12);
});

it('logs an error of authenticate whose page has gone, but not a call that was never made', async () => {
  const lines: string[] = [];
  const logged = (): string[] => lines.filter((it) => it.includes('authenticate has failed'));
  const { world, rules, open } = await startUserWorld({
    limits: { ruleCalls: 8 },
    print: ({ text }) => void lines.push(text),
  });
  const pages: WirePage[] = [];
  for (const at of numbers(9)) pages.push(await open(`user${at}`));
  const rejects: ((error: Error) => void)[] = [];
  rules.authenticate = () => new Promise((_, reject) => rejects.push(reject));
  await world.result(world.servers[0]!.server!.recheck());
  for (const page of pages) page.connection.close();
  await world.wait(200);
  expect([rejects.length, logged()]).toEqual([8, []]);
  rejects[0]!(new Error('the database is down'));
  await world.wait(200);
  expect(logged()).toEqual([expect.stringContaining('the database is down')]);
});
