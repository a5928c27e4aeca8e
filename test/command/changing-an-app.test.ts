/** Tests the commands for an app's next version, and for one broker that becomes three. They run in this process. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createClientHost } from '@odradek/node';
import { defineApp, topic, type AnyTopic, type App } from '@odradek/rooms';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { run } from '../../packages/cli/src/run.ts';
import { createFakeWorld } from '../../packages/cli/src/testing/fake-world.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const appOf = (...topics: AnyTopic[]): App =>
  defineApp({ topics, authenticate: () => undefined, rooms: { ':id': { read: () => true } } });

async function odradek(brokers: string, ...words: string[]) {
  const environment = { ODRADEK_BROKERS: brokers, NO_COLOR: '1' };
  const world = createFakeWorld({ host: createClientHost(), environment });
  return { code: await run(words, world), out: world.out(), err: world.err() };
}

it('lists what the next version would change, and fails for records that would not fit', async () => {
  await using folder = await temporaryFolder();
  const tasks = topic('tasks', { keep: 'latest' });
  const app = appOf(
    tasks,
    topic('notes', { keep: { ms: 1e9 } }),
    topic('old', { keep: 'forever' }),
  );
  await using broker = await startBroker({ app, logger: quietLogger('the broker') });
  const write = (room: string, key: string, value: unknown) =>
    broker.room(room).publish(tasks, { key, value });
  await write('a', 'old', { text: 'milk' });
  await write('a', 'replaced', { text: 1 });
  await write('a', 'replaced', { text: 'tea', due: 1 });
  await write('gone', 'wrong', { text: 1 });
  await broker.room('gone').delete();
  let count = 0;
  const check = async (next: App, ...flags: string[]) => {
    // The command imports a file, which runs in this process.
    Object.assign(globalThis, { nextApp: next });
    const file = join(folder.path, `${count++}.mjs`);
    await writeFile(file, 'export default globalThis.nextApp;');
    return odradek(broker.brokers, 'room', 'check', file, ...flags);
  };
  const stricter = {
    keep: 'latest',
    value: z.object({ text: z.string(), due: z.number() }),
  } as const;

  expect(await check(app)).toMatchObject({
    code: 0,
    out: '',
    err: expect.stringContaining('all stored records fit'),
  });
  const failing = await check(appOf(topic('tasks', stricter), topic('notes', { keep: 'forever' })));
  expect(failing).toMatchObject({ code: 1, err: expect.stringContaining('1 record of tasks') });
  expect(failing.out).toMatch(/^old +leaves the app/m);
  expect(failing.out).toMatch(/^notes +is changed at the start: the app keeps records forever/m);
  expect(failing.out).toMatch(/^tasks +a +old +\d+ +tasks's value: due/m);

  const lifting = topic('tasks', { ...stricter, version: 2, migrate: { 2: { add: { due: 0 } } } });
  const passing = await check(
    appOf(lifting, topic('notes', { keep: { ms: 1 } }), topic('new')),
    '--json',
  );
  expect(passing.code).toBe(0);
  expect(
    passing.out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).text),
  ).toEqual([
    expect.stringContaining('leaves the app'),
    'goes from version 1 to 2',
    expect.stringContaining('odradek config set --topic notes retention.ms=1'),
    expect.stringContaining('is new, and without `keep`'),
  ]);
  expect(await check(appOf(topic('tasks')))).toMatchObject({
    code: 1,
    out: expect.stringContaining('is compacted'),
  });
  await using bus = await broker.connect();
  expect((await bus.admin.listTopics()).map(({ name }) => name)).not.toContain('new');
});

it('warns when one broker has become three, until one command has added the replicas', async () => {
  await using folder = await temporaryFolder();
  const app = appOf(topic('messages', { keep: 'forever' }));
  const warnings: string[] = [];
  const logger = {
    ...quietLogger('the brokers'),
    warn: (...told: unknown[]) => void warnings.push(JSON.stringify(told)),
  };
  const optionsOf = (id: number) => ({ app, logger, dataDir: join(folder.path, String(id)) });
  const single = await startBroker(optionsOf(1));
  await single.room('a').publish('messages', { value: 'first' });
  await single.stop();
  expect(warnings).toEqual([]);
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join();
  const brokers = await Promise.all(
    [1, 2, 3].map((id) =>
      startBroker({
        ...optionsOf(id),
        config: { 'node.id': id, 'controller.quorum.voters': voters },
      }),
    ),
  );
  try {
    const ask = async (...words: string[]) => (await odradek(brokers[1]!.brokers, ...words)).out;
    const COMMAND = 'odradek cluster reassign --replicas 3';
    await expect
      .poll(() => warnings.join())
      .toMatch(new RegExp(`one replica.*messages.*${COMMAND}`));
    await expect.poll(() => ask('cluster')).toContain(COMMAND);
    expect(await ask('doctor', '--data-dir', folder.path)).toContain(COMMAND);
    expect(await ask(...COMMAND.split(' ').slice(1))).toMatch(/^messages +0 +1 +1,[23],[23]$/m);
    await expect.poll(() => ask('cluster')).toContain('all replicas are in sync');
    expect(await ask('cluster')).not.toContain(COMMAND);
    await brokers[0]!.stop();
    expect(await brokers[1]!.room('a').read('messages')).toMatchObject([{ value: 'first' }]);
  } finally {
    await Promise.all(brokers.map((broker) => broker.stop()));
  }
});
