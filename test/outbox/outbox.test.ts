/**
 * Tests the outbox, which stores records on a local broker until a remote server has accepted them. If the server is
 * unreachable for some time, the records must still arrive exactly once and in order. For each record, the outbox
 * reports whether the server accepted it.
 */
import { cp, rm } from 'node:fs/promises';
import { Admin, Producer } from '@odradek/client';
import { Outbox, OutboxFull, OutboxSender } from '@odradek/client/outbox';
import { describe, expect, it, vi } from 'vitest';
import { until } from '../support/until.ts';
import { OutboxSetup, text } from './outbox-setup.ts';

const numbers = (from: number, count: number): string[] =>
  Array.from({ length: count }, (_, n) => String(from + n));

describe('an outbox', () => {
  it('accepts records without a server, and sends them when the server is reachable', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'orders', partitions: 3 });
    setup.proxy.cut();
    const outbox = await setup.outbox();
    const sender = setup.sender();
    const appended = await Promise.all(
      numbers(0, 300).map((n) => outbox.append('orders', { key: text(n), value: text(n) })),
    );
    await until(() => outbox.getSnapshot().pending === 300);
    expect(outbox.getSnapshot().oldestTimestampMs).toBeGreaterThan(0);
    await until(() => sender.actor.getSnapshot().matches('pending'));
    expect(outbox.fateOf(appended[7]!)).toEqual({ state: 'pending' });

    setup.proxy.heal();
    sender.reachable();
    await outbox.flush();
    const found = await setup.read('orders');
    expect([...found.values()].flat().sort()).toEqual(numbers(0, 300).sort());
    for (const values of found.values())
      expect(values).toEqual(values.toSorted((a, b) => Number(a) - Number(b)));
    const fate = await outbox.settled(appended[7]!);
    if (fate.state !== 'sent') throw new Error(fate.state);
    expect(found.get(fate.partition)![fate.offset]).toBe('7');
    expect(outbox.getSnapshot()).toMatchObject({ pending: 0, pendingBytes: 0, sent: 300 });
    await sender.close();
  });

  it('closes with its cluster, and tells those who wait', async () => {
    await using setup = await OutboxSetup.start();
    const local = setup.localCluster();
    const outbox = await Outbox.open(local);
    const settled = outbox.settled(await outbox.append('orders', { value: text('1') }));
    local.close();
    await expect(settled).rejects.toMatchObject({ name: 'ClientClosed' });
  });

  it('keeps keys, headers, timestamps, empty values and tombstones', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'kinds', partitions: 2 });
    const outbox = await setup.outbox();
    await using _sender = setup.sender();
    await outbox.append('kinds', {
      key: text('k'),
      value: null,
      partition: 1,
      timestampMs: 1_234_567_890_123,
      headers: [
        { key: 'h', value: text('v') },
        { key: 'none', value: null },
      ],
    });
    await outbox.append('kinds', { value: new Uint8Array(0), partition: 1 });
    await outbox.flush();
    const { readTopic } = await import('@odradek/client');
    const records = [];
    for await (const some of readTopic(setup.serverCluster(), {
      topic: 'kinds',
      from: { at: 'earliest' },
      until: { at: 'latest' },
    }))
      records.push(...some);
    expect(records).toMatchObject([
      {
        partition: 1,
        key: text('k'),
        value: null,
        headers: [
          { key: 'h', value: text('v') },
          { key: 'none', value: null },
          { key: 'odradek.created.ms', value: text('1234567890123') },
        ],
      },
      { partition: 1, key: null, value: new Uint8Array(0) },
    ]);
  });

  it('sends every record once although its sender and the server are stopped repeatedly', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'board', partitions: 2 });
    const tabs = [await setup.outbox(), await setup.outbox()];
    let appended = 0;
    for (let cycle = 0; cycle < 20; cycle++) {
      const sender = setup.sender();
      const work = tabs.map(async (tab, index) => {
        for (const n of numbers(cycle * 50, 50)) {
          await tab.append('board', { key: text(`tab ${index}`), value: text(`${index}:${n}`) });
          appended += 1;
        }
      });
      if (cycle % 3 === 0) setTimeout(() => setup.proxy.cut(), (cycle * 7) % 40);
      await Promise.all(work);
      await new Promise((resolve) => setTimeout(resolve, (cycle * 13) % 60));
      // Stops the sender in the middle of its work, without waiting for it.
      void sender.close();
      setup.proxy.heal();
      if (cycle % 5 === 4) {
        await setup.server.stop();
        await setup.startServer();
      }
    }
    await using _last = setup.sender();
    await tabs[0]!.flush();
    const values = [...(await setup.read('board')).values()].flat();
    expect(values.length).toBe(appended);
    for (const index of [0, 1])
      expect(values.filter((value) => value.startsWith(`${index}:`))).toEqual(
        numbers(0, 1000).map((n) => `${index}:${n}`),
      );
    expect(tabs[1]!.getSnapshot().notices).toEqual([]);
  });

  it('keeps its records when the local broker restarts', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'later', partitions: 1 });
    setup.proxy.cut();
    const before = await setup.outbox();
    for (const n of numbers(0, 20)) await before.append('later', { value: text(n) });
    await before.close();
    await setup.local.stop();
    await setup.startLocal();
    const after = await setup.outbox();
    expect(after.getSnapshot().pending).toBe(20);
    for (const n of numbers(20, 20)) await after.append('later', { value: text(n) });
    setup.proxy.heal();
    await using _sender = setup.sender();
    await after.flush();
    expect((await setup.read('later')).get(0)).toEqual(numbers(0, 40));
  });

  it('has a missing topic created as the record says, also by a later sender', async () => {
    await using setup = await OutboxSetup.start();
    setup.proxy.cut();
    const before = await setup.outbox();
    await before.append('rows', { key: text('k'), value: text('v') }, { keep: 'latest' });
    await before.append('log', { value: text('v') }, { keep: { ms: 5000 }, partitions: 2 });
    await before.append('plain', { value: text('v') });
    await setup.local.stop();
    await setup.startLocal();
    setup.proxy.heal();
    const outbox = await setup.outbox();
    await using _sender = setup.sender({ mayCreateTopics: true });
    await outbox.flush();
    expect(outbox.getSnapshot()).toMatchObject({ sent: 3, refused: 0 });
    const admin = new Admin(setup.serverCluster());
    expect(await admin.topicDifferences({ name: 'rows', keep: 'latest' })).toEqual([]);
    expect(
      await admin.topicDifferences({ name: 'log', keep: { ms: 5000 }, partitions: 2 }),
    ).toEqual([]);
    expect(await admin.topicDifferences({ name: 'plain', keep: 'forever' })).toMatchObject([
      { name: 'retention.ms', described: '-1', actual: '604800000' },
    ]);
  });

  it('keeps refused records with the reason, and sends them again on request', async () => {
    await using setup = await OutboxSetup.start();
    const admin = new Admin(setup.serverCluster());
    await admin.createTopic({
      name: 'small',
      partitions: 1,
      configs: { 'max.message.bytes': '2000' },
    });
    const outbox = await setup.outbox();
    await using _sender = setup.sender({ missingTopicMs: 100 });
    const large = await outbox.append('small', { key: text('k'), value: new Uint8Array(5000) });
    const unknownTopic = await outbox.append('nowhere', { value: text('x') });
    const unknownPartition = await outbox.append('small', { value: text('x'), partition: 7 });
    for (const n of numbers(0, 100)) await outbox.append('small', { value: text(n) });
    await outbox.flush();
    expect((await setup.read('small')).get(0)).toEqual(numbers(0, 100));
    expect(outbox.fateOf(large)).toMatchObject({
      state: 'refused',
      errorName: 'MESSAGE_TOO_LARGE',
    });
    expect(outbox.fateOf(unknownTopic)).toMatchObject({ errorName: 'UNKNOWN_TOPIC_OR_PARTITION' });
    expect(outbox.fateOf(unknownPartition)).toMatchObject({
      reason: 'small has 1 partitions, and no partition 7',
    });
    expect(outbox.getSnapshot()).toMatchObject({ pending: 0, refused: 3, sent: 100 });

    const refused = await outbox.refused();
    expect(refused.map(({ topic }) => topic).sort()).toEqual(['nowhere', 'small', 'small']);
    const tooLarge = refused.find(({ errorName }) => errorName === 'MESSAGE_TOO_LARGE')!;
    await admin.alterConfig({ topic: 'small' }, { 'max.message.bytes': '100000' });
    const again = await outbox.resend(tooLarge);
    expect(await outbox.settled(again)).toMatchObject({ state: 'sent', offset: 100 });
    expect((await outbox.refused()).length).toBe(2);
  });

  it('allows only one sender: when a second one starts, one of them stops', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'one', partitions: 1 });
    const outbox = await setup.outbox();
    await using first = setup.sender();
    await outbox.append('one', { value: text('0') });
    await outbox.flush();
    await using second = setup.sender();
    const stalled = (): boolean =>
      [first, second].some((sender) => sender.actor.getSnapshot().matches('stalled'));
    // The second sender needs a moment to start, so records are appended until one sender has stopped.
    for (let n = 1; n <= 5_000 && !stalled(); n++)
      await outbox.append('one', { value: text(String(n)) });
    await until(stalled);
    await outbox.flush();
    const values = (await setup.read('one')).get(0)!;
    expect(values).toEqual(numbers(0, values.length));
  });

  it('sends records with timestamps from a clock that was ahead', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'ahead', partitions: 1 });
    const outbox = await setup.outbox();
    setup.proxy.cut();
    // If the clock of the local broker is ahead, the broker accepts timestamps from the future. In this test, a higher
    // limit for timestamps has the same effect.
    const dayMs = 86_400_000;
    await new Admin(setup.localCluster()).alterConfig(
      { topic: outbox.topics.entries },
      { 'message.timestamp.after.max.ms': String(10 * dayMs) },
    );
    await outbox.append('ahead', { value: text('1'), timestampMs: Date.now() + 2 * dayMs });
    await outbox.append('ahead', { value: text('2') });
    setup.proxy.heal();
    await using _sender = setup.sender();
    await outbox.flush();
    expect((await setup.read('ahead')).get(0)).toEqual(['1', '2']);
    expect(outbox.getSnapshot()).toMatchObject({ sent: 2, refused: 0 });
  });

  it('reports the results of earlier records to a client that opens it later', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'long', partitions: 3 });
    const outbox = await setup.outbox();
    await using _sender = setup.sender();
    const appended = await Promise.all(
      numbers(0, 3000).map((n) => outbox.append('long', { key: text(n), value: text(n) })),
    );
    await outbox.flush();
    const later = await setup.outbox();
    expect(later.getSnapshot()).toMatchObject({ pending: 0, sent: 3000 });
    for (const each of [appended[0]!, appended[1500]!, appended[2999]!])
      expect(await later.settled(each)).toEqual(outbox.fateOf(each));
  });

  it('rejects records above its limit, and invalid topic names', async () => {
    await using setup = await OutboxSetup.start();
    setup.proxy.cut();
    const outbox = await setup.outbox({ maxPending: 5 });
    for (const n of numbers(0, 5)) await outbox.append('any', { value: text(n) });
    await until(() => outbox.getSnapshot().pending === 5);
    await expect(outbox.append('any', { value: text('6') })).rejects.toThrow(OutboxFull);
    await expect(outbox.append('no such name!', { value: null })).rejects.toThrow(RangeError);
  });
});

describe('after a loss of data, an outbox', () => {
  it('reports that the server was restored from a backup, and sends the missing records that it still has', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'restored', partitions: 1 });
    const outbox = await setup.outbox();
    await using sender = setup.sender();
    for (const n of numbers(0, 10)) await outbox.append('restored', { value: text(n) });
    await outbox.flush();
    await setup.server.stop();
    const backup = `${setup.serverFolder}-backup`;
    await cp(setup.serverFolder, backup, { recursive: true });
    await setup.startServer();
    for (const n of numbers(10, 10)) await outbox.append('restored', { value: text(n) });
    await outbox.flush();
    await setup.server.stop();
    await rm(setup.serverFolder, { recursive: true });
    await cp(backup, setup.serverFolder, { recursive: true });
    await rm(backup, { recursive: true });
    await setup.startServer();
    for (const n of numbers(20, 10)) await outbox.append('restored', { value: text(n) });
    sender.reachable();
    await outbox.flush();
    await until(() => outbox.getSnapshot().pending === 0);
    expect((await setup.read('restored')).get(0)).toEqual(numbers(0, 30));
    expect(outbox.getSnapshot().notices.map(({ kind }) => kind)).toEqual(['serverWentBack']);
  });

  it('reports that a topic was recreated, and continues with the new one', async () => {
    await using setup = await OutboxSetup.start();
    const admin = new Admin(setup.serverCluster());
    await admin.createTopic({ name: 'recreated', partitions: 1 });
    const outbox = await setup.outbox();
    await using _sender = setup.sender();
    await outbox.append('recreated', { value: text('1') });
    await outbox.flush();
    await admin.deleteTopic('recreated');
    await admin.createTopic({ name: 'recreated', partitions: 1 });
    await outbox.append('recreated', { value: text('2') });
    await outbox.flush();
    expect((await setup.read('recreated')).get(0)).toEqual(['2']);
    expect(outbox.getSnapshot().notices.map(({ kind }) => kind)).toEqual(['topicRecreated']);
  });

  it('sends to another cluster only after the application has accepted it', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'home', partitions: 1 });
    const outbox = await setup.outbox();
    await using sender = setup.sender();
    await outbox.append('home', { value: text('1') });
    await outbox.flush();
    for (const value of ['2', '3']) {
      await setup.server.stop();
      await rm(setup.serverFolder, { recursive: true });
      await setup.startServer();
      await new Admin(setup.serverCluster()).createTopic({ name: 'home', partitions: 1 });
      await outbox.append('home', { value: text(value) });
      await until(() => sender.actor.getSnapshot().matches('stalled'));
      expect(sender.actor.getSnapshot().context.error).toMatchObject({ name: 'OtherCluster' });
      sender.resume({ acceptCluster: true });
      await outbox.flush();
      expect((await setup.read('home')).get(0)).toContain(value);
    }
    expect(outbox.getSnapshot().notices.map(({ kind }) => kind)).toContain('clusterChanged');
  });

  it('keeps an unfinished plan from another cluster, and does not continue with its producer id there', async () => {
    await using setup = await OutboxSetup.start();
    const name = 'unfinished';
    const create = (): Promise<unknown> =>
      new Admin(setup.serverCluster()).createTopic({ name, partitions: 1 });
    await create();
    const outbox = await setup.outbox();
    await using sender = setup.sender();
    const watching = sender.actor.subscribe((state) => {
      if (state.matches({ draining: 'delivering' })) setup.proxy.cut();
    });
    const appended = await outbox.append(name, { value: text('from the outbox') });
    await until(() => {
      const { step, failures } = sender.actor.getSnapshot().context;
      return step === 'delivering' && failures > 0;
    });
    watching.unsubscribe();
    await setup.server.stop();
    await rm(setup.serverFolder, { recursive: true });
    await setup.startServer();
    setup.proxy.heal();
    await until(() => sender.actor.getSnapshot().matches('stalled'));
    expect(sender.actor.getSnapshot().context.error).toMatchObject({ name: 'OtherCluster' });
    await create();
    // The first producer of the new cluster gets the same producer id and sequence numbers as the outbox had.
    const other = new Producer(setup.serverCluster());
    await other.send(name, { partition: 0, key: null, value: text('from another producer') });
    await other.close();
    sender.resume({ acceptCluster: true });
    expect(await outbox.settled(appended)).toMatchObject({ state: 'sent', offset: 1 });
    expect((await setup.read(name)).get(0)).toEqual(['from another producer', 'from the outbox']);
  });

  it('reports that its own storage was cleared, and then sends new records', async () => {
    await using setup = await OutboxSetup.start();
    await new Admin(setup.serverCluster()).createTopic({ name: 'again', partitions: 1 });
    const outbox = await setup.outbox();
    for (let run = 0; run < 3; run++) {
      await using _sender = setup.sender();
      const appended = await outbox.append('again', { value: text(String(run)) });
      expect(await outbox.settled(appended)).toMatchObject({ state: 'sent', offset: run });
      setup.proxy.cut();
      const lost = await outbox.append('again', { value: text('lost') });
      const fate = outbox.settled(lost);
      await setup.clearLocal();
      expect(await fate).toMatchObject({ state: 'refused', errorName: 'StorageCleared' });
      expect(outbox.fateOf(appended)).toMatchObject({ state: 'sent', offset: run });
      expect(outbox.getSnapshot()).toMatchObject({
        pending: 0,
        notices: [{ kind: 'storageCleared' }],
      });
      // A later call returns the same result, even if another record has the offset by then.
      expect(await outbox.settled(lost)).toMatchObject({ errorName: 'StorageCleared' });
      setup.proxy.heal();
    }
  });

  it('loses no new record if the storage is cleared while a sender makes a plan', async () => {
    await using setup = await OutboxSetup.start();
    const outbox = await setup.outbox();
    const server = setup.serverCluster();
    await using old = new OutboxSender(setup.localCluster(), server, { mayCreateTopics: true });
    for (const value of numbers(0, 2))
      await outbox.settled(await outbox.append('earlier', { value: text(value) }));

    const lost = outbox.append('before', { value: text('lost') });
    const metadata = server.metadata.bind(server);
    vi.spyOn(server, 'metadata').mockImplementationOnce(async (options) => {
      await lost;
      await until(() => outbox.getSnapshot().pending === 1);
      await setup.clearLocal();
      await until(() => outbox.getSnapshot().notices.length > 0);
      return metadata(options);
    });
    await until(() => old.actor.getSnapshot().matches('stalled'));

    const appended = await outbox.append('after', { value: text('new') });
    await using _next = setup.sender({ mayCreateTopics: true });
    await expect
      .poll(() => outbox.fateOf(appended))
      .toMatchObject({ state: 'sent', topic: 'after' });
    expect([...(await setup.read('after')).values()]).toEqual([['new']]);
    expect(old.actor.getSnapshot().context.error).toMatchObject({ name: 'SenderFenced' });
  });
});
