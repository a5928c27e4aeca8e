/** Tests the code cache that the installed command keeps for Node 20, and Node's own in later versions, with a copy of the built package. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import nodeModule from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Installation, ROOT, environment } from './installation.ts';

/** Reports for each file of the package whether V8 has used a cache, and which of Node's modules are loaded. */
const SPY = `
  const vm = require('node:vm');
  const files = {};
  vm.Script = class extends vm.Script {
    constructor(code, options) {
      super(code, options);
      files[require('node:path').basename(options.filename)] = this.cachedDataRejected === false;
    }
  };
  process.on('exit', () => console.log(JSON.stringify({ files, builtIns: process.moduleLoadList })));`;

interface Start {
  readonly files: Readonly<Record<string, boolean>>;
  readonly builtIns: readonly string[];
}

let installation: Installation;
let cache: string;

function install(): void {
  installation = new Installation();
  const built = join(ROOT, '.cache/reader/node_modules/odradek/dist');
  for (const folder of ['bin', 'lib/node'])
    cpSync(join(built, folder), installation.tool(`odradek/dist/${folder}`), { recursive: true });
  writeFileSync(join(installation.folder, 'spy.cjs'), SPY);
}

async function startAndStop(env: NodeJS.ProcessEnv = {}): Promise<Start> {
  const command = installation.tool('odradek/dist/bin/odradek.cjs');
  const options = ['--memory', '--port', '0', '--http-port', '0', '--json', '--quiet'];
  const broker = spawn(process.execPath, ['-r', './spy.cjs', command, 'up', ...options], {
    cwd: installation.folder,
    env: { ...environment(), ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(broker, 'close');
  const lines: string[] = [];
  for await (const line of createInterface(broker.stdout))
    if (lines.push(line) === 1) broker.kill();
  expect(await closed).toEqual([0, null]);
  return JSON.parse(lines[1]!) as Start;
}

const uncached = ({ files }: Start): readonly string[] =>
  Object.keys(files).filter((name) => !files[name]);

if ('enableCompileCache' in nodeModule)
  it("the installed command uses Node's own code cache", async () => {
    install();
    onTestFinished(() => installation[Symbol.dispose]());
    const { folder } = installation;
    await startAndStop({ TMPDIR: folder, TEMP: folder, NODE_COMPILE_CACHE: undefined });
    const cached = readdirSync(join(folder, 'node-compile-cache'), { recursive: true });
    expect(cached.length).toBeGreaterThan(2);
    expect(existsSync(installation.tool('.cache/odradek'))).toBe(false);
  });
else if (process.platform !== 'win32')
  describe('the code cache of the installed command', () => {
    let first: Start;
    beforeAll(async () => {
      install();
      cache = installation.tool(`.cache/odradek/${process.version}-${process.arch}`);
      first = await startAndStop();
    });
    afterAll(() => installation[Symbol.dispose]());

    it('holds a few files, without client, TLS and parts', () => {
      const names = Object.keys(first.files);
      expect(names.length).toBeLessThan(15);
      const sources = names.flatMap((name) => {
        const code = readFileSync(installation.tool(`odradek/dist/lib/node/${name}`), 'utf8');
        // The bundler writes the path of a module in a comment above its code.
        return code.match(/(?<=^\/\/ ).*/gm) ?? [];
      });
      expect(sources.filter((it) => it.includes('/quorum/src/')).length).toBeGreaterThan(0);
      const notCore = /packages\/(client|coordinator|amqp|zookeeper)\/|modules\/(ws|jose|re2js)\//;
      expect(sources.filter((it) => notCore.test(it))).toEqual([]);
      expect(first.builtIns).not.toContain('NativeModule tls');
    });

    it('serves the next start, except for what is damaged, changed or writable by others', async () => {
      expect(uncached(first)).toEqual(Object.keys(first.files));
      const [damaged, changed, open] = readdirSync(cache).filter((it) => it.startsWith('start-'));
      const bytes = readFileSync(join(cache, damaged!));
      bytes[bytes.length - 100]! ^= 1;
      writeFileSync(join(cache, damaged!), bytes);
      // V8 itself would accept the cache, because the source keeps its length.
      const source = installation.tool(`odradek/dist/lib/node/${changed}`);
      writeFileSync(source, readFileSync(source, 'utf8').replace('\t', ' '));
      chmodSync(join(cache, open!), 0o666);
      writeFileSync(join(cache, 'of-an-older-version.cjs'), '');
      expect(uncached(await startAndStop()).toSorted()).toEqual([damaged, changed, open]);
      expect(readdirSync(cache)).toEqual(Object.keys(first.files).toSorted());
      expect(uncached(await startAndStop())).toEqual([]);
    });

    it('is not written into a folder that everybody can change', async () => {
      const all = installation.tool('.cache');
      rmSync(join(all, 'odradek'), { recursive: true });
      chmodSync(all, 0o777);
      await startAndStop();
      expect(readdirSync(all)).toEqual([]);
    });

    it('can be switched off, and is not needed', async () => {
      const all = installation.tool('.cache');
      rmSync(all, { recursive: true });
      await startAndStop({ NODE_DISABLE_COMPILE_CACHE: '1' });
      expect(existsSync(all)).toBe(false);
      // A file in the place of the folder makes every read and write fail, even for root.
      writeFileSync(all, '');
      await startAndStop();
    });
  });
