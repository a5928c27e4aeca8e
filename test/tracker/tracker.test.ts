/** From the packed package and an empty folder to a tracker in production. Screenshots go to test-results/tracker. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ConsolePage } from '../console/console-page.ts';
import { npm } from '../installations/installation.ts';
import { copyInstalledBuild } from '../installations/installed-build.ts';
import { installLocked } from '../installations/locked.ts';
import { Switch } from '../installations/switch.ts';
import { keepLog } from '../support/broker-logs.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { freePort } from '../support/free-port.ts';
import { patientContext } from '../support/patient-context.ts';
import { poolOf, startPostgres } from '../support/postgres-server.ts';
import { ACCESS } from '../support/template-access.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import {
  catchUp,
  findIssues,
  haveGuest,
  loseSession,
  planTogether,
  shows,
  signOut,
  workOffline,
  type Scene,
} from './story.ts';
import { Teammate } from './teammate.ts';
import { TrackerServer } from './tracker-server.ts';

/** What a browser reports about a lost network and a wrong password. */
const ALLOWED = { hasLostBroker: true, expected: /^Failed to load resource: (net::|.* 401)/ };

let folder: Awaited<ReturnType<typeof temporaryFolder>>;
let app: string;
const browser = sharedChromium();

beforeAll(async () => {
  folder = await temporaryFolder();
  app = join(folder.path, 'tracker');
  await copyInstalledBuild(folder.path);
  npm(folder.path, 'exec', '--no', '--call', 'odradek new tracker --template tracker');
  installLocked(app);
  npm(app, 'run', 'build');
  npm(app, 'prune', '--omit=dev');
}, 600_000);

afterAll(async () => {
  await browser.close();
  await folder[Symbol.asyncDispose]();
});

async function sceneOf(server: TrackerServer, colorScheme: 'light' | 'dark'): Promise<Scene> {
  keepLog('the tracker printed', () => [server.output]);
  const link = await Switch.to(server.port);
  onTestFinished(() => link[Symbol.asyncDispose]());
  const tabs = new Map<string, ConsolePage>();
  async function join(name: string, width: number, url: string, code?: string): Promise<Teammate> {
    const context = await patientContext(browser, {
      colorScheme,
      viewport: { width, height: 800 },
    });
    const tab = new ConsolePage(await context.newPage(), url);
    tabs.set(name, tab);
    onTestFinished(() => tab[Symbol.asyncDispose]());
    return new Teammate(tab.page, name).signUp(url, code);
  }
  return {
    server,
    link,
    ann: await join('Ann', 1280, server.url),
    bob: await join('Bob', 390, `http://127.0.0.1:${link.port}`),
    inviteGuest: () => join('Gil', 1100, server.url, ACCESS.GUEST_CODE),
    async look({ name, page }, what) {
      await page.evaluate('document.getAnimations().forEach((it) => it.finish())');
      const { width } = page.viewportSize()!;
      await tabs.get(name)!.expectNoProblems(`../tracker/${what}-${colorScheme}-${width}`, ALLOWED);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
      expect(
        await page.getByRole('button', { name: 'Dismiss' }).locator('..').allTextContents(),
      ).toEqual([]);
    },
  };
}

const statusOf = async ({ url }: TrackerServer, path: string): Promise<number> =>
  (await fetch(url + path)).status;

it('two people use it with nothing but Node', async () => {
  const DATA_DIR = join(folder.path, 'alone');
  await using server = await TrackerServer.start(app, { DATA_DIR });
  const scene = await sceneOf(server, 'light');
  for (const act of [
    planTogether,
    findIssues,
    workOffline,
    catchUp,
    loseSession,
    haveGuest,
    signOut,
  ])
    await act(scene);
  expect(await server.stop()).toBe(0);
  expect(existsSync(join(DATA_DIR, 'rooms/.kafka_cleanshutdown'))).toBe(true);
});

it('two people use it on Postgres', async () => {
  await using postgres = await startPostgres(await freePort());
  const DATA_DIR = join(folder.path, 'beside-postgres');
  await using server = await TrackerServer.start(app, { DATA_DIR, DATABASE_URL: postgres.urlOf() });
  const scene = await sceneOf(server, 'dark');
  for (const act of [planTogether, workOffline, catchUp]) await act(scene);

  const pool = poolOf(postgres.urlOf());
  onTestFinished(() => pool.end());
  const { rows } = await pool.query(
    `update issues set title = 'From SQL' where number = 1 returning status, labels, cardinality(voters) as votes`,
  );
  expect(rows).toEqual([{ status: 'doing', labels: ['bug', 'ui'], votes: 2 }]);
  await scene.ann.card('From SQL').waitFor();

  // No trigger sees these changes, as after a restore.
  expect(await server.stop()).toBe(0);
  await pool.query(`begin; set local session_replication_role = replica;
    delete from issues where number in (2, 5); update issues set title = 'Restored' where number = 3; commit`);
  await server.start();
  for (const who of [scene.ann, scene.bob]) {
    await who.page.reload();
    await shows(who, [], [], ['#3 Restored', '#1 From SQL'], ['#4 Meanwhile']);
  }
  for (const act of [loseSession, haveGuest]) await act(scene);

  // A column has more issues than the page has asked for.
  await pool.query(`insert into issues (title, creator, rank)
    select 'Bulk ' || n, 'sql', 'z' || lpad(n::text, 26, '0') from generate_series(1, 130) n`);
  await scene.ann.column('Backlog').getByText('131', { exact: true }).waitFor();
  await until(async () => {
    await scene.ann.page.evaluate("document.querySelector('.cards').scrollTop = 1e6");
    return scene.ann.card('Bulk 130').isVisible();
  });
  await scene.bob.search('bulk 129');
  await scene.bob.card('Bulk 129').waitFor();

  await pool.query(`begin; set local session_replication_role = replica;
    insert into issues (title, creator, "isArchived")
    select 'Old', id, true from "user", generate_series(1, 10000) where name = 'Ann'; commit`);
  await scene.ann.click('Add to Done');
  await scene.ann.field('Title').fill('One too many');
  for (const key of ['Enter', 'Escape']) await scene.ann.page.keyboard.press(key);
  await scene.ann.sees('a user may create 10000 issues');
  await scene.ann.click('Discard');
  await signOut(scene);

  expect(await statusOf(server, '/readyz')).toBe(200);
  await postgres.kill();
  expect([await statusOf(server, '/healthz'), await statusOf(server, '/readyz')]).toEqual([
    200, 503,
  ]);
  expect(await server.stop()).toBe(0);
  await expect(TrackerServer.start(app, { DATA_DIR })).rejects.toThrow('was used with Postgres');
});

it('shares no database between development and production', async () => {
  await using postgres = await startPostgres(await freePort());
  const pool = poolOf(postgres.urlOf());
  onTestFinished(() => pool.end());
  const variables = { ...ACCESS, DATABASE_URL: postgres.urlOf() };
  const start = (name: string, ...flags: readonly string[]): string =>
    spawnSync(process.execPath, ['--import=tsx', 'server/main.ts', ...flags], {
      cwd: app,
      env: { ...variables, DATA_DIR: join(folder.path, name) },
      encoding: 'utf8',
      timeout: 60_000,
    }).stderr;
  // The app was pruned, so development ends where it needs Vite, after it has opened the database.
  start('development', '--dev');
  expect(start('production')).toMatch(
    /^Cannot start: the database has the accounts of `npm run dev`/,
  );
  await pool.query('drop table only_for_development');
  expect(start('development', '--dev')).toMatch(
    /^Cannot start: the database may have the data of production/,
  );
});

it('lets in only who has the invite code, from its own origin, and limits the attempts', async () => {
  const [DATA_DIR, ORIGIN] = [join(folder.path, 'guarded'), 'https://tracker.example.org'];
  await expect(TrackerServer.start(app, { DATA_DIR, SECRET: '', INVITE_CODE: '' })).rejects.toThrow(
    /set SECRET[^]*set INVITE_CODE/,
  );
  await using server = await TrackerServer.start(app, { DATA_DIR, ORIGIN, PROXIES: '1' });
  let clients = 0;
  const signUp = (headers: Record<string, string>, name = 'Eve'): Promise<Response> =>
    fetch(`${server.url}/api/auth/sign-up/email`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        origin: ORIGIN,
        'x-invite-code': encodeURIComponent(ACCESS.INVITE_CODE),
        'x-forwarded-for': `192.0.2.${++clients}`,
        ...headers,
      },
      body: JSON.stringify({ name, email: 'eve@example.org', password: 'a long password' }),
    });
  const refusals = [
    signUp({ 'x-invite-code': '' }),
    signUp({ origin: 'https://other.example.org' }),
    signUp({}, ' '),
    signUp({}, 'e'.repeat(20_000)),
  ];
  expect((await Promise.all(refusals)).map(({ status }) => status)).toEqual([403, 403, 400, 413]);
  expect((await signUp({})).headers.get('set-cookie')).toMatch(/HttpOnly; Secure/);

  const guess = (): Promise<Response> =>
    signUp({
      'x-invite-code': 'a guess',
      'x-forwarded-for': `192.0.2.${clients}, 192.0.2.250`,
      'x-client-address': `192.0.2.${clients}`,
    });
  const guesses = await Promise.all(Array.from({ length: 10 }, guess));
  expect(new Set(guesses.map(({ status }) => status))).toEqual(new Set([403, 429]));
});
