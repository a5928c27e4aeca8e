/** Measures the page of the template `tracker` in Chromium, with a small and a large board. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { chromium, type Page } from 'playwright-core';
import { npm } from '../installations/installation.ts';
import { chromiumFlags, findChromium } from '../support/chromium.ts';
import { Teammate } from '../tracker/teammate.ts';
import { TrackerServer } from '../tracker/tracker-server.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { median } from './statistics.ts';

const SIZES = [100, 10_000];
const MOVES = 40;
const RELOADS = 5;
/** The browser stores its copy in the background. */
const STORING_MS = 5000;

const NAMES = {
  reload: 'tracker: a reload to a usable board, offline',
  shown: 'tracker: a move until it is shown',
  confirmed: 'tracker: a move until it is confirmed',
  offline: 'tracker: a move until it is shown, offline',
};
type Times = Record<keyof typeof NAMES, number>;

/** Runs in the app's folder. */
const FILL = `
  import { startBroker } from 'odradek/broker';
  import { appOf } from './server/app.ts';
  import { createIssue } from './shared/mutations.ts';
  import { rankBetween } from './shared/ranks.ts';
  import { BOARD, STATUSES } from './shared/topics.ts';
  const [, dataDir, count] = process.argv;
  const broker = await startBroker({ app: appOf({ authenticate: async () => undefined, findIssue: async () => undefined }), dataDir });
  for (let at = 0, rank; at < count; at++) {
    rank = rankBetween(rank);
    const draft = { id: 'issue-' + at, title: 'A title of a usual length, the one of issue ' + at, status: STATUSES[at % 4], rank };
    await broker.room(BOARD).mutate(createIssue, draft, { user: { id: 'a'.repeat(32) } });
  }
  await broker.stop();`;

/** `when` resolves with the time at which the page fulfils a condition and is laid out. */
const probesFor = (count: number): string => `
  globalThis.when = (holds) => new Promise((resolve) => {
    const check = () => holds() && (observer.disconnect(), document.body.offsetHeight, resolve(performance.now()));
    const observer = new MutationObserver(check);
    observer.observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
    check();
  });
  globalThis.usable = when(() => [...document.querySelectorAll('[aria-busy=false] .count')]
      .reduce((sum, it) => sum + Number(it.textContent), 0) === ${count})
    .then(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(() => resolve(performance.now())))));
  addEventListener('keydown', ({ key, timeStamp }) => {
    if (key === 'Shift') return;
    const card = '[data-status=' + (key === 'ArrowRight' ? 'todo' : 'backlog') + '] [data-issue=issue-0]';
    globalThis.shown = when(() => document.querySelector(card)).then((ms) => ms - timeStamp);
    globalThis.confirmed = shown.then(() => when(() => !document.querySelector('.unsent'))).then((ms) => ms - timeStamp);
  }, true);`;

async function timeMoves(page: Page, until: 'shown' | 'confirmed'): Promise<number> {
  const times: number[] = [];
  await page.focus('[data-issue=issue-0]');
  for (let move = 0; move < MOVES; move++) {
    await page.keyboard.press(move % 2 === 0 ? 'Shift+ArrowRight' : 'Shift+ArrowLeft');
    times.push(await page.evaluate(until));
    await page.waitForTimeout(100);
  }
  return median(times);
}

async function measure(app: string, folder: string, count: number): Promise<Times> {
  await using server = await TrackerServer.start(app, { DATA_DIR: folder });
  await server.stop();
  const fill = [
    '--import=tsx',
    '--input-type=module',
    '-e',
    FILL,
    join(folder, 'rooms'),
    String(count),
  ];
  execFileSync(process.execPath, fill, { cwd: app });
  await server.start();

  await using browser = await chromium.launchPersistentContext(join(folder, 'profile'), {
    executablePath: findChromium(),
    args: [...chromiumFlags],
  });
  await browser.addInitScript(probesFor(count));
  const { page } = await new Teammate(await browser.newPage(), 'Ann').signUp(server.url);
  const usable = async (): Promise<number> =>
    (await page.waitForFunction<number>('usable')).jsonValue();
  await usable();
  await page.waitForTimeout(STORING_MS);
  const [shown, confirmed] = [await timeMoves(page, 'shown'), await timeMoves(page, 'confirmed')];

  await server.stop();
  const reloads: number[] = [];
  while (reloads.length < RELOADS) {
    await page.reload();
    reloads.push(await usable());
  }
  return { shown, confirmed, reload: median(reloads), offline: await timeMoves(page, 'shown') };
}

export async function tracker(context: Context): Promise<Measurement[]> {
  const app = join(context.folder, 'tracker');
  execFileSync(process.execPath, [
    process.env['TEST_COMMAND']!,
    'new',
    app,
    '--template',
    'tracker',
  ]);
  npm(app, 'install');
  npm(app, 'run', 'build');
  const results = SIZES.map((): Times[] => []);
  for (let round = 0; round < context.rounds; round++)
    for (const [at, count] of SIZES.entries())
      results[at]!.push(await inOwnFolder(context, ({ folder }) => measure(app, folder, count)));
  return Object.entries(NAMES).flatMap(([key, name]) =>
    compare(
      name,
      'ms',
      SIZES.map((count, at) => ({
        side: `${count.toLocaleString('en')} issues`,
        samples: results[at]!.map((times) => times[key as keyof Times]),
      })),
    ),
  );
}
