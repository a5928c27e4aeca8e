/** Tests the start of the installed command, with a copy of the built package. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Installation, ROOT, environment } from './installation.ts';

/** Reports which files of the package and which of Node's modules are loaded. */
const SPY = `process.on('exit', () => {
  const files = Object.keys(require.cache).filter((it) => /lib.node/.test(it));
  console.log(JSON.stringify({ files, builtIns: process.moduleLoadList }));
});`;

let installation: Installation;
let loaded: { readonly files: readonly string[]; readonly builtIns: readonly string[] };

beforeAll(async () => {
  installation = new Installation();
  const { folder } = installation;
  const built = join(ROOT, '.cache/reader/node_modules/odradek/dist');
  for (const name of ['bin', 'lib/node'])
    cpSync(join(built, name), installation.tool(`odradek/dist/${name}`), { recursive: true });
  writeFileSync(join(folder, 'spy.cjs'), SPY);
  const command = installation.tool('odradek/dist/bin/odradek.cjs');
  const options = ['--memory', '--port', '0', '--http-port', '0', '--json', '--quiet'];
  const broker = spawn(process.execPath, ['-r', './spy.cjs', command, 'up', ...options], {
    cwd: folder,
    env: { ...environment(), TMPDIR: folder, TEMP: folder, NODE_COMPILE_CACHE: undefined },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(broker, 'close');
  const lines: string[] = [];
  for await (const line of createInterface(broker.stdout))
    if (lines.push(line) === 1) broker.kill();
  expect(await closed).toEqual([0, null]);
  loaded = JSON.parse(lines[1]!);
});
afterAll(() => installation[Symbol.dispose]());

it("uses Node's code cache", () => {
  const cached = readdirSync(join(installation.folder, 'node-compile-cache'), { recursive: true });
  expect(cached.length).toBeGreaterThan(2);
});

it('loads a few files, without client, TLS and parts', () => {
  expect(loaded.files.length).toBeLessThan(15);
  // The bundler writes the path of a module in a comment above its code.
  const sources = loaded.files.flatMap(
    (path) => readFileSync(path, 'utf8').match(/(?<=^\/\/ ).*/gm) ?? [],
  );
  expect(sources.filter((it) => it.includes('/quorum/src/')).length).toBeGreaterThan(0);
  const notCore = /packages\/(client|coordinator|amqp|zookeeper)\/|modules\/(ws|jose|re2js)\//;
  expect(sources.filter((it) => notCore.test(it))).toEqual([]);
  expect(loaded.builtIns).not.toContain('NativeModule tls');
});
