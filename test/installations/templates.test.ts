/** What the servers of the apps that `odradek new` writes hand out without a login, and whom they let in. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { durable } from '@odradek/actors';
import { connect } from '../../packages/node/src/entries/index.ts';
import { TEMPLATES } from '../../packages/cli/src/commands/new/templates.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
import { expectLimitedAttempts } from '../support/limited-attempts.ts';
import { ACCESS, passwordOf } from '../support/template-access.ts';
import { freePort } from '../support/free-port.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ROOT, copyBuild, environment } from './installation.ts';

/** In this folder, the import `odradek` finds the built package. */
const READER = join(ROOT, '.cache/reader');
const COMMAND = join(READER, 'node_modules/odradek/dist/bin/odradek.cjs');
const { SECRET } = ACCESS;
const PRIVATE = 'not for visitors';
const PRIVATE_FILES = [
  ...['.env', '.npmrc', '.dev.vars', '.git/config', 'tls.key', 'src/tls.key', 'notes.txt'],
  ...['.odradek/0.log', '.wrangler/state/0.sqlite', 'data-of-another-run/0.log'],
];

const scriptsOf = (folder: string): Record<string, string> =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).scripts;

function writeApp(template: string): string {
  const app = join(READER, `new-${template}`);
  rmSync(app, { recursive: true, force: true });
  const args = [COMMAND, 'new', app, '--template', template, '--odradek', '*'];
  expect(spawnSync(process.execPath, args, { encoding: 'utf8' })).toMatchObject({ status: 0 });
  for (const name of PRIVATE_FILES) write(join(app, name), PRIVATE);
  return app;
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Runs the script's last command, until it has printed its address or has exited. */
async function runScript(app: string, script: string, variables: NodeJS.ProcessEnv = {}) {
  const [port, args] = [await freePort(), scriptsOf(app)[script]!.split('node ')[1]!.split(' ')];
  const own = { PORT: String(port), BROKER_PORT: '0', DATA_DIR: 'data', SECRET: undefined };
  const child = spawn(process.execPath, args, {
    cwd: app,
    env: { ...environment(), ...own, ...variables },
  });
  let [output, isClosed] = ['', false];
  const closed = once(child, 'close').then(() => (isClosed = true));
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const url = `http://127.0.0.1:${port}`;
  await until(() => isClosed || output.includes(url));
  return {
    url,
    output,
    exitCode: child.exitCode,
    text: async (path: string): Promise<string> => (await fetch(url + path)).text(),
    terminate: async (): Promise<number | null> => (child.kill(), await closed, child.exitCode),
    [Symbol.asyncDispose]: async () => void (child.kill('SIGKILL'), await closed),
  };
}
type Server = Awaited<ReturnType<typeof runScript>>;

function expectRefusal({ exitCode, output }: Server, reason: string): void {
  expect({ exitCode, output }).toEqual({ exitCode: 1, output: expect.stringContaining(reason) });
  expect(output).toMatch(/^Cannot start: /m);
  expect(output).not.toMatch(/^ {4}at /m);
}

/** The private files, the server's source and the broker's data, as far as the server hands them out. */
async function leaksOf(server: Server, app: string): Promise<string[]> {
  const stored = readdirSync(join(app, 'data'), { recursive: true, encoding: 'utf8' });
  const log = stored.find((name) => name.endsWith('.log'))!;
  const leaks: string[] = [];
  const own = ['server.js', 'server/main.ts', 'data/accounts.sqlite', `data/${log}`];
  for (const name of [...PRIVATE_FILES, ...own.filter((it) => existsSync(join(app, it)))])
    for (const path of [`/${name}`, `/${name}?raw`, `/@fs/${app}/${name}`]) {
      const response = await fetch(server.url + path);
      if (response.ok || (await response.text()).includes(PRIVATE)) leaks.push(path);
    }
  return leaks;
}

/** Runs `odradek room import` in the app's folder, and returns its messages. */
async function importNothing(app: string, template: string): Promise<string> {
  const isTracker = template === 'tracker';
  const file = isTracker ? 'server/app.ts' : 'app.js';
  // A synchronous run would keep this process from noticing that the server closes an idle connection.
  const { stderr } = await run(
    process.execPath,
    [COMMAND, 'room', 'import', '-', '--app-file', file],
    {
      cwd: app,
      env: { ...environment(), DATA_DIR: 'data', NODE_OPTIONS: isTracker ? '--import=tsx' : '' },
      input: '{"odradek":"rooms","format":1}\n{"odradek":"end"}\n',
    },
  );
  return stderr;
}

describe.each(Object.keys(TEMPLATES).filter((name) => name !== 'edge'))('%s', (template) => {
  it('hands out only the built page with `npm start`, and takes an import', async () => {
    const app = writeApp(template);
    write(join(app, 'dist/index.html'), 'the built page');
    await using server = await runScript(app, 'start', ACCESS);
    for (const path of ['/healthz', '/readyz'])
      expect((await fetch(server.url + path)).status).toBe(200);
    expect(readFileSync(join(app, '.dockerignore'), 'utf8').split('\n')).toContain('.env');
    expect(await server.text('/')).toBe('the built page');
    expect(server.output).not.toContain('Console');
    expect(await leaksOf(server, app)).toEqual([]);
    expect(await importNothing(app, template)).toContain('imported: 0 added');
    rmSync(join(app, 'dist'), { recursive: true });
    expect(await server.text('/')).toContain('npm run build');
    expect((await fetch(`${server.url}/readyz`)).status).toBe(503);
    expect(await server.terminate()).toBe(0);
    expect(readdirSync(join(app, 'data'), { recursive: true }).join()).toContain(
      '.kafka_cleanshutdown',
    );
  });

  it("hands out only the page's sources with `npm run dev`", async () => {
    const app = writeApp(template);
    await using server = await runScript(app, 'dev');
    expect(await server.text('/')).toContain('/@vite/client');
    const [, consoleUrl] = /^Console: (http:\/\/127\.0\.0\.1:.*)$/m.exec(server.output)!;
    const consolePage = await fetch(consoleUrl!, { headers: { accept: 'text/html' } });
    expect(await consolePage.text()).toContain('<title>Odradek');
    const worker = join(READER, 'node_modules/odradek/dist/lib/page/tab-worker.js');
    const response = await fetch(`${server.url}/@fs/${worker}`);
    // A long body that nobody reads would keep its socket open.
    expect([response.status, await response.text()]).toEqual([
      200,
      expect.stringContaining('tab.worker.ts'),
    ]);
    expect(await leaksOf(server, app)).toEqual([]);
  });
});

it.each(Object.keys(TEMPLATES))('%s passes its own `npm test`', async (template) => {
  const { code, stdout } = await run('npm', ['test', '--prefix', writeApp(template)], {
    env: environment(),
  });
  expect({ code, stdout: String(stdout) }).toEqual({
    code: 0,
    stdout: expect.stringMatching(/ pass [1-9]/),
  });
});

it.each([
  ['team-chat', { HOST: '0.0.0.0' }, 'USERS'],
  ['orders', { ORIGIN: 'https://app.example.org' }, 'USERS'],
  ['orders', { USERS: 'ada:short' }, 'USERS'],
  ['orders', { BROKER_PORT: 'kafka' }, 'BROKER_PORT'],
  ['orders', { PROXIES: 'nginx' }, 'PROXIES'],
  ['team-chat', { ORIGIN: 'app.example.org' }, 'ORIGIN'],
  ['team-chat', { CONFIG: '{' }, 'CONFIG'],
  ['shared-list', {}, 'PASSWORD'],
  ['tracker', {}, 'INVITE_CODE'],
])('%s does not start with %o, and names %s', async (template, variables, name) => {
  await using server = await runScript(writeApp(template), 'start', { SECRET, ...variables });
  expectRefusal(server, name);
});

it('an app says that its port is taken', async () => {
  const app = writeApp('shared-list');
  await using first = await runScript(app, 'start', ACCESS);
  const PORT = new URL(first.url).port;
  await using second = await runScript(app, 'start', { ...ACCESS, PORT, DATA_DIR: 'other' });
  expectRefusal(second, 'check HOST and PORT');
});

it('tracker does not offer its development server to others', async () => {
  await using server = await runScript(writeApp('tracker'), 'dev', {
    ORIGIN: 'https://app.example.org',
  });
  expectRefusal(server, 'use `npm start`');
});

it.each([
  ['team-chat', `ada:${passwordOf('ada')}`],
  ['shared-list', ACCESS.PASSWORD],
])('%s limits the wrong passwords of each client', async (template, login) => {
  await using server = await runScript(writeApp(template), 'start', { ...ACCESS, PROXIES: '1' });
  await expectLimitedAttempts(`${server.url}/sign-in`, login, 'x-forwarded-for');
});

it.each(['tracker', 'team-chat'])('%s keeps development and production apart', async (template) => {
  const app = writeApp(template);
  rmSync(join(app, '.odradek'), { recursive: true });
  await using development = await runScript(app, 'dev', { DATA_DIR: undefined });
  await using production = await runScript(app, 'start', { ...ACCESS, DATA_DIR: undefined });
  expect([await development.terminate(), await production.terminate()]).toEqual([0, 0]);
  await using first = await runScript(app, 'start', { ...ACCESS, DATA_DIR: '.odradek' });
  expectRefusal(first, '.odradek has the data of `npm run dev`');
  await using second = await runScript(app, 'dev', { DATA_DIR: 'data' });
  expectRefusal(second, 'data may have the data of production');
});

it.each([
  ['team-chat', 'app.js', 50_000_000],
  ['orders', 'app.js', 10_000_000],
  ['edge', 'src/app.js', 10_000_000],
  ['shared-list', 'app.js', null],
])('%s has quotas', async (template, file, storedBytes) => {
  const url = pathToFileURL(join(writeApp(template), file));
  const program = `import('${url}').then(({ appOf }) => console.log(JSON.stringify(appOf(() => {}).limits)))`;
  const { stdout } = await run(process.execPath, ['-e', program]);
  expect(JSON.parse(String(stdout))).toMatchObject({
    roomStoredBytes: expect.any(Number),
    user: { storedBytes },
  });
});

it('orders behind https checks passwords, sets a secure cookie, and hosts its actors', async () => {
  const origin = 'https://app.example.org';
  await using server = await runScript(writeApp('orders'), 'start', { ...ACCESS, ORIGIN: origin });
  const signIn = (body: string): Promise<Response> =>
    fetch(`${server.url}/sign-in`, { method: 'POST', body });
  for (const wrong of ['ada', 'cy:', `ada:${passwordOf('bob')}`])
    expect((await signIn(wrong)).status).toBe(401);
  const cookie = (await signIn(`ada:${passwordOf('ada')}`)).headers.get('set-cookie')!;
  expect(cookie).toContain('; Secure');
  await using ada = await connect({
    rooms: `ws://${new URL(server.url).host}/bus`,
    headers: { origin, cookie: cookie.split(';')[0]! },
  });
  const order = durable(
    'order',
    createMachine({ initial: 'new', states: { new: {}, reserving: {}, unpaid: {} } }),
  ).get(ada, 'ada/1');
  const { context } = await order.ask({
    type: 'place',
    item: 'star',
    quantity: 1,
    payWithinMs: 600_000,
  });
  expect(context).toMatchObject({ customer: 'ada' });
  expect(await server.terminate()).toBe(0);
});

describe('team-chat in production', () => {
  it.each([undefined, 'too short'])('stops at once if its secret is %s', async (secret) => {
    const app = writeApp('team-chat');
    await using server = await runScript(app, 'start', { SECRET: secret });
    expectRefusal(server, 'set SECRET');
    expect(readdirSync(app)).not.toContain('data');
  });

  it('refuses the cookies of development, a proxy without USERS, and fields that its schemas do not have', async () => {
    const app = writeApp('team-chat');
    await using development = await runScript(app, 'dev');
    await using production = await runScript(app, 'start', { SECRET, DATA_DIR: 'real' });
    const pageSignedInBy = async ({ url }: Server): Promise<HandMadePage> => {
      const { headers } = await fetch(`${url}/sign-in`, { method: 'POST', body: 'ann' });
      const cookie = headers.get('set-cookie')!.split(';')[0]!;
      return HandMadePage.open(`${production.url.replace('http', 'ws')}/bus`, {
        headers: { cookie },
      });
    };
    using forged = await pageSignedInBy(development);
    using ann = await pageSignedInBy(production);
    expect([(await forged.hello()).type, (await ann.hello()).type]).toEqual(['bye', 'welcome']);

    await ann.join('team/general');
    const say = async (value: object): Promise<string> =>
      (await ann.write('team/general', 'messages', { value })).type;
    expect([await say({ text: 'hi' }), await say({ text: 'hi', more: 1 })]).toEqual([
      'written',
      'refused',
    ]);
    const proxied = { method: 'POST', body: 'ann', headers: { 'x-forwarded-for': '127.0.0.1' } };
    expect((await fetch(`${production.url}/sign-in`, proxied)).status).toBe(403);
    const tooLarge = { method: 'POST', body: 'a'.repeat(200_000) };
    expect(await (await fetch(`${production.url}/sign-in`, tooLarge)).text()).not.toContain(ROOT);
  });
});

it('an app keeps a remote git address, and gets its build and its commit', async () => {
  await using folder = await temporaryFolder();
  const at = (path: string): string => join(folder.path, path);
  const odradek = 'git+https://example.org/odradek.git';
  const packages = { 'node_modules/odradek': { resolved: `${odradek}#1234567` } };
  write(at('package.json'), JSON.stringify({ dependencies: { odradek } }));
  write(at('node_modules/.package-lock.json'), JSON.stringify({ packages }));
  copyBuild(at('node_modules/odradek'));
  const args = [at('node_modules/odradek/dist/bin/odradek.cjs'), 'new', at('app'), '-t', 'edge'];
  expect(await run(process.execPath, args)).toMatchObject({ code: 0 });
  const read = (path: string): unknown => JSON.parse(readFileSync(at(path), 'utf8'));
  expect(read('app/package.json')).toMatchObject({ dependencies: { odradek } });
  expect(read('app/package-lock.json')).toMatchObject({ packages });
  expect(read('app/node_modules/odradek/package.json')).toMatchObject({ name: 'odradek' });
});

it('edge has no `npm start`, because its production is a deployment', () => {
  expect(scriptsOf(writeApp('edge'))).not.toHaveProperty('start');
});
