import { afterEach, describe, expect, it, vi } from 'vitest';
import { FakeBroker } from '../testing/fake-broker.ts';
import { Bus } from './bus.ts';
import { Cluster } from '../cluster/cluster.ts';
import { KeyedQueues } from './keyed-queues.ts';

afterEach(() => vi.restoreAllMocks());

describe('a loop with `each`', () => {
  it('does not accumulate listeners while there are no records', async () => {
    const broker = new FakeBroker();
    broker.createTopic('quiet', 1);
    const bus = new Bus(new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] }));
    let waiting = 0;
    const { changed } = KeyedQueues.prototype;
    vi.spyOn(KeyedQueues.prototype, 'changed').mockImplementation(async function (
      this: KeyedQueues,
    ) {
      waiting += 1;
      await changed.call(this);
      waiting -= 1;
    });
    const reading = bus.consume('quiet', { from: 'earliest' }).each(() => {});
    for (let seconds = 0; seconds < 60; seconds += 1) await broker.clock.advance(1000);
    expect(waiting).toBe(1);
    await broker.clock.runUntil(bus.close());
    await broker.clock.runUntil(reading);
  });
});
