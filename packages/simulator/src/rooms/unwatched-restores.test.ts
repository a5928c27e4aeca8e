/** Tests restores that leave no landmark, and the ordinary events that must not pass for one (log/watch-notes.ts in the room server). */
import { Admin, Consumer, Producer } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { ImportWriter } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { ROOM } from '../testing/attachment-world.ts';
import { backUp, whileStopped } from '../testing/backups.ts';
import { hideFields, watched } from '../testing/client-page.ts';
import {
  KEY_IN_DOUBT,
  PATIENCE_MS,
  SECRET,
  SECRETS,
  notes,
  plain,
  replies,
  start,
  tasks,
} from '../testing/private-rows-world.ts';
import type { RoomsWorld } from './rooms-world.ts';
import { WALL_ORIGIN_MS } from '../time/virtual-clock.ts';
import { startClient } from '../workload/client-host.ts';

const MINUTE_MS = 60_000;
const STATE = 'odradek.rooms.app.state';
const EAGER = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };

async function startStage(
  layout?: { servers: number; sharesPartitions: boolean },
  isNoted = false,
) {
  const stage = await start({ isNoted, layout });
  const { world, run, onServer, ann, bob } = stage;
  const server = world.servers[0]!;
  const newCluster = () => startClient(world.environment, 'admin', world.newName('admin')).cluster;
  for (const table of [tasks, notes, replies]) watched(bob.room.rows(table));
  await world.wait(5000);

  /** Replaces rows as a Kafka program. */
  async function produce(timestampMs?: number, keys = ['a', 'a', 'a']): Promise<void> {
    const producer = new Producer(newCluster());
    const record = { value: utf8Encode('{}'), ...(timestampMs && { timestampMs }) };
    for (const key of keys)
      await run(producer.send('tasks', { ...record, key: utf8Encode(`${ROOM}|${key}`) }));
  }

  /** Replaces rows as an import, which seals its records and keeps their times. */
  async function importRows(timestampMs: number, keys: readonly string[]): Promise<void> {
    const writer = new ImportWriter(newCluster());
    const part = { partition: 0, nextOffset: 0, records: [], hasRows: true };
    writer.locate(ROOM, 'tasks', { ...part, originals: async () => [] });
    const row = { room: ROOM, topic: 'tasks', author: null, version: 1, headers: [], timestampMs };
    await run(writer.write(keys.map((key) => ({ ...row, key, value: utf8Encode('{}') }))));
  }

  async function publish(): Promise<void> {
    await run(onServer().publish(tasks, { key: 'a', value: { title: 'public' } }));
  }

  /** Bob has seen that the row is private, and writes secrets while he is offline. */
  async function writeSecrets(): Promise<void> {
    await stage.accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
    await world.wait(500);
    bob.page.setOffline(true);
    for (const [, write] of SECRETS) await run(write(bob.room));
  }

  async function compact(replace: () => Promise<void> = publish): Promise<void> {
    await run(new Admin(newCluster()).alterConfig({ topic: tasks.name }, EAGER));
    for (let n = 0; n < 4; n++) {
      await replace();
      await world.wait(5000);
    }
  }

  /** The keys of all records about watches that the state topic has got. */
  async function writtenNotes(): Promise<string[]> {
    const keys: string[] = [];
    const consumer = new Consumer(newCluster(), { from: 'earliest' });
    await run(consumer.assign([{ topic: STATE, partition: 0 }]));
    for (let batch; (batch = await run(consumer.poll(undefined, { waitMs: 1000 })));)
      for (const { key } of batch.records) keys.push(utf8Decode(key!));
    await run(consumer.close());
    return keys.filter((key) => key.startsWith('\u0000watches/'));
  }

  /** Leaves the state topic as servers of 0.3.0 do. */
  async function deleteNotes(): Promise<void> {
    const producer = new Producer(newCluster());
    for (const key of new Set(await writtenNotes()))
      await run(producer.send(STATE, { key: utf8Encode(key), value: null }));
  }

  /** Afterwards Bob's writes do not say that a server which notes its watches has served him. */
  async function serveAsEarlierRelease(): Promise<void> {
    bob.page.setOffline(true);
    bob.page.onConnection = (connection) => hideFields(connection, ['highMs']);
    await bob.comeBack();
  }

  async function restart(): Promise<void> {
    await run(server.stop());
    server.start();
    await world.until(() => server.isReady);
  }

  async function expectRefused(): Promise<void> {
    await bob.comeBack(PATIENCE_MS);
    expect(await stage.shownTo('cat')).not.toContain(SECRET);
    expect(bob.refusals()).toEqual(SECRETS.map(() => 'Superseded'));
  }

  async function expectStored(): Promise<void> {
    await bob.comeBack();
    expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
  }

  async function expectOnlyKeyInDoubt(): Promise<void> {
    await bob.comeBack();
    expect(bob.reasons()).toEqual(SECRETS.map(() => expect.stringMatching(KEY_IN_DOUBT)));
  }

  const rebuild = () => whileStopped(world, async () => server.store.lose());
  return {
    ...{ ...stage, server, produce, importRows, publish, writeSecrets, compact, rebuild, restart },
    ...{ writtenNotes, deleteNotes, serveAsEarlierRelease, expectRefused, expectStored },
    expectOnlyKeyInDoubt,
  };
}

describe('a pending write under a view is refused', () => {
  it('if no server has run until the refilled log was compacted', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    await stage.restore();
    stage.server.kill();
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.expectRefused();
  });

  it('also then if its page does not say who has served it', async () => {
    const stage = await startStage();
    // A backup without any note would look like one from before the upgrade.
    await stage.world.wait(MINUTE_MS);
    const restore = await backUp(stage.world);
    await stage.serveAsEarlierRelease();
    await stage.writeSecrets();
    stage.ann.page.setOffline(true);
    await restore();
    stage.server.kill();
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.expectRefused();
  });

  it('if a program has refilled the log at once', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    await stage.world.wait(1000);
    await stage.restore();
    await stage.produce();
    await stage.compact();
    await stage.rebuild();
    await stage.expectRefused();
  });

  it('if a program has refilled the log with records of earlier times', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    await stage.world.wait(1000);
    await stage.restore();
    await stage.produce(WALL_ORIGIN_MS);
    await stage.world.wait(MINUTE_MS);
    await stage.compact();
    await stage.rebuild();
    await stage.expectRefused();
  });

  it.each(['a program', 'an import'])(
    'if %s has done so while no server ran, and the record at the position stays',
    async (by) => {
      const stage = await startStage();
      const { run, ann, bob } = stage;
      await stage.accepted(ann.room.update(tasks, 'a', { isPrivate: true }));
      await stage.accepted(ann.room.publish(tasks, { key: 'b', value: {} }));
      await stage.world.wait(500);
      bob.page.setOffline(true);
      for (const [, write] of SECRETS) await run(write(bob.room));
      await stage.world.wait(1000);
      await stage.restore();
      stage.server.kill();
      const refill = by === 'a program' ? stage.produce : stage.importRows;
      await refill(WALL_ORIGIN_MS, ['a', 'b']);
      await stage.compact(stage.produce);
      await stage.rebuild();
      await stage.expectRefused();
    },
  );

  // A server that starts with the time of the backup stores the same as one that resumes with its memory.
  it.each([
    ['before', 0],
    ['after', MINUTE_MS],
  ])("if the server's clock was set %s it reached the time of the loss", async (_, staleMs) => {
    const stage = await startStage();
    const { world, server } = stage;
    const backupMs = world.scheduler.nowMs;
    await world.wait(30_000);
    await stage.writeSecrets();
    await world.wait(5 * MINUTE_MS);
    server.kill();
    server.time.wallOffsetMs = backupMs - world.scheduler.nowMs;
    await stage.restore();
    for (let n = 0; n < 3; n++) await stage.publish();
    await world.wait(staleMs);
    server.time.wallOffsetMs = 0;
    await stage.compact();
    await stage.rebuild();
    await stage.expectRefused();
  });

  it('after a crash, if the log was compacted before any server could note the position', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    stage.server.kill();
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.expectRefused();
  });

  it('after the clock has jumped ahead, and compaction', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    stage.server.time.wallOffsetMs = 60 * MINUTE_MS;
    await stage.compact();
    await stage.rebuild();
    await stage.expectRefused();
  });
});

describe('a pending write under a view is not taken for one from before a restore', () => {
  it('after a stop, writes of a program, and compaction', async () => {
    const stage = await startStage();
    await stage.produce();
    await stage.writeSecrets();
    await stage.run(stage.server.stop());
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.expectOnlyKeyInDoubt();
  });

  it('after a crash, a start, and compaction', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    stage.server.kill();
    await stage.world.wait(5000);
    await stage.rebuild();
    await stage.compact();
    await stage.expectStored();
  });

  it('after compaction, if a server of 0.3.0 has given the position and has noted nothing', async () => {
    const stage = await startStage();
    await stage.serveAsEarlierRelease();
    await stage.writeSecrets();
    stage.server.kill();
    await stage.deleteNotes();
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.expectOnlyKeyInDoubt();
  });

  it('after a restart of the broker alone, and compaction', async () => {
    const stage = await startStage();
    const { world } = stage;
    const broker = world.brokers[0]!;
    await stage.writeSecrets();
    broker.stop();
    await world.until(() => broker.state === 'down');
    await world.wait(MINUTE_MS);
    broker.start();
    await world.wait(MINUTE_MS);
    await stage.compact();
    await stage.rebuild();
    await stage.expectOnlyKeyInDoubt();
  });

  it('if its position is that of records which were written while no server ran', async () => {
    const stage = await startStage();
    await stage.run(stage.server.stop());
    await stage.produce();
    await stage.world.wait(5000);
    await stage.rebuild();
    await stage.world.wait(MINUTE_MS);
    stage.bob.page.setOffline(true);
    for (const [, write] of SECRETS) await stage.run(write(stage.bob.room));
    await stage.rebuild();
    await stage.compact();
    await stage.expectStored();
  });

  it.each([
    ['stop', true],
    ['kill', true],
    ['stop', false],
    ['kill', false],
  ] as const)(
    'after a %s of each server in turn, and compaction (peers: %s)',
    async (how, sharesPartitions) => {
      const stage = await startStage({ servers: 2, sharesPartitions });
      const { world } = stage;
      world.servers[1]!.time.wallOffsetMs = 3000;
      await world.wait(MINUTE_MS);
      await stage.writeSecrets();
      for (const server of world.servers) {
        await stage.run(Promise.resolve(server[how]()));
        await world.wait(MINUTE_MS);
        server.start();
        await world.until(() => server.isReady);
      }
      await stage.compact();
      await stage.rebuild();
      await stage.expectOnlyKeyInDoubt();
    },
  );

  it('after the machine has slept, without compaction', async () => {
    const stage = await startStage();
    await stage.writeSecrets();
    stage.server.time.wallOffsetMs = 60 * MINUTE_MS;
    await stage.publish();
    await stage.expectStored();
  });

  it('after the clock was set back, and compaction', async () => {
    const stage = await startStage();
    stage.server.time.wallOffsetMs = -60 * MINUTE_MS;
    await stage.writeSecrets();
    await stage.restart();
    await stage.compact();
    await stage.expectStored();
  });
});

describe("the server's log", () => {
  const UNNOTED = 'no recent `odradek restore` is noted';
  const DOUBTFUL = 'the page does not resend it';
  const logOf = (world: RoomsWorld): string => JSON.stringify(world.trace.lastLines('s1'));

  it.each([
    ['written', 'ann', false],
    ['written', 'ann', true],
    ['only read', 'bob', false],
    ['only read', 'bob', true],
  ] as const)(
    'tells of a restore whose lost record a page has %s, unless it is noted (%s, %s)',
    async (_, user, isNoted) => {
      const stage = await startStage(undefined, isNoted);
      await stage.accepted(stage.ann.room.update(tasks, 'a', { isPrivate: true }));
      await stage.world.wait(2000);
      await stage.restore();
      await stage[user].comeBack();
      expect(logOf(stage.world).includes(UNNOTED)).toBe(!isNoted);
    },
  );

  it('tells of a write that may be lost if its offset was compacted before any server ran', async () => {
    const stage = await startStage(undefined, true);
    await stage.accepted(stage.ann.room.publish(tasks, { key: 'b', value: {} }));
    await stage.world.wait(2000);
    await stage.restore();
    stage.server.kill();
    await stage.compact(stage.produce);
    await stage.rebuild();
    await stage.ann.comeBack();
    expect(logOf(stage.world)).toContain(DOUBTFUL);
  });

  it('says nothing of a compacted write that the backup has had', async () => {
    const stage = await startStage();
    await stage.accepted(stage.ann.room.publish(tasks, { key: 'a', value: {} }));
    await stage.compact();
    stage.ann.page.setOffline(true);
    await (
      await backUp(stage.world, { isNoted: true })
    )();
    await stage.ann.comeBack();
    expect(logOf(stage.world)).not.toMatch(/restore/);
  });
});

describe('the notes of watches', () => {
  it('are not written while the log stands still, also across restarts', async () => {
    const stage = await startStage();
    await stage.world.wait(MINUTE_MS);
    const before = await stage.writtenNotes();
    await stage.restart();
    await stage.world.wait(10 * MINUTE_MS);
    await stage.restart();
    expect(await stage.writtenNotes()).toEqual(before);
  });

  it('stay one row across restarts, and only for a topic with a view', async () => {
    const stage = await startStage();
    await stage.world.wait(MINUTE_MS);
    const before = new Set(await stage.writtenNotes());
    for (let n = 0; n < 5; n++) {
      await stage.restart();
      await stage.run(stage.onServer().publish(plain, { key: 'a', value: {} }));
      await stage.publish();
      await stage.world.wait(2000);
    }
    expect(new Set(await stage.writtenNotes())).toEqual(before);
    expect([...before].filter((key) => !key.includes('/tasks/'))).toEqual([]);
  });

  it('take one record in ten seconds on a busy log', async () => {
    const stage = await startStage();
    const before = (await stage.writtenNotes()).length;
    for (let n = 0; n < 120; n++) {
      await stage.publish();
      await stage.world.wait(500);
    }
    expect((await stage.writtenNotes()).length - before).toBeLessThanOrEqual(7);
  });
});
