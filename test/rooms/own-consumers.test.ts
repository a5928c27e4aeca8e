/** The app's server code consumes a topic with rooms through `broker.connect()`. */
import { cp } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { messages, teamApp } from './hosting/team-site.ts';

it.each(['consumer', 'classic'] as const)(
  'a %s group skips marks, and does not wait for the last run',
  async (protocol) => {
    await using folder = await temporaryFolder();
    const seen: unknown[] = [];
    // No session ends by itself while the test runs.
    const config = {
      'group.consumer.session.timeout.ms': 600_000,
      'group.consumer.max.session.timeout.ms': 600_000,
      'group.initial.rebalance.delay.ms': 0,
    };
    async function run(name: string, then: () => Promise<void>): Promise<void> {
      await using broker = await startBroker({
        app: teamApp(),
        dataDir: `${folder.path}/${name}`,
        config,
      });
      await using bus = await broker.connect();
      const room = broker.room('team/ann');
      await broker.room('team/bob').delete();
      await room.edit(messages, await room.publish(messages, { value: name }), 'edited');
      await room.publish(messages, { value: `end of ${name}` });
      const options = {
        group: 'mail',
        from: 'earliest',
        protocol,
        ...(protocol === 'classic' && { sessionTimeoutMs: 600_000 }),
      } as const;
      const consuming = bus.consume(messages, options).each(({ value }) => void seen.push(value));
      await Promise.race([consuming, until(() => seen.includes(`end of ${name}`))]);
      await then();
    }
    // The copy of a running broker is what a crash would leave.
    const filter = (path: string): boolean =>
      !/odradek\.pid|~derived/.test(path.slice(folder.path.length));
    await run('first', () =>
      cp(`${folder.path}/first`, `${folder.path}/second`, { recursive: true, filter }),
    );
    await run('second', async () => {});
    expect([...new Set(seen)]).toEqual(['first', 'end of first', 'second', 'end of second']);
  },
);
