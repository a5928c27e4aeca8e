/**
 * Tests the coordination tree, Odradek's ZooKeeper-like store with nodes, sessions and watches. Also tests the locks
 * and elections that are built on the tree. When the suite runs against Apache Kafka, which has no such tree, it checks
 * only that operations on the tree fail with `UnsupportedApi`.
 */
import { afterAll, describe, expect, it } from 'vitest';
import type { Bus } from '@odradek/client';
import type { Coordination } from '@odradek/client/coordination';
import { utf8Decode } from '@odradek/protocol';
import type { SuiteContext } from './context.ts';
import { errorOf, timeoutSignal, until } from './context.ts';

const named = (name: string, more: object = {}): object =>
  expect.objectContaining({ name, ...more }) as object;

interface Tools {
  /** A client with a session of its own. The suite closes it. */
  client(sessionTimeoutMs?: number): Promise<Coordination>;
  newPath(): string;
}

export function coordinationTests(context: SuiteContext): void {
  if (context.environment.isApacheKafka === true) return unsupportedCoordinationTests(context);
  describe('the coordination tree', () => {
    const opened: Bus[] = [];
    const tools: Tools = {
      client: (sessionTimeoutMs = 10_000) => {
        const bus = context.bus();
        opened.push(bus);
        return bus.coordination({ sessionTimeoutMs });
      },
      newPath: () => `/${context.unusedName()}`,
    };
    afterAll(() => Promise.all(opened.map((bus) => bus.close())));
    nodeTests(tools);
    lockTests(tools);
    electionTests(tools);
    membershipTests(tools);
    sessionTests(context, tools);
  });
}

function nodeTests({ client, newPath }: Tools): void {
  it('creates, reads, changes and deletes nodes, and checks the expected version', async () => {
    const tree = await client();
    const path = newPath();
    expect(await tree.get(path)).toBeUndefined();
    const made = await tree.create(path, { value: 'one' });
    expect(made).toMatchObject({ path, stat: { version: 0, ephemeralOwner: null } });
    expect(utf8Decode((await tree.get(path))!.value)).toBe('one');
    expect(await tree.set(path, 'two', { expectedVersion: 0 })).toMatchObject({ version: 1 });
    await expect(tree.set(path, 'three', { expectedVersion: 0 })).rejects.toEqual(
      named('TreeRefused', { code: 'badVersion' }),
    );
    await tree.create(`${path}/child`);
    await expect(tree.delete(path)).rejects.toEqual(named('TreeRefused', { code: 'notEmpty' }));
    expect(await tree.children(path)).toEqual(['child']);
    expect(await tree.exists(`${path}/child`)).toBe(true);
    await tree.multi([
      { op: 'delete', path: `${path}/child` },
      { op: 'check', path, expectedVersion: 1 },
      { op: 'delete', path },
    ]);
    expect(await tree.exists(path, { fresh: true })).toBe(false);
    expect(await tree.children(path)).toBeUndefined();
  });

  it('returns the latest value of another client to a fresh read', async () => {
    const [writer, reader] = [await client(), await client()];
    const path = newPath();
    await writer.create(path, { value: '0' });
    for (let round = 1; round <= 20; round++) {
      await writer.set(path, `${round}`);
      expect(utf8Decode((await reader.get(path, { fresh: true }))!.value)).toBe(`${round}`);
    }
  });

  it('numbers sequential nodes, and deletes ephemeral nodes when their session ends', async () => {
    const [owner, other] = [await client(), await client()];
    const path = newPath();
    await owner.create(path);
    const options = { ephemeral: true, sequential: true };
    const first = await owner.create(`${path}/n-`, options);
    const second = await owner.create(`${path}/n-`, options);
    expect(first.path < second.path).toBe(true);
    expect(owner.getSnapshot()).toMatchObject({ status: 'connected' });
    expect(first.stat.ephemeralOwner).toBe(owner.getSnapshot().sessionId);
    await other.sync();
    expect(await other.children(path)).toHaveLength(2);
    await owner.close();
    expect(owner.getSnapshot().status).toBe('closed');
    await other.sync();
    expect(await other.children(path)).toEqual([]);
  });

  it('reports every change below a watched path in order, and the latest state of an observed node', async () => {
    const [writer, reader] = [await client(), await client()];
    const path = newPath();
    await writer.create(path);
    await reader.sync();
    const watched = reader.watch(path, { scope: 'subtree', signal: timeoutSignal() });
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { kind, path: at } of watched) {
        seen.push(`${kind} ${at.slice(path.length)}`);
        if (seen.length === 5) return;
      }
    })();
    const observed: string[] = [];
    const observing = (async () => {
      for await (const node of reader.observe(`${path}/a`, { signal: timeoutSignal() })) {
        observed.push(node === undefined ? 'none' : utf8Decode(node.value));
        if (observed.at(-1) === 'last') return;
      }
    })();
    await until('the node is observed', () => observed.length > 0);
    await writer.create(`${path}/a`, { value: '1' });
    await writer.multi([
      { op: 'set', path: `${path}/a`, value: '2' },
      { op: 'create', path: `${path}/b` },
    ]);
    await writer.delete(`${path}/b`);
    await writer.set(`${path}/a`, 'last');
    await Promise.all([watching, observing]);
    expect(seen).toEqual(['created /a', 'changed /a', 'created /b', 'deleted /b', 'changed /a']);
    expect(observed[0]).toBe('none');
  });
}

function lockTests({ client, newPath }: Tools): void {
  it('grants a lock to one holder at a time, in the order of the requests, with increasing fences', async () => {
    const trees = [await client(), await client(), await client()];
    const path = newPath();
    const fences: number[] = [];
    let holders = 0;
    await Promise.all(
      [...trees, ...trees].map(async (tree) => {
        await using lock = await tree.lock(path);
        holders += 1;
        expect(holders).toBe(1);
        expect(lock.isHeld).toBe(true);
        fences.push(lock.fence);
        await tree.sync();
        holders -= 1;
      }),
    );
    expect(fences).toHaveLength(6);
    expect(fences).toEqual([...fences].sort((a, b) => a - b));
    await trees[0]!.sync();
    expect(await trees[0]!.children(path)).toEqual([]);
  });

  it('removes a lock request from the queue when it is aborted', async () => {
    const [holder, waiting, next] = [await client(), await client(), await client()];
    const path = newPath();
    const held = await holder.lock(path);
    const giveUp = new AbortController();
    const given = errorOf(waiting.lock(path, { signal: giveUp.signal }));
    await until(
      'the second request is queued',
      async () => (await holder.children(path))!.length === 2,
    );
    const third = next.lock(path, { signal: timeoutSignal() });
    await until(
      'the third request is queued',
      async () => (await holder.children(path))!.length === 3,
    );
    giveUp.abort();
    expect(await given).toEqual(named('ClientClosed'));
    await held.release();
    await held.lost;
    expect(held.isHeld).toBe(false);
    await using lock = await third;
    expect(lock.isHeld).toBe(true);
    await until('only the holder is left', async () => (await holder.children(path))!.length === 1);
  });
}

function electionTests({ client, newPath }: Tools): void {
  it('elects one leader, and the next one when the session of the first ends', async () => {
    const [one, two, observer] = [await client(), await client(), await client()];
    const path = newPath();
    const first = await one.elect(path, { name: 'one' });
    const second = two.elect(path, { name: 'two', signal: timeoutSignal() });
    const seen: (string | undefined)[] = [];
    const following = (async () => {
      for await (const leader of observer.leaders(path, { signal: timeoutSignal() })) {
        seen.push(leader?.name);
        if (leader?.name === 'two') return leader.fence;
      }
      return undefined;
    })();
    await until('the first leader is reported', () => seen.includes('one'));
    await until(
      'the second candidate is queued',
      async () => (await one.children(path))!.length === 2,
    );
    await one.close();
    await first.lost;
    const lead = await second;
    expect(lead.fence).toBeGreaterThan(first.fence);
    expect(await following).toBe(lead.fence);
    expect(seen).toEqual(['one', 'two']);
    expect(await observer.leader(path)).toEqual({ name: 'two', fence: lead.fence });
    await lead.release();
  });
}

function membershipTests({ client, newPath }: Tools): void {
  it('reports which members are present and their values', async () => {
    const [one, two, observer] = [await client(), await client(), await client()];
    const path = newPath();
    let members: Readonly<Record<string, string>> = {};
    const stop = new AbortController();
    const following = (async () => {
      for await (const now of observer.members(path, { signal: stop.signal }))
        members = Object.fromEntries(now.map(({ name, value }) => [name, utf8Decode(value)]));
    })();
    const joined = await one.join(path, { name: 'one', value: 'a' });
    await two.join(path, { name: 'two', value: 'b' });
    await expect(two.join(path, { name: 'one' })).rejects.toEqual(
      named('TreeRefused', { code: 'nodeExists' }),
    );
    await until('both members are reported', () => Object.keys(members).length === 2);
    await joined.update('changed');
    await until('the new value is reported', () => members['one'] === 'changed');
    await two.close();
    await until('the second member has left', () => !('two' in members));
    await joined.leave();
    await until('no member is left', () => Object.keys(members).length === 0);
    stop.abort();
    await following;
  });

  it('adds to a counter atomically from several clients', async () => {
    const trees = [await client(), await client()];
    const path = `${newPath()}/sum`;
    await Promise.all(
      trees.map(async (tree) => {
        for (let n = 0; n < 10; n++) await tree.counter(path).add();
      }),
    );
    expect(await trees[0]!.counter(path).read({ fresh: true })).toBe(20);
  });
}

function sessionTests(context: SuiteContext, { client, newPath }: Tools): void {
  it('keeps sessions and locks when the broker is killed and restarted', async () => {
    const [holder, waiting] = [await client(30_000), await client(30_000)];
    const path = newPath();
    const lock = await holder.lock(path);
    const next = waiting.lock(path, { signal: timeoutSignal() });
    await until(
      'the second request is queued',
      async () => (await holder.children(path))!.length === 2,
    );
    const statuses: string[] = [];
    holder.subscribe(({ status }) => statuses.push(status));
    await context.environment.brokers.kill(context.broker);
    await context.environment.brokers.restart(context.broker);
    await holder.set(path, 'written afterwards');
    expect(lock.isHeld).toBe(true);
    expect(utf8Decode((await waiting.get(path, { fresh: true }))!.value)).toMatch(/afterwards/);
    await lock.release();
    const held = await next;
    expect(held.fence).toBeGreaterThan(lock.fence);
    await held.release();
    expect(statuses).not.toContain('lost');
  });

  it('reports a lost session when no broker answers within the session timeout, and then opens a new one', async () => {
    const tree = await client(2_000);
    const path = newPath();
    const lock = await tree.lock(path);
    const { sessionId } = tree.getSnapshot();
    const statuses: string[] = [];
    tree.subscribe(({ status }) => statuses.push(status));
    await context.environment.brokers.kill(context.broker);
    await lock.lost;
    expect(lock.isHeld).toBe(false);
    expect(statuses).toContain('lost');
    await context.environment.brokers.restart(context.broker);
    await using again = await tree.lock(path, { signal: timeoutSignal() });
    expect(again.fence).toBeGreaterThan(lock.fence);
    expect(tree.getSnapshot().sessionId).not.toBe(sessionId);
  });

  it('rejects all waiting calls when the bus is closed', async () => {
    const bus = context.bus();
    const tree = await bus.coordination();
    const path = newPath();
    const holder = await client();
    await using held = await holder.lock(path);
    const waiting = errorOf(tree.lock(path));
    const watching = (async () => {
      for await (const change of tree.watch(path)) void change;
    })();
    const watched = errorOf(watching);
    await until(
      'the second request is queued',
      async () => (await holder.children(path))?.length === 2,
    );
    await bus.close();
    expect(await waiting).toEqual(named('ClientClosed'));
    expect(await watched).toEqual(named('ClientClosed'));
    expect(await errorOf(bus.coordination())).toEqual(named('ClientClosed'));
    expect(held.isHeld).toBe(true);
  });
}

function unsupportedCoordinationTests(context: SuiteContext): void {
  it('reports that Apache Kafka has no coordination tree', async () => {
    await using bus = context.bus();
    const tree = await bus.coordination();
    expect(await errorOf(tree.get('/'))).toEqual(named('UnsupportedApi'));
    expect(await errorOf(tree.lock('/lock'))).toEqual(named('UnsupportedApi'));
  });
}
