/** The plugin `odradek/vite` in Vite's development server. */
import { once } from 'node:events';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { createServer, resolveConfig, type InlineConfig } from 'vite';
import { expect, it, onTestFinished } from 'vitest';
import type { EmbeddedBroker } from '../../../packages/node/src/entries/broker.ts';
import { odradek } from '../../../packages/node/src/entries/vite.ts';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { HandMadePage } from '../hosting/hand-made-page.ts';
import { teamApp } from '../hosting/team-site.ts';

const ROOM = 'team/ann';
const QUIET = { configFile: false, logLevel: 'silent' } satisfies InlineConfig;

it.each(['its own server', 'a middleware'])(
  'keeps the rooms over a restart of Vite as %s, and hides their data',
  async (mode) => {
    await using folder = await temporaryFolder();
    const [root, port] = [folder.path, await freePort()];
    const dataDir = join(root, 'data (1)');
    for (const name of ['.env', 'page.txt']) writeFileSync(join(root, name), 'A=1');
    const brokers: EmbeddedBroker[] = [];
    const own =
      mode === 'a middleware'
        ? createHttpServer((...args) => vite.middlewares(...args))
        : undefined;
    const vite = await createServer({
      ...QUIET,
      root,
      plugins: [odradek({ app: teamApp(), dataDir, onStart: (it) => brokers.push(it) })],
      server: own ? { middlewareMode: true, ws: { server: own } } : { host: '127.0.0.1', port },
    });
    onTestFinished(() => void own?.close().closeAllConnections());
    try {
      await (own ? once(own.listen(port, '127.0.0.1'), 'listening') : vite.listen());
      using before = await HandMadePage.signIn(`ws://127.0.0.1:${port}/bus`, 'ann');
      await before.write(ROOM, 'messages', { value: 'before' });

      await vite.restart();
      using after = await HandMadePage.signIn(`ws://127.0.0.1:${port}/bus`, 'ann');
      await after.write(ROOM, 'messages', { value: 'after' });
      const stored = await brokers[1]!.room(ROOM).read('messages', { last: 10 });
      expect(stored.map(({ value }) => value)).toEqual(['before', 'after']);

      const log = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).find((it) =>
        it.endsWith('.log'),
      )!;
      const statusesOf = (name: string): Promise<number[]> =>
        Promise.all(
          [`/${name}`, `/${name}?raw`, `/@fs${root}/${name}`].map(
            async (path) => (await fetch(`http://127.0.0.1:${port}${path}`)).status,
          ),
        );
      expect(await statusesOf('page.txt')).toEqual([200, 200, 200]);
      for (const name of ['.env', `data (1)/${log}`])
        expect(await statusesOf(name)).toEqual([403, 403, 403]);
      await until(() => vite.watcher.getWatched()[root]?.includes('page.txt') === true);
      expect(JSON.stringify(vite.watcher.getWatched())).not.toContain('data (1)');
    } finally {
      await vite.close();
    }
    expect(existsSync(join(dataDir, 'odradek.pid'))).toBe(false);
  },
);

it.each([
  ['public/data', 'Vite publishes'],
  ['dist/data', 'Vite publishes'],
  ['.', 'contains the app'],
])('refuses the data folder %s', async (name, message) => {
  await using folder = await temporaryFolder();
  const plugins = [odradek({ dataDir: join(folder.path, name) })];
  await expect(resolveConfig({ ...QUIET, root: folder.path, plugins }, 'build')).rejects.toThrow(
    message,
  );
});
