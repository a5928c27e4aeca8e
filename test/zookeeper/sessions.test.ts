/**
 * Tests the sessions and connections of ZooKeeper clients on a single broker. Also tests ZooKeeper's four-letter
 * commands, such as `ruok`.
 */
import { seededRandom } from '@odradek/ports/testing';
import { openNodeVolume } from '@odradek/storage/node';
import { create, Mode, OpCode, setData } from '@odradek/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ask, clientAt, startServer, ZOOKEEPER_CONFIG } from './setup.ts';

const ephemeral = (path: string) => create(path, '', { mode: Mode.ephemeral });

describe('a session', () => {
  it('owns its ephemeral nodes until it is closed', async () => {
    const server = await startServer();
    const [owner, other] = [await server.client(), await server.client()];
    expect((await owner.write(ephemeral('/e'))).stat?.ephemeralOwner).toBe(owner.raw.session!.id);
    expect((await owner.at('getEphemerals', '/')).names).toEqual(['/e']);
    await other.exists('/e', true);
    expect((await owner.send(OpCode.closeSession)).code).toBe('ok');
    expect(await other.takeEvents()).toEqual(['deleted /e']);
    await expect(server.client({ session: owner.raw.session })).rejects.toThrow('expired');
  });

  it('expires when its client is gone, but not before its timeout', async () => {
    const server = await startServer();
    const [owner, other] = [await server.client({ timeoutMs: 4000 }), await server.client()];
    await owner.write(ephemeral('/e'));
    const lastRequestMs = performance.now();
    await owner.get('/e');
    owner.raw.disconnect();
    await until(async () => (await other.exists('/e')).code === 'noNode');
    expect(performance.now() - lastRequestMs).toBeGreaterThan(4000);
  });

  it('moves to a new connection only with its password, and the old connection is closed', async () => {
    const server = await startServer();
    const first = await server.client();
    const session = first.raw.session!;
    await expect(
      server.client({ session: { ...session, password: new Uint8Array(16) } }),
    ).rejects.toThrow('expired');
    expect((await first.write(ephemeral('/e'))).code).toBe('ok');
    const second = await server.client({ session });
    await until(() => first.raw.isClosed);
    expect((await second.at('getEphemerals', '/')).names).toEqual(['/e']);
  });

  it('survives a restart of the broker', async () => {
    await using folder = await temporaryFolder();
    const before = await startServer({}, folder.path);
    const first = await before.client();
    const { stat } = await first.write(ephemeral('/e'));
    await before.stop();
    const after = await startServer({}, folder.path);
    const second = await after.client({ session: first.raw.session, seenZxid: first.zxid });
    expect((await second.exists('/e')).stat).toEqual(stat);
    await after.stop();
  });

  it('is served while the broker still opens its partitions', async () => {
    await using folder = await temporaryFolder();
    const before = await startServer({}, folder.path);
    const first = await before.client();
    await first.write(ephemeral('/e'));
    await before.stop();
    const port = await freePort();
    let release!: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    const starting = startInProcess({
      dataDirectory: folder.path,
      config: { ...ZOOKEEPER_CONFIG, 'zookeeper.port': String(port) },
      // The broker lists the whole folder before it opens the partitions.
      openVolume: async (directory) => {
        const volume = await openNodeVolume({ directory });
        const list = volume.list.bind(volume);
        let hasListedMetadata = false;
        volume.list = async (prefix) => {
          if (prefix === '' && hasListedMetadata) await released;
          hasListedMetadata ||= prefix.startsWith('__cluster_metadata');
          return list(prefix);
        };
        return volume;
      },
    });
    let isStarted = false;
    void starting.then(() => (isStarted = true));
    await until(async () => (await ask(port, 'srvr')).includes('Mode: standalone'));
    const second = await clientAt(port, { session: first.raw.session });
    expect([(await second.write(setData('/e', 'alive'))).code, isStarted]).toEqual(['ok', false]);
    release();
    await (await starting).stop();
  });

  it('gets a timeout within the limits, and is refused to a client that has seen another cluster', async () => {
    const server = await startServer({ 'zookeeper.min.session.timeout.ms': '60000' });
    expect((await server.client({ timeoutMs: 50_000 })).raw.timeoutMs).toBe(60_000);
    expect((await server.client({ timeoutMs: 500_000 })).raw.timeoutMs).toBe(120_000);
    await expect(server.client({ seenZxid: 2 ** 32 })).rejects.toThrow('closed');
  });
});

describe('the port', () => {
  it('limits the connections of an address', async () => {
    const server = await startServer({ 'zookeeper.max.connections.per.ip': '1' });
    const first = await server.client();
    await expect(server.client()).rejects.toThrow();
    await first.raw.close();
    expect((await (await server.client()).exists('/')).code).toBe('ok');
  });

  it('answers the allowed four-letter words', async () => {
    const { port, client } = await startServer({
      'zookeeper.four.letter.words': 'ruok,srvr,mntr,wchp',
    });
    const watcher = await client();
    await watcher.write(ephemeral('/e'));
    await watcher.get('/e', true);
    expect(await ask(port, 'ruok\n')).toBe('imok');
    expect(await ask(port, 'srvr')).toMatch(
      /^Zookeeper version: 3\.9\.0.*Mode: standalone\nNode count: 5\n$/s,
    );
    expect(await ask(port, 'mntr')).toContain(
      'zk_znode_count\t5\nzk_watch_count\t1\nzk_ephemerals_count\t1\n',
    );
    expect(await ask(port, 'wchp')).toBe(`/e\n\t0x${watcher.raw.session!.id.toString(16)}\n`);
    expect(await ask(port, 'dump')).toContain('not in the whitelist');
  });

  it('refuses a reconfiguration and unknown requests', async () => {
    const client = await (await startServer()).client();
    expect((await client.send(OpCode.reconfig)).code).toBe('reconfigDisabled');
    expect((await client.send(999)).code).toBe('unimplemented');
  });

  it.each(campaign('zookeeper-order', 1).seeds)(
    'answers damaged requests, and stays usable (seed %i)',
    async (seed) => {
      const server = await startServer();
      const random = seededRandom(seed);
      const opCodes = Object.values(OpCode).filter(
        (it) => it !== OpCode.closeSession && it !== OpCode.sasl && it !== OpCode.auth,
      );
      const client = await server.client();
      const codes = new Set<number>();
      for (let round = 0; round < 1000; round++) {
        const { code } = await client.raw.request(
          opCodes[random.uint32() % opCodes.length]!,
          (writer) => {
            if (random.uint32() % 4 > 0) writer.string(`/n${random.uint32() % 3}`);
            for (let left = random.uint32() % 12; left > 0; left--)
              writer.int(random.uint32() % 5 === 0 ? random.uint32() : (random.uint32() % 4) - 1);
          },
        );
        codes.add(code);
      }
      expect(codes.size).toBeGreaterThan(4);
      for (const bytes of [
        [255, 255, 255, 255],
        [0, 0, 0, 1, 0],
        [0, 0, 0, 0],
        [0x16, 3, 1, 2],
      ])
        expect(await ask(server.port, Uint8Array.from(bytes))).toBe('');
      expect((await client.write(create('/after'))).code).toBe('ok');
    },
  );
});
