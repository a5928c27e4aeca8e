/** Tests that a listener of the application that throws breaks nothing, and that its error is seen. */
import { describe, expect, it } from 'vitest';
import { Bus } from '../bus/bus.ts';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';

const bootstrap = [{ host: 'fake', port: 9092 }];

describe('a listener that throws', () => {
  it.each([
    ['bus', (bus: Bus) => bus.status],
    ['cluster', (bus: Bus) => bus.cluster.status],
    ['producer', (bus: Bus) => bus.producer.status],
  ])('stops neither the %s nor other listeners', async (_, statusOf) => {
    const broker = new FakeBroker();
    broker.createTopic('notes', 1);
    const errors: unknown[] = [];
    const bus = new Bus(new Cluster(broker.host, { bootstrap, onError: (it) => errors.push(it) }));
    const failure = new Error('a bug in the view');
    let changes = 0;
    statusOf(bus).subscribe(() => {
      throw failure;
    });
    statusOf(bus).subscribe(() => void (changes += 1));
    expect(await broker.clock.runUntil(bus.send('notes', { value: 1 }))).toMatchObject({
      offset: 0,
    });
    await broker.clock.runUntil(bus.close());
    expect(changes).toBeGreaterThan(1);
    expect(errors).toEqual(Array.from({ length: changes }, () => failure));
  });

  it('is shown by the host if `onError` is missing', async () => {
    const shown = await new Promise((reportError) =>
      new Cluster({ ...new FakeBroker().host, reportError }, { bootstrap }).report('a bug'),
    );
    expect(shown).toBe('a bug');
  });
});
