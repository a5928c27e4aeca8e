/** Runs the manual's adapter and the package's code for pages with only the globals of React Native. */
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { build } from 'esbuild';
import { beforeAll, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import Database from 'libsql';
import type { DeviceStorage } from '../../../packages/node/src/entries/storage.ts';
import type { storageContract } from '../../../packages/node/src/entries/testing.ts';
import { blocksOf } from '../../readme/blocks.ts';
import { READER } from '../../readme/run-block.ts';
import { offline, tokenOf, useStage, type open } from './stage.ts';

const ROOT = join(import.meta.dirname, '../../..');
const stage = useStage();
let app: {
  storage: DeviceStorage;
  openRooms: typeof open;
  storageContract: typeof storageContract;
};

/** The property cannot be deleted, so this replaces `Symbol`. */
const WITHOUT_ASYNC_ITERATOR = `{
  const { asyncIterator, ...kept } = Object.getOwnPropertyDescriptors(Symbol);
  Symbol = Object.defineProperties(Symbol.bind(), kept);
}`;

/** Where the `for await` that Babel has translated finds the iterator, if there is no symbol for it. */
const iteratorOf = <T>(iterable: AsyncIterable<T>): AsyncIterator<T> =>
  Reflect.get(iterable, '@@asyncIterator').call(iterable);

const expoSqliteIn = (folder: string): object => ({
  async openDatabaseAsync(name: string) {
    const database = new Database(join(folder, name));
    return {
      execAsync: async (sql: string) => void database.exec(sql),
      getFirstAsync: async (sql: string, parameters: string[]) =>
        database.prepare(sql).get(parameters) ?? null,
      closeAsync: async () => void database.close(),
    };
  },
  deleteDatabaseAsync: async (name: string) => rmSync(join(folder, name)),
});

beforeAll(async () => {
  const blocks = blocksOf(readFileSync(join(ROOT, 'docs/guides/rooms-hosts.md'), 'utf8'));
  const contents = `${blocks.find(({ code }) => code.includes('expo-sqlite'))!.code}
    export { openRooms } from 'odradek/app';
    export { storageContract } from ${JSON.stringify(join(ROOT, 'packages/rooms/src/adapters/contract.ts'))};`;
  // Metro takes neither the condition `browser` nor `node`, and keeps unused code.
  const { outputFiles, warnings } = await build({
    stdin: { contents, resolveDir: READER },
    ...{
      bundle: true,
      write: false,
      treeShaking: false,
      ignoreAnnotations: true,
      external: ['expo-sqlite'],
    },
    ...{ platform: 'neutral', conditions: ['react-native'], format: 'iife', globalName: 'app' },
  });
  expect(warnings).toEqual([]);
  const sqlite = expoSqliteIn(stage.folder());
  const context = createContext({
    ...{
      setTimeout,
      clearTimeout,
      queueMicrotask,
      performance,
      console,
      atob,
      AbortController,
      WebSocket,
    },
    // The sockets of this process deliver its own buffers.
    ArrayBuffer,
    URL: {},
    navigator: { product: 'ReactNative' },
    crypto: { getRandomValues: crypto.getRandomValues.bind(crypto) },
    require: () => sqlite,
  });
  const lacking =
    'Array.prototype.toSorted Promise.withResolvers Object.groupBy Map.groupBy WebAssembly FinalizationRegistry';
  for (const name of lacking.split(' ')) runInContext(`delete ${name}`, context);
  runInContext(WITHOUT_ASYNC_ITERATOR, context);
  app = runInContext(`${outputFiles![0]!.text}; app`, context);
});

it('the adapter passes the contract', async () => {
  for (const { run } of app.storageContract(app.storage))
    await expect(run()).resolves.toBeUndefined();
});

// In a development build, React Native's Babel preset turns async functions into state machines, and stops at such code.
it('no code for an app awaits in a logical assignment, as in `a ??= await b`', async () => {
  const contents = 'app react state storage tanstack-db transactions yjs'
    .split(' ')
    .map((name, at) => `export * as entry${at} from 'odradek/${name}';`)
    .concat(`export * from 'odradek';`)
    .join('\n');
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: READER },
    ...{ bundle: true, write: false, treeShaking: false, ignoreAnnotations: true },
    ...{ platform: 'neutral', conditions: ['react-native'], mainFields: ['module', 'main'] },
    external: ['react', 'yjs', 'xstate', '@tanstack/*'],
  });
  expect(
    outputFiles[0]!.text.match(/(\?\?|\|\||&&)= ((?!async|=>).)*\b(await|yield)\b.*/g),
  ).toBeNull();
});

it('no code for pages names Symbol.asyncIterator in place of the constant of the ports', () => {
  const folders = 'actors client protocol react rooms state transport web yjs'.split(' ');
  const naming = folders.flatMap((name) => {
    const folder = join(ROOT, 'packages', name, 'src');
    return readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => /(?<!\.test)\.tsx?$/.test(file))
      .filter((file) => readFileSync(join(folder, file), 'utf8').includes('Symbol.asyncIterator'));
  });
  expect(naming).toEqual([]);
});

it('writes offline, sends after a restart, shows its copies offline, and signs out', async () => {
  const errors: unknown[] = [];
  const start = async (credentials: () => Promise<string>) => {
    const rooms = await app.openRooms({
      name: 'app',
      url: stage.site.url,
      storage: app.storage,
      credentials,
      onError: (error) => errors.push(error),
    });
    const room = rooms.room('team/ann');
    const [rows, chat] = [room.rows('tasks'), room.timeline('messages')];
    for (const store of [rows, chat, room.unread('messages'), room.presence])
      store.subscribe(() => {});
    const shown = () => [
      rows.get('a')?.value,
      ...chat.getSnapshot().messages.map(({ value }) => value),
    ];
    return { rooms, room, shown };
  };
  const first = await start(offline);
  await first.room.publish('tasks', { key: 'a', value: { owner: 'ann' } });
  await first.room.update('tasks', 'a', { title: 'grüß' });
  await first.rooms.close();
  await stage.broker.room('team/ann').publish('messages', { value: 'hello' });
  const expected = [{ owner: 'ann', title: 'grüß' }, 'hello'];
  const second = await start(async () => tokenOf('ann'));
  await second.rooms.flush();
  await expect.poll(second.shown).toEqual(expected);
  const loop = iteratorOf(second.room.follow('messages', { from: 'earliest' }));
  expect(await loop.next()).toMatchObject({ value: { value: 'hello' } });
  await second.rooms.close();
  const third = await start(offline);
  await expect.poll(third.shown).toEqual(expected);
  expect([await third.rooms.signOut(), errors]).toEqual([{ isErased: true, unchecked: 1 }, []]);
});
