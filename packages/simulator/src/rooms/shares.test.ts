/** Tests which server follows which partitions, while servers join, leave, freeze and die. */
import { topic } from '@odradek/client';
import { defineApp, type App } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { hostJobs } from '../testing/host-jobs.ts';
import { RoomsWorld, type RoomsWorldOptions } from './rooms-world.ts';
import type { ServerNode } from './server-node.ts';

const SHARES = 6;
const notes = topic('notes', { partitions: SHARES, keep: 'forever' });
const app = defineApp({
  topics: [notes],
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { 'team/:id': { read: () => true } },
});

const worldOf = (options: Partial<RoomsWorldOptions> = {}): RoomsWorld =>
  new RoomsWorld({
    seed: 1,
    jobs: hostJobs(),
    brokers: 1,
    servers: 3,
    app,
    sharesPartitions: true,
    ...options,
  });

function figureOf({ server }: ServerNode, name: string): number {
  const family = server?.metrics().find((it) => it.name === `odradek_rooms_${name}`);
  return (family?.samples[0] as { value: number } | undefined)?.value ?? 0;
}

const storesOf = ({ store }: ServerNode): string[] =>
  [...store.tables.keys()].filter((name) => name.startsWith('notes-')).sort();

/** Until these servers own equal parts, and each partition has so many stores on them. */
async function settle(
  world: RoomsWorld,
  nodes: readonly ServerNode[],
  copies: number,
): Promise<void> {
  const isEven = (node: ServerNode): boolean =>
    node.isReady &&
    figureOf(node, 'servers') === nodes.length &&
    figureOf(node, 'shares') === SHARES / nodes.length &&
    figureOf(node, 'shares_behind') === 0;
  await world.until(
    () => nodes.flatMap(storesOf).length === copies * SHARES && nodes.every(isEven),
  );
  expect(new Set(nodes.flatMap(storesOf)).size).toBe(SHARES);
  expect(world.violation).toBeUndefined();
}

async function startWorld(standbys: number): Promise<RoomsWorld> {
  const world = worldOf({ sharesPartitions: { standbys } });
  await world.start();
  await settle(world, world.servers, standbys + 1);
  return world;
}

describe.each([0, 1])('servers with %i standbys', (standbys) => {
  it('take over from one that stops, and give it back what it had', async () => {
    const world = await startWorld(standbys);
    const [first, ...others] = world.servers as [ServerNode, ...ServerNode[]];
    const [stores, startMs] = [storesOf(first), world.scheduler.nowMs];
    await world.result(first.stop());
    await world.wait(50);
    expect(others.reduce((sum, it) => sum + figureOf(it, 'shares'), 0)).toBe(SHARES);
    expect(world.scheduler.nowMs - startMs).toBeLessThan(2000);
    await settle(world, others, standbys + 1);
    first.start();
    await settle(world, world.servers, standbys + 1);
    expect(storesOf(first).filter((it) => stores.includes(it)).length).toBeGreaterThanOrEqual(2);
  });

  it('take over from one that dies when its session ends', async () => {
    const world = await startWorld(standbys);
    const startMs = world.scheduler.nowMs;
    world.servers[0]!.kill();
    await settle(world, world.servers.slice(1), standbys + 1);
    expect(world.scheduler.nowMs - startMs).toBeLessThan(8000);
  });

  it('go on without one that is frozen, and take it back', async () => {
    const world = await startWorld(standbys);
    const frozen = world.servers[0]!.process!;
    world.scheduler.pause(frozen);
    await settle(world, world.servers.slice(1), standbys + 1);
    world.scheduler.resume(frozen);
    await settle(world, world.servers, standbys + 1);
    for (const { server } of world.servers)
      expect(await world.result(server!.writeProblems())).toEqual([]);
  });
});

describe('the readiness of a server', () => {
  /** Asks each second, as a load balancer does. Returns the problems of each round, by server. */
  async function probe(
    world: RoomsWorld,
    nodes: readonly ServerNode[],
    seconds: number,
  ): Promise<string[][]> {
    const rounds: string[][] = [];
    while (rounds.length < seconds) {
      const answers = await world.result(
        Promise.all(nodes.map((it) => it.server!.writeProblems())),
      );
      rounds.push(answers.map((problems) => problems.join()));
      await world.wait(1000);
    }
    return rounds;
  }

  const ROOMS = Array.from({ length: 12 }, (_, number) => `team/${number}`);

  function writeToAll(world: RoomsWorld, { server }: ServerNode): Promise<unknown> {
    const value = 'x'.repeat(100);
    return world.result(
      Promise.all(ROOMS.map((name) => server!.room(name).publish(notes, { value }))),
    );
  }

  /** The records make each server try to write its stores. */
  async function fillBuffers(world: RoomsWorld): Promise<void> {
    for (let round = 0; round < 30; round++)
      for (const name of ROOMS)
        world.servers[0]!.server!.room(name)
          .publish(notes, { value: round })
          .catch((error: unknown) => world.violate(String(error)));
    await world.wait(1000);
  }

  function fillDisks(world: RoomsWorld, nodes: readonly ServerNode[]): Promise<void> {
    for (const { store } of nodes) store.isFull = true;
    return fillBuffers(world);
  }

  /** Only the first server is ever unready, and the others take all shares until `mend` is called. */
  async function expectFirstUnwell(
    world: RoomsWorld,
    reason: RegExp,
    mend: () => void,
  ): Promise<void> {
    const [broken, ...others] = world.servers as [ServerNode, ...ServerNode[]];
    const rounds = await probe(world, world.servers, 25);
    expect(rounds.at(-1)![0]).toMatch(reason);
    expect(rounds.flatMap((it) => it.slice(1)).join()).not.toMatch(/peer|no rooms/);
    expect(rounds.at(-1)!.slice(1).join('')).toBe('');
    expect([figureOf(broken, 'shares'), storesOf(broken)]).toEqual([0, []]);
    expect(figureOf(others[0]!, 'servers_unwell')).toBe(1);
    await writeToAll(world, others[0]!);
    const maps = figureOf(broken, 'rebalances_total');
    await world.wait(30_000);
    expect(figureOf(broken, 'rebalances_total')).toBe(maps);
    mend();
    await settle(world, world.servers, 2);
    expect((await probe(world, world.servers, 1)).flat().join('')).toBe('');
  }

  it('ends for one whose packets to the others are lost', async () => {
    const world = await startWorld(1);
    const mend = world.network.cut([
      ['s1', 's2'],
      ['s1', 's3'],
    ]);
    await expectFirstUnwell(world, /s2 cannot reach it at s1.*it cannot reach its peer s3/, mend);
  });

  it.each([
    { servers: 2, barred: ['s2 s1'], reason: /its peer s2 cannot reach it at s1 .*firewall/ },
    { servers: 3, barred: ['s1 s2', 's1 s3'], reason: /it cannot reach its peer s2/ },
  ])('ends for s1 of $servers if a firewall bars $barred', async ({ servers, barred, reason }) => {
    const world = worldOf({ servers });
    await world.start();
    await settle(world, world.servers, 2);
    for (const [from, to] of barred.map((it) => it.split(' ') as [string, string])) {
      world.servers.find(({ machine }) => machine === from)!.barredPeers.add(to);
      world.network.reset(from, to);
    }
    await expectFirstUnwell(world, reason, () => {
      for (const { barredPeers } of world.servers) barredPeers.clear();
    });
  });

  it.each(['is cut off', 'has a full disk'])('never begins for a newcomer that %s', async (how) => {
    const world = worldOf({ servers: 2 });
    const [newcomer, healthy] = world.servers as [ServerNode, ServerNode];
    for (const node of [...world.brokers, healthy]) node.start();
    await world.until(() => healthy.isReady);
    const mend = world.network.cut(how === 'is cut off' ? [['s2', 's1']] : []);
    newcomer.store.isFull = how === 'has a full disk';
    newcomer.start();
    await world.until(() => newcomer.isReady || figureOf(healthy, 'shares') < SHARES);
    expect(figureOf(healthy, 'shares')).toBe(SHARES);
    await expectFirstUnwell(world, /s2 cannot reach it|cannot write its store/, () => {
      mend();
      newcomer.store.isFull = false;
    });
  });

  it('ends for one whose disk fills up', async () => {
    const world = await startWorld(1);
    const broken = world.servers[0]!;
    await fillDisks(world, [broken]);
    await expectFirstUnwell(world, /cannot write its store \(the simulated disk is full/, () => {
      broken.store.isFull = false;
    });
  });

  it('ends for one whose disk hangs, until it answers again', async () => {
    const world = await startWorld(1);
    const [broken, healthy] = world.servers as [ServerNode, ServerNode];
    const mend = broken.store.hang();
    await fillBuffers(world);
    await world.wait(35_000);
    for (const problems of await probe(world, world.servers, 15))
      expect(problems).toEqual([expect.stringMatching(/cannot write its store.*disk/), '', '']);
    expect(figureOf(broken, 'shares')).toBe(0);
    await writeToAll(world, healthy);
    mend();
    await settle(world, world.servers, 2);
    expect((await probe(world, world.servers, 1)).flat().join('')).toBe('');
  });

  it('is not ended by a write that takes a minute on a disk that answers', async () => {
    const world = await startWorld(1);
    const mend = world.servers[0]!.store.hang((name) => name.startsWith('notes'));
    const maps = figureOf(world.servers[0]!, 'rebalances_total');
    await fillBuffers(world);
    await world.wait(60_000);
    mend();
    expect(figureOf(world.servers[0]!, 'rebalances_total')).toBe(maps);
  });

  it('leaves the shares where they are while all disks are full', async () => {
    const world = await startWorld(1);
    await fillDisks(world, world.servers);
    await world.wait(30_000);
    expect(world.servers.reduce((sum, it) => sum + figureOf(it, 'shares'), 0)).toBe(SHARES);
    for (const name of ROOMS) await world.result(world.servers[0]!.server!.room(name).read(notes));
    for (const { store } of world.servers) store.isFull = false;
    await world.wait(30_000);
    await settle(world, world.servers, 2);
  });

  it('lasts for one server if none reaches another', async () => {
    const world = await startWorld(1);
    world.network.cut([
      ['s1', 's2'],
      ['s2', 's3'],
      ['s3', 's1'],
    ]);
    const problems = (await probe(world, world.servers, 25)).at(-1)!;
    const ready = world.servers.filter((_, at) => problems[at] === '');
    expect(ready.map((it) => figureOf(it, 'shares'))).toEqual([SHARES]);
    await writeToAll(world, ready[0]!);
  });

  it.each(['dies', 'freezes'])('lasts while its only peer %s', async (fault) => {
    const world = worldOf({ servers: 2 });
    await world.start();
    await settle(world, world.servers, 2);
    const [own, other] = world.servers as [ServerNode, ServerNode];
    await probe(world, [own], 20);
    if (fault === 'dies') other.kill();
    else world.scheduler.pause(other.process!);
    expect(new Set((await probe(world, [own], 25)).flat())).toEqual(new Set(['']));
    expect(figureOf(own, 'servers')).toBe(1);
  });
});

describe('a rolling deploy', () => {
  const rows = topic('rows', { partitions: SHARES, keep: 'latest' });
  const ROOMS = Array.from({ length: 12 }, (_, number) => `team/${number}`);
  const user = { id: 'ann' };
  type View = () => true | { except: string[] };
  const appWith = (view: View): App =>
    defineApp({
      topics: { rows },
      authenticate: () => user,
      rooms: { 'team/:id': { read: () => true, view: { rows: view } } },
    });
  /** The source of the view is the same for all arguments. */
  const hiding = (except: string[]): App => appWith(() => ({ except }));

  it.each([
    { change: 'the source of a view', before: appWith(() => true), build: 'first' },
    { change: 'only what a view refers to', before: hiding(['age']), build: 'second' },
  ])('of $change leaves each server its own rules, also in a rollback', async (deploy) => {
    const world = worldOf({ app: deploy.before, servers: 2 });
    await world.start();
    const [newer, older] = world.servers as [ServerNode, ServerNode];
    for (const name of ROOMS)
      await world.result(older.server!.room(name).publish(rows, { key: 'a', value: { pay: 1 } }));
    async function roomsWithPayAt({ server }: ServerNode): Promise<number> {
      const queries = ROOMS.map((name) => server!.room(name).query(rows, { user }));
      const answers = await world.result(Promise.all(queries));
      return answers.filter((it) => JSON.stringify(it).includes('"pay"')).length;
    }
    async function restart(next: App, build: string): Promise<void> {
      await world.result(newer.stop());
      newer.app = next;
      newer.sharing = { build };
      newer.start();
      await world.until(() => newer.isReady);
    }
    await restart(hiding(['pay']), deploy.build);
    expect([await roomsWithPayAt(newer), await roomsWithPayAt(older)]).toEqual([0, ROOMS.length]);
    await world.until(() => figureOf(older, 'servers_apart') === 1);
    await restart(deploy.before, 'first');
    await world.until(() => world.servers.every((it) => figureOf(it, 'shares') === SHARES / 2));
    expect(await roomsWithPayAt(newer)).toBe(ROOMS.length);
  });
});

describe('the group of the servers', () => {
  it('is quiet while nothing changes, and keeps its map without the coordinator', async () => {
    const world = await startWorld(1);
    const state = (): unknown =>
      world.servers.map((it) => [
        storesOf(it),
        figureOf(it, 'shares'),
        figureOf(it, 'rebalances_total'),
      ]);
    const before = state();
    await world.wait(10_000);
    world.brokers[0]!.pause();
    await world.wait(30_000);
    expect(state()).toEqual(before);
    world.brokers[0]!.resume();
    await world.wait(15_000);
    await settle(world, world.servers, 2);
  });

  it('lets all stop at once without waiting for each other', async () => {
    const world = await startWorld(0);
    const startMs = world.scheduler.nowMs;
    await world.result(Promise.all(world.servers.map((it) => it.stop())));
    expect(world.scheduler.nowMs - startMs).toBeLessThan(2000);
  });

  it('gives no rooms to a server with another secret, which follows all by itself', async () => {
    const world = worldOf({ sharesPartitions: { standbys: 0 } });
    world.servers[0]!.sharing = { secret: 'another secret that is long enough' };
    await world.start();
    await settle(world, world.servers.slice(1), 1);
    await settle(world, world.servers.slice(0, 1), 1);
  });

  it('is known to be split until all servers have the new secret', async () => {
    const world = worldOf({ servers: 4, sharesPartitions: { standbys: 0 } });
    world.servers[3]!.sharing = undefined;
    await world.start();
    const sharing = world.servers.slice(0, 3);
    const apart = (): string => sharing.map((it) => figureOf(it, 'servers_apart')).join();
    const warnings = (): string[] =>
      world.trace.sources
        .flatMap((source) => world.trace.lastLines(source).map(({ text }) => text))
        .filter((text) => text.includes('another group'));
    await world.wait(10_000);
    expect([apart(), warnings()]).toEqual(['0,0,0', []]);
    for (const [at, expected] of ['2,1,1', '1,1,2', '0,0,0'].entries()) {
      const node = sharing[at]!;
      await world.result(node.stop());
      node.sharing = { standbys: 0, secret: 'another secret that is long enough' };
      node.start();
      await world.wait(15_000);
      expect(apart()).toBe(expected);
      if (at > 0) continue;
      expect(warnings()).toEqual(
        Array.from({ length: 4 }, () => expect.stringContaining('odradek.rooms.peers.secret')),
      );
    }
  });

  it('is split by a variable of the environment, which the warning names', async () => {
    const world = worldOf();
    for (const [at, ADMINS] of ['annabel', 'annabel', 'roberta'].entries())
      world.servers[at]!.sharing = {
        variables: { ADMINS, SAME: '1', ...(at === 2 && { NEW: '' }) },
      };
    await world.start();
    await settle(world, world.servers.slice(0, 2), 2);
    await world.wait(10_000);
    expect(world.servers.map((it) => figureOf(it, 'servers_apart'))).toEqual([1, 1, 2]);
    const lines = world.trace.sources.flatMap((it) => world.trace.lastLines(it));
    expect(lines.map(({ text }) => text).filter((it) => it.includes('another group'))).toEqual(
      Array.from({ length: 4 }, () => expect.stringMatching(/environment.* ADMINS, NEW:/)),
    );
    expect(JSON.stringify(lines)).not.toMatch(/annabel|roberta/);
  });

  it('fails the start of a server that it refuses', async () => {
    const world = worldOf({ servers: 1, settings: { 'group.min.session.timeout.ms': '20000' } });
    for (const node of [...world.brokers, ...world.servers]) node.start();
    await expect(world.result(world.servers[0]!.server!.ready)).rejects.toThrow(
      /cannot join the group odradek\.rooms\.app\.shares\..*group\.min\.session/,
    );
  });
});
