/** Tests a server that was away for longer than its topic keeps tombstones. */
import { expect, it } from 'vitest';
import { startTestWorld, tasks } from '../testing/test-app.ts';

it.each([false, true])(
  'builds its store again only after a compaction: %s',
  async (isCompacted) => {
    const { world, bus } = await startTestWorld({
      servers: 2,
      settings: { 'log.cleaner.backoff.ms': '500' },
    });
    const [away, other] = [world.servers[0]!, world.servers[1]!];
    const put = (key: string, value: object | null): Promise<unknown> =>
      world.result(other.server!.room('news').publish(tasks, { key, value }));
    const keys = async (): Promise<unknown[]> =>
      (await world.result(away.server!.room('news').read(tasks))).map(({ key }) => key);
    const lags = isCompacted && { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
    await world.result(
      bus.admin.alterConfig({ topic: 'tasks' }, { 'delete.retention.ms': '1000', ...lags }),
    );
    await put('deleted', {});
    expect(await keys()).toEqual(['deleted']);
    await world.result(away.server!.close());
    away.kill();

    await put('deleted', null);
    for (const key of ['a', 'b', 'c']) {
      await put(key, {});
      await world.wait(2000);
    }
    away.start();
    expect(await keys()).toEqual(['a', 'b', 'c']);
    const lines = world.trace
      .lastLines('s1')
      .filter(({ text }) => text.includes('missed deleted rows'));
    expect(lines).toHaveLength(Number(isCompacted));
  },
);
