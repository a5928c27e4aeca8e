/**
 * `npm run pictures` uses the tracker, the demo and the console in Chromium, and saves the README's pictures of them.
 * `npm run pictures -- demo` takes only that one.
 */
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { ROOM, fillProject, startProject } from '../console/data-app.ts';
import { addCard, moveCard, startDemo } from '../page/demo-site.ts';
import { buildExample } from '../rooms/team-chat/chat-server.ts';
import { chromiumFlags, findChromium } from '../support/chromium.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { Teammate } from '../tracker/teammate.ts';
import { TrackerServer } from '../tracker/tracker-server.ts';

const SCREEN = { viewport: { width: 1280, height: 680 }, deviceScaleFactor: 1.5 };
const fileOf = (name: string): string => join(import.meta.dirname, `../../docs/start/${name}.png`);

const ISSUES: readonly [
  column: string,
  title: string,
  votes: number,
  priority?: string,
  assignee?: string,
][] = [
  ['Done', 'Sign in with email and password', 1, 'Normal', 'Eve'],
  ['Done', 'Dark mode follows the system', 3, 'Normal', 'Ann'],
  ['Done', 'Keep drafts after a reload', 0, 'High', 'Bob'],
  ['In progress', 'Send the weekly digest by mail', 1, 'Normal', 'Eve'],
  ['In progress', 'Checkout fails when the coupon has expired', 3, 'Urgent', 'Ann'],
  ['To do', 'Translate the settings page', 0, 'Low'],
  ['To do', 'Export invoices as CSV', 2, 'Normal', 'Bob'],
  ['To do', 'Search should forgive typing errors', 3, 'High', 'Ann'],
  ['Backlog', 'Import contacts from a file', 0],
  ['Backlog', 'A printable view of the order', 1, 'Low'],
  ['Backlog', 'Sign in with a passkey', 3],
  ['Backlog', 'Resize photos before they are uploaded', 2, 'High', 'Eve'],
];

const LABELS = {
  Checkout: ['bug', 'billing'],
  Export: ['billing'],
  Translate: ['ui'],
  Dark: ['ui'],
  'Sign in': ['accounts'],
  Resize: ['speed'],
};

async function pictureTracker(): Promise<void> {
  await using data = await temporaryFolder();
  await using server = await TrackerServer.start(await buildExample('tracker'), {
    DATA_DIR: data.path,
  });
  await using browser = await chromium.launch({
    executablePath: findChromium(),
    args: [...chromiumFlags],
  });
  const signUp = async (name: string): Promise<Teammate> =>
    new Teammate(await browser.newPage(SCREEN), name).signUp(server.url);
  const [ann, bob, eve] = [await signUp('Ann'), await signUp('Bob'), await signUp('Eve')];
  for (const [column, title, votes, priority = 'Normal', assignee = 'Nobody'] of ISSUES) {
    await bob.add(column, title);
    await bob.open(title);
    await bob.choose('Priority', priority);
    await bob.choose('Assignee', assignee);
    for (const [start, labels] of Object.entries(LABELS))
      if (title.startsWith(start)) await bob.label(...labels);
    await bob.close();
    for (const voter of [bob, eve, ann].slice(0, votes)) await voter.vote(title);
  }
  for (const who of [bob, eve, ann]) await who.isSynced();
  await ann.page.getByRole('heading', { name: 'Board' }).click();
  await ann.page.screenshot({ path: fileOf('tracker') });
}

async function pictureDemo(): Promise<void> {
  await using site = await startDemo();
  await using visitor = await site.visitor({ ...SCREEN, viewport: { width: 1280, height: 1040 } });
  const [first, second, third] = [await visitor.open(), await visitor.open(), await visitor.open()];
  await first.locator('.node', { hasText: 'in sync' }).nth(1).waitFor();
  await first.click('#kill');
  await first.getByText('was elected leader').waitFor();
  await first.locator('.node.leader').getByRole('button', { name: 'Replica' }).click();
  await first.locator('[data-path=leader][aria-current=true]').waitFor();
  await addCard(third, 'doing', 'Wind the thread');
  await moveCard(second, 'Kill the leader', 'ArrowRight', 'ArrowRight');
  await first.locator('[data-column=done] .card', { hasText: 'Kill the leader' }).waitFor();
  await first.waitForSelector('.card.pending, .card.sent', { state: 'detached' });
  await second.mouse.move(720, 600, { steps: 3 });
  await third.mouse.move(440, 600, { steps: 3 });
  await first.locator('.pointer').nth(1).waitFor();
  await first.evaluate(() => scrollTo(0, 0));
  await first.screenshot({ path: fileOf('demo'), animations: 'disabled' });
}

async function pictureData(): Promise<void> {
  await using broker = await startProject();
  await fillProject(broker);
  await using browser = await chromium.launch({
    executablePath: findChromium(),
    args: [...chromiumFlags],
  });
  const page = await browser.newPage({ ...SCREEN, viewport: { width: 1440, height: 780 } });
  await page.goto(`${broker.url}/#/data?room=${ROOM}&table=issues&row=key.WEB-104`);
  await page.getByRole('img', { name: 'errors.png' }).waitFor();
  await page.getByText('The log has no older version').waitFor();
  await page.getByText('Related rows').waitFor();
  await page.screenshot({ path: fileOf('data') });
}

const PICTURES = new Map([
  ['tracker', pictureTracker],
  ['demo', pictureDemo],
  ['data', pictureData],
]);
const named = process.argv.slice(2);
for (const name of named.length > 0 ? named : PICTURES.keys()) {
  const take = PICTURES.get(name);
  if (take === undefined)
    throw new Error(`The pictures are ${[...PICTURES.keys()].join(', ')}, not ${name}.`);
  await take();
}
// The shared Chromium would keep this process alive.
process.exit();
