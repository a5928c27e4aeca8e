/** Tests an outbox on a device whose clock is wrong, whose records have waited long, or whose uplink is slow. */
import { Bus } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { text } from './outbox-setup.ts';
import { VirtualSetup } from './virtual-setup.ts';
import type { Imitation } from './virtual-setup.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const RETENTION = { 'log.retention.check.interval.ms': '1000' };

/** Apache Kafka does not know Odradek's field for the time. */
const kafka: Imitation = async (api, _, pass) =>
  api === 'ApiVersions' ? { ...((await pass()) as object), wallTimeMs: -1 } : pass();
const kafkaWithAcls: Imitation = (api, body, pass) =>
  api === 'DescribeQuorum'
    ? Promise.resolve({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, topics: [] })
    : kafka(api, body, pass);
const odradekWithAcls: Imitation = (api, body, pass) =>
  api === 'DescribeQuorum' ? kafkaWithAcls(api, body, pass) : pass();

describe("a published record gets the server's time, and keeps its own", () => {
  it.each([
    ['after eight days in the outbox', 0, 8 * DAY_MS, odradekWithAcls],
    ['if the clock is nine days behind', -9 * DAY_MS, 0, odradekWithAcls],
    ['if the clock is two hours ahead', 2 * HOUR_MS, 0, odradekWithAcls],
    ['on Apache Kafka, if the clock is nine days behind', -9 * DAY_MS, 0, kafka],
    ['on Apache Kafka with ACLs, after eight days', 0, 8 * DAY_MS, kafkaWithAcls],
    ['on Apache Kafka with ACLs, if the clock is two hours ahead', 2 * HOUR_MS, 0, kafkaWithAcls],
  ])('%s', (_, aheadMs, waitMs, imitation) =>
    VirtualSetup.run(async (setup) => {
      setup.deviceAheadMs = aheadMs;
      setup.imitation = imitation;
      const timestampMs = setup.clock.wallTimeMs() + aheadMs;
      const headers = [{ key: 'h', value: text('v') }];
      const appended = await setup.outbox.append('t', { value: text('1'), timestampMs, headers });
      setup.clock.suspend(waitMs);
      const startMs = setup.clock.wallTimeMs();
      setup.startSender();
      expect(await setup.outbox.settled(appended)).toMatchObject({ state: 'sent' });
      const endMs = setup.clock.wallTimeMs();
      await setup.pass(5_000);
      const [record] = await setup.records('t');
      expect(record!.timestampMs).toBeGreaterThanOrEqual(startMs);
      expect(record!.timestampMs).toBeLessThanOrEqual(endMs);
      const messages = new Bus(setup.server()).consume('t', { from: 'earliest' });
      for await (const message of messages) {
        expect(message).toMatchObject({
          value: 1,
          timestampMs,
          headers,
          sentAtMs: record!.timestampMs,
        });
        break;
      }
    }, RETENTION),
  );
});

describe('an outbox', () => {
  it('sends a fresh record unchanged', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'first');
      const timestampMs = setup.clock.wallTimeMs();
      await setup.outbox.settled(await setup.outbox.append('t', { value: text('1'), timestampMs }));
      expect((await setup.records('t'))[1]).toMatchObject({ timestampMs, headers: [] });
    }));

  it('follows a clock that is set while it runs', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'a');
      setup.deviceAheadMs = -5 * 60_000;
      const startMs = setup.clock.wallTimeMs();
      await setup.publish('t', 'b');
      expect((await setup.records('t'))[1]!.timestampMs).toBeGreaterThanOrEqual(startMs);
    }));

  it('recognises a batch that it has sent with other timestamps', () =>
    VirtualSetup.run(async (setup) => {
      setup.deviceAheadMs = -DAY_MS;
      await setup.outbox.append('t', { value: text('a') });
      const stored = new Promise<void>((resolve) => {
        setup.imitation = (api, _, pass) =>
          api === 'Produce' ? pass().then(() => new Promise(() => resolve())) : pass();
      });
      setup.startSender();
      await stored;
      await setup.stopSender();
      setup.imitation = undefined;
      setup.clock.suspend(2 * DAY_MS);
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['a']);
      expect(setup.outbox.getSnapshot()).toMatchObject({ sent: 1, notices: [] });
    }));

  it('keeps and resends a refused record after the clock was set back', () =>
    VirtualSetup.run(async (setup) => {
      setup.deviceAheadMs = DAY_MS;
      const appended = await setup.outbox.append('t', { value: text('a'), partition: 1 });
      setup.deviceAheadMs = 0;
      setup.startSender();
      expect(await setup.outbox.settled(appended)).toMatchObject({ state: 'refused' });
      setup.deviceAheadMs = -DAY_MS;
      const [letter] = await setup.outbox.refused();
      const again = await setup.outbox.resend({ ...letter!, partition: 0 });
      expect(await setup.outbox.settled(again)).toMatchObject({ state: 'sent' });
    }));
});

describe('on an uplink of 10 kB/s', () => {
  const appendBacklog = async (setup: VirtualSetup, count: number): Promise<void> => {
    await setup.admin.createTopic({ name: 't', partitions: 8 });
    const records = Array.from({ length: count }, (_, n) => ({
      value: new Uint8Array(2_000),
      partition: n % 8,
    }));
    await Promise.all(records.map((record) => setup.outbox.append('t', record)));
  };

  it('a record of a megabyte arrives at the first attempt', () =>
    VirtualSetup.run(async (setup) => {
      setup.bytesPerSecond = 10_000;
      setup.startSender();
      const appended = await setup.outbox.append('t', { value: new Uint8Array(1_000_000) });
      expect(await setup.outbox.settled(appended)).toMatchObject({ state: 'sent', offset: 0 });
      expect(setup.asked.filter((api) => api === 'Produce')).toHaveLength(1);
    }));

  it('a backlog arrives in little more time than its bytes need', () =>
    VirtualSetup.run(async (setup) => {
      await appendBacklog(setup, 500);
      setup.bytesPerSecond = 10_000;
      const startMs = setup.clock.monotonicMs();
      setup.startSender();
      await setup.outbox.flush();
      expect(setup.clock.monotonicMs() - startMs).toBeLessThan(125_000);
      expect(await setup.records('t')).toHaveLength(500);
    }));

  it('a backlog arrives although the link was fast at first, and breaks every 20 seconds', () =>
    VirtualSetup.run(async (setup) => {
      await appendBacklog(setup, 800);
      let requests = 0;
      setup.imitation = (api, _, pass) => {
        if (api === 'Produce' && ++requests === 4) setup.bytesPerSecond = 10_000;
        return pass();
      };
      setup.startSender();
      while (setup.outbox.getSnapshot().sent < 800) {
        await setup.pass(20_000);
        setup.cutLinks();
      }
      expect(await setup.records('t')).toHaveLength(800);
    }));
});
