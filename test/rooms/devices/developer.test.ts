/** Tests what shows a developer the state of rooms: stores in frameworks, the debug log, reasons and the command. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../../packages/cli/src/run.ts';
import { createFakeWorld } from '../../../packages/cli/src/testing/fake-world.ts';
import { createClientHost } from '../../../packages/node/src/client-host.ts';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { connect } from '../../../packages/node/src/entries/index.ts';
import { fileStorage } from '../../../packages/node/src/entries/storage.ts';
import { TransportError } from '../../../packages/ports/src/index.ts';
import { svelteStore } from '../../../packages/rooms/src/client/svelte-store.ts';
import { debugLog } from '../../../packages/rooms/src/debug/entry.ts';
import { preloadedRows, type LiveStore } from '../../../packages/rooms/src/entry.ts';
import { messages, tasks, teamApp } from '../hosting/team-site.ts';
import { offline, open, tokenOf, useStage } from './stage.ts';

const stage = useStage();
const credentials = async (): Promise<string> => tokenOf('ann');
const device = () => ({
  name: 'app',
  url: stage.site.url,
  user: 'ann',
  credentials,
  storage: fileStorage(stage.folder()),
  onError() {},
});

it("stores call only Svelte's listeners at once, and Vue leaves them alone", async () => {
  await using rooms = await open(device());
  const room = rooms.room('team/ann');
  const preloaded = await stage.broker.room(room.name).preload(tasks, { user: { id: 'ann' } });
  const rows = room.rows(tasks);
  const stores: LiveStore<unknown>[] = [
    rooms,
    room,
    rows,
    room.timeline(messages),
    room.unread(messages),
    room.presence,
    preloadedRows(room, tasks, preloaded),
  ];
  for (const store of stores) expect(store).toHaveProperty('__v_skip', true);
  for (const store of [...stores, preloadedRows(undefined, tasks, preloaded)]) {
    const listener = vi.fn<() => void>();
    store.subscribe(listener)();
    store.subscribe(listener, undefined)();
    svelteStore(store).subscribe(listener)();
    expect(listener.mock.calls).toEqual([[store.getSnapshot()], [store.getSnapshot()]]);
  }
  let size = 0;
  rows.subscribe((snapshot) => void (size = snapshot.rows.size), undefined);
  await room.publish(tasks, { key: 'a', value: { owner: 'ann' } });
  expect(size).toBe(1);
});

it('logs frames and decisions in short lines, without tokens', async () => {
  const lines: string[] = [];
  const options = { ...device(), debug: debugLog({ write: (line) => lines.push(line) }) };
  const logs = (text: string) => expect.poll(() => lines.join('\n')).toContain(text);
  const name = 'team/ann+log';
  await (
    await open({ ...options, credentials: offline })
  )
    .room(name)
    .publish(tasks, { key: 'a\n', value: { owner: 'bob' } });
  await logs(`write 1 to tasks in ${name} waits for a connection`);
  const room = (await open(options)).room(name);
  await logs('is refused errorName="NotAllowed" reason="not your task"');
  room.timeline(messages).subscribe(() => {});
  for (const value of ['x'.repeat(20_000), tokenOf('ann')])
    await (await room.publish(messages, { value })).settled();
  await logs(`<- records of="messages in ${name}"`);
  await using again = await open(options);
  again
    .room(name)
    .timeline(messages)
    .subscribe(() => {});
  await logs(`messages in ${name} resumes`);
  await stage.broker.room(name).delete();
  for (const text of [
    'is reset: the room was deleted',
    'this tab leads:',
    'token=(hidden)',
    'x…(20002 bytes)',
  ])
    await logs(text);
  expect(lines.filter((line) => line.length > 1001 || /secret|\n/.test(line))).toEqual([]);
});

it('works on when the log throws', async () => {
  const write = vi.fn<() => void>(() => {
    throw new Error('closed');
  });
  await using client = await connect({
    rooms: stage.site.url,
    credentials,
    debug: debugLog({ write, frames: false }),
  });
  expect(client.user.id).toBe('ann');
  expect(write.mock.calls.join()).toMatch(/^[^<>]*the client is online[^<>]*$/);
});

it.each([
  ['development', 'the room "teams/7" matches no pattern of the app: team/:members'],
  ['production', 'you may not read this room'],
  [undefined, 'you may not read this room'],
])('with NODE_ENV=%s, a page is told: %s', async (mode, reason) => {
  vi.stubEnv('NODE_ENV', mode);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using client = await connect({ rooms: stage.site.url, credentials, onError() {} });
  const room = client.room('teams/7');
  expect(await (await room.publish(messages, { value: 1 })).settled()).toMatchObject({ reason });
  room.subscribe(() => {});
  await expect.poll(() => room.getSnapshot().reason).toBe(reason);
});

it('`odradek room list` finds the server of its folder, or says why not', async () => {
  const folder = stage.folder();
  const real = createClientHost();
  let own = '';
  const list = async (isRunning = true, ...more: string[]): Promise<string> => {
    const dial: typeof real.dial = (to) =>
      own === `${to.host}:${to.port}`
        ? real.dial(to)
        : Promise.reject(new TransportError('refused'));
    const world = createFakeWorld({ host: { ...real, dial } });
    await run(['room', 'list', ...more], {
      ...world,
      isRunning: () => isRunning,
      readFile: (path) => readFile(join(folder, path), 'utf8'),
    });
    return world.out() + world.err();
  };
  expect(await list()).toContain(
    'no server has its data in .odradek, and none answers at 127.0.0.1:9092',
  );
  await using broker = await startBroker({ app: teamApp(), dataDir: join(folder, '.odradek') });
  own = broker.brokers;
  await broker.room('team/7').publish(messages, { value: 1 });
  expect(await list()).toContain('team/7');
  expect(await list(true, '--brokers', 'named:1')).toContain('named:1');
  expect(await list(false)).toContain('the server of .odradek has stopped');
  await broker.stop();
  expect(await list()).toContain('the server of .odradek has stopped');
});
