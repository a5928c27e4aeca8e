/** Tests `odradek up --brokers`, which starts a cluster for development. The tests use fake broker processes. */
import { describe, expect, it } from 'vitest';
import type { UpOptions } from '../options.ts';
import { parseLayout } from './layout-file.ts';
import { findClusterMember } from './member.ts';
import { createFakeWorld } from '../../../testing/fake-world.ts';
import type { FakeWorldOptions } from '../../../testing/fake-world.ts';
import { upCluster } from './up-cluster.ts';
import type { Child, ChildExit } from '../../../host/world.ts';

const LAYOUT = 'brokers=3\nhost=127.0.0.1\nport=19092\nhttp.port=19192\nset=num.partitions=6\n';

/** Replaces the processes of the brokers. A fake process prints its addresses, and exits when it is killed. */
function fakeProcesses() {
  const started: (readonly string[])[] = [];
  const stopped: number[] = [];
  const ends = new Map<number, (end: ChildExit) => void>();
  const spawn = (args: readonly string[]): Child => {
    started.push(args);
    const nodeId = Number(args.find((arg) => arg.startsWith('--node-id='))?.slice(10));
    let settle: (end: ChildExit) => void = () => {};
    const exited = new Promise<ChildExit>((resolve) => (settle = resolve));
    ends.set(nodeId, settle);
    const where = { nodeId, kafka: `127.0.0.1:${nodeId}`, http: 'h', websocket: 'w', data: 'd' };
    return {
      pid: 100 + nodeId,
      stdout: (async function* () {
        yield Buffer.from(`${JSON.stringify({ ...where, clusterId: 'c', pid: 100 + nodeId })}\n`);
        await exited;
      })(),
      stderr: (async function* () {
        yield Buffer.from('{"level":"info","msg":"hello"}\nno JSON\n');
        await exited;
      })(),
      exited,
      kill: (signal) => {
        stopped.push(nodeId);
        settle(signal === 'SIGTERM' ? { code: 0, signal: null } : { code: null, signal });
      },
    };
  };
  return {
    spawn,
    started,
    stopped,
    end: (nodeId: number, end: ChildExit) => ends.get(nodeId)?.(end),
  };
}

async function reach(condition: () => boolean): Promise<void> {
  for (let turn = 0; turn < 2000 && !condition(); turn += 1) await new Promise(setImmediate);
  expect(condition()).toBe(true);
}

function start(options: Partial<UpOptions>, worldOptions: FakeWorldOptions = {}) {
  const processes = fakeProcesses();
  const world = createFakeWorld({ spawn: processes.spawn, ...worldOptions });
  const running = upCluster({ http: true, brokers: 3, dataDir: 'dir', ...options }, world, {
    firstMs: 1,
    maxMs: 2,
    stableMs: 1000,
  });
  return { ...processes, world, running };
}

describe('odradek up --brokers', () => {
  it('starts each broker with its own ports and folder, stores the layout, and prints all addresses once', async () => {
    const { world, running, started, stopped } = start({ set: ['num.partitions=6'] });
    await reach(() => world.out() !== '');
    expect(started[1]).toEqual([
      'up',
      '--json',
      '--node-id=2',
      '--data-dir=dir/broker-2',
      '--host=127.0.0.1',
      '--port=9093',
      '--http-port=9193',
      '--set=controller.quorum.voters=1@127.0.0.1:9192,2@127.0.0.1:9193,3@127.0.0.1:9194',
      '--set=num.partitions=6',
    ]);
    expect(parseLayout(world.written.get('dir/cluster.properties')!, 'f')).toEqual({
      brokers: 3,
      host: '127.0.0.1',
      port: 9092,
      httpPort: 9192,
      config: [],
      set: ['num.partitions=6'],
    });
    expect(world.out()).toContain('odradek 1.2.3: 3 brokers are up in 42 ms\n');
    expect(world.out()).toContain('kcat -b 127.0.0.1:1,127.0.0.1:2,127.0.0.1:3 -P -t orders');
    // Broker 3 stops first. Brokers 1 and 2, which are still a majority, then stop together.
    world.signal(130);
    expect(await running).toBe(0);
    expect(stopped).toEqual([3, 2, 1]);
  });

  it('gives each broker its own port for AMQP', async () => {
    const { world, running, started } = start({ set: ['amqp.port=5672'] });
    await reach(() => world.out() !== '');
    expect(started.map((args) => args.at(-1))).toEqual(
      [5672, 5673, 5674].map((it) => `--set=amqp.port=${it}`),
    );
    world.signal(130);
    await running;
  });

  it('adds the node id to each log line, and keeps JSON valid', async () => {
    const { world, running } = start({ quiet: true });
    await reach(() => world.err().includes('"broker":3'));
    expect(world.err()).toContain('{"broker":1,"level":"info","msg":"hello"}\n');
    expect(world.err()).toContain('1 | no JSON\n');
    world.signal(130);
    expect(await running).toBe(0);
    expect(world.out()).toBe('');
  });

  it('reports a broker that exited, and how to start it again', async () => {
    const { world, running, started, end } = start({ json: true });
    await reach(() => world.out() !== '');
    expect(JSON.parse(world.out())).toMatchObject({ clusterId: 'c', brokers: [{}, {}, {}] });
    end(2, { code: null, signal: 'SIGKILL' });
    await reach(() => world.err().includes('broker 2 was ended by SIGKILL'));
    expect(world.err()).toContain('odradek up --node-id 2 --data-dir dir\n');
    world.signal(143);
    expect(await running).toBe(0);
    expect(started).toHaveLength(3);
  });

  it('restarts a broker that exited, with --restart', async () => {
    const { world, running, started, end } = start({ restart: true });
    await reach(() => world.out() !== '');
    end(2, { code: 1, signal: null });
    while (started.length < 4) await new Promise((resolve) => setTimeout(resolve, 1));
    expect(started[3]).toEqual(started[1]);
    expect(world.err()).toContain('broker 2 exited with code 1; it restarts in 1 ms');
    world.signal(143);
    expect(await running).toBe(0);
  });

  it('fails when all brokers have exited with an error', async () => {
    const all = start({ quiet: true });
    await reach(() => all.world.err().includes('"broker":3'));
    for (const nodeId of [1, 2, 3]) all.end(nodeId, { code: 1, signal: null });
    expect(await all.running).toBe(1);
  });

  it('uses the ports of an earlier start; with --memory it uses free ports and writes no file', async () => {
    const again = start({}, { files: { 'dir/cluster.properties': LAYOUT } });
    await reach(() => again.world.out() !== '');
    expect(again.started[0]).toContain('--port=19092');
    again.world.signal(130);
    await again.running;
    const inMemory = start({ memory: true, port: 0 });
    await reach(() => inMemory.world.out() !== '');
    expect(inMemory.started[2]).toEqual(
      expect.arrayContaining(['--memory', '--port=20002', '--http-port=20005']),
    );
    expect(inMemory.world.written.size).toBe(0);
    inMemory.world.signal(130);
    await inMemory.running;
  });

  it.each<[Partial<UpOptions>, Readonly<Record<string, string>>, string]>([
    [{ brokers: 1 }, {}, 'without --brokers for a single broker'],
    [{ brokers: 4 }, {}, 'tolerate no more failures than 3'],
    [{ brokers: 11 }, {}, 'at most 9 brokers'],
    [{ nodeId: 2 }, {}, '--node-id selects one broker'],
    [{ http: false }, {}, '--no-http'],
    [{ memory: true, restart: true }, {}, 'lost its vote'],
    [{ port: 9092, httpPort: 9094 }, {}, 'overlap'],
    [{ port: 65_534 }, {}, 'the highest port is 65535'],
    [{ brokers: 5 }, { 'dir/cluster.properties': LAYOUT }, 'contains a cluster of 3'],
    [{}, { 'dir/meta.properties': 'x' }, 'the data of a single broker'],
    [{}, { 'dir/cluster.properties': 'brokers=x' }, 'brokers=x is invalid'],
  ])('rejects %j with the files %j', async (options, files, message) => {
    const { running, started } = start(options, { files });
    await expect(running).rejects.toThrow(message);
    expect(started).toEqual([]);
  });
});

describe('a broker of a cluster that is started again', () => {
  const find = (options: Partial<UpOptions>) =>
    findClusterMember(
      { http: true, ...options },
      createFakeWorld({ files: { 'dir/cluster.properties': LAYOUT } }),
    );

  it.each([[{ dataDir: 'dir', nodeId: 2 }], [{ dataDir: 'dir/broker-2' }]])(
    'gets its previous addresses with %j',
    async (options) => {
      expect(await find(options)).toMatchObject({
        nodeId: 2,
        dataDir: 'dir/broker-2',
        host: '127.0.0.1',
        port: 19093,
        httpPort: 19193,
        set: [
          'controller.quorum.voters=1@127.0.0.1:19192,2@127.0.0.1:19193,3@127.0.0.1:19194',
          'num.partitions=6',
        ],
      });
    },
  );

  it('gets the app of its cluster, without which it would offer pages more than rooms', async () => {
    const files = { 'dir/cluster.properties': `${LAYOUT}\napp=/srv/app.js\n` };
    const options = { http: true, dataDir: 'dir', nodeId: 2 };
    expect(await findClusterMember(options, createFakeWorld({ files }))).toMatchObject({
      app: '/srv/app.js',
    });
  });

  it('is not found in a folder without a cluster, or with --memory', async () => {
    expect(await find({ dataDir: 'elsewhere', nodeId: 2 })).toBeUndefined();
    expect(await find({ dataDir: 'dir', memory: true })).toBeUndefined();
  });

  it.each([
    [{ dataDir: 'dir' }, 'start all with --brokers 3'],
    [{ dataDir: 'dir', nodeId: 4 }, 'contains the brokers 1 to 3'],
    [{ dataDir: 'dir/broker-1', nodeId: 2 }, 'belongs to broker 1'],
  ])('is refused with %j', async (options, message) => {
    await expect(find(options)).rejects.toThrow(message);
  });
});
