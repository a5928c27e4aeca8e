/** Two people use the tracker in two browsers. Bob has a phone, and loses his network and then his session. */
import { expect } from 'vitest';
import type { Switch } from '../installations/switch.ts';
import type { Teammate } from './teammate.ts';
import type { TrackerServer } from './tracker-server.ts';

export interface Scene {
  readonly ann: Teammate;
  readonly bob: Teammate;
  /** Bob's network. */
  readonly link: Switch;
  readonly server: TrackerServer;
  readonly inviteGuest: () => Promise<Teammate>;
  /** Called wherever a page shows something new. */
  readonly look: (who: Teammate, what: string) => Promise<void>;
}

const MARKUP = '<b>Ünï</b> & "quotes" 🧵';

export const shows = (who: Teammate, ...columns: readonly (readonly string[])[]): Promise<void> =>
  expect.poll(() => who.board()).toEqual(columns);

const showsImages = (
  who: Teammate,
  within: '.comment' | '.composer',
  ...widths: readonly number[]
): Promise<void> => expect.poll(() => who.imageWidths(within)).toEqual(widths);

export async function planTogether({ ann, bob, look }: Scene): Promise<void> {
  await ann.page
    .getByRole('group', { name: 'Who is here' })
    .getByRole('img', { name: 'Bob' })
    .waitFor();
  await ann.add('Backlog', 'Login', 'Export', 'Search');
  await shows(bob, ['#3 Search', '#2 Export', '#1 Login'], [], [], []);

  await ann.press('Search', 'Shift+ArrowDown', 'Shift+ArrowDown');
  await shows(bob, ['#2 Export', '#1 Login', '#3 Search'], [], [], []);
  await ann.press('Export', 'ArrowDown', 'Shift+ArrowRight', 'Shift+ArrowRight');
  await ann.sees('Moved Login to In progress, position 1');
  await ann.card('Search').dragTo(ann.card('Login'), { targetPosition: { x: 50, y: 5 } });
  await shows(ann, ['#2 Export'], [], ['#3 Search', '#1 Login'], []);
  await ann.card('Export').dragTo(ann.column('To do'));
  await shows(bob, [], ['#2 Export'], ['#3 Search', '#1 Login'], []);

  await ann.open('Login');
  await ann.choose('Assignee', 'Bob');
  await ann.choose('Priority', 'Urgent');
  await ann.label('bug', 'ui');
  await ann.field('Description').pressSequentially('Steps.');
  await ann.addImage('drop', 'page.html', 100, 'text/html');
  await ann.sees('page.html was not added');
  await ann.addImage('drop', 'login.png', 300);
  await ann.comment(MARKUP);
  await bob.page.getByRole('link', { name: 'Inbox 2' }).waitFor();
  await bob.card('Login').getByRole('img', { name: 'Bob' }).waitFor();
  await bob.open('Login');
  await bob.sees('Opened by Ann');
  await bob.sees('Steps.');
  await bob.sees(MARKUP);
  await showsImages(bob, '.comment', 300);
  expect(await bob.panel.getByRole('button', { name: 'Edit comment' }).count()).toBe(0);
  for (const who of [ann, bob]) {
    await look(who, 'issue');
    await who.close();
  }
}

const counts = (who: Teammate, ...numbers: readonly number[]): Promise<void> =>
  expect.poll(() => who.counts()).toEqual(numbers);

export async function findIssues({ ann, bob, look }: Scene): Promise<void> {
  await bob.filter('Label', 'bug (1)');
  await shows(bob, [], [], ['#1 Login'], []);
  await ann.open('Export');
  await ann.label('bug');
  await shows(bob, [], ['#2 Export'], ['#1 Login'], []);
  await counts(bob, 0, 1, 1, 0);
  await bob.filter('Assignee', 'Nobody');
  await shows(bob, [], ['#2 Export'], [], []);
  await look(bob, 'filters');
  await ann.click('Remove bug');
  await ann.close();
  await shows(bob, [], [], [], []);
  await bob.click('Clear');

  await ann.search('BÜG log');
  await shows(ann, [], [], ['#1 Login'], []);
  await counts(ann, 0, 0, 1, 0);
  await look(ann, 'search');
  await ann.search('#3');
  await shows(ann, [], [], ['#3 Search'], []);
  await ann.click('Clear');
}

export async function workOffline({ ann, bob, link, server, look }: Scene): Promise<void> {
  link.turnOff();
  await bob.sees(/^Offline$/);
  await bob.add('Backlog', 'From the train');
  await bob.vote('Login');
  await bob.press('Export', 'Shift+ArrowLeft');
  await bob.sees('3 unsent');
  await bob.open('Login');
  await bob.field('Description').press('Control+End');
  await bob.field('Description').pressSequentially(' Bob.');
  await bob.addImage('paste', 'from the train.png', 240);
  await bob.comment('On it');
  await bob.click('Edit comment');
  await bob.field('Your comment').fill('Solved');
  await bob.click('Save');
  // With a clock that is behind, the reminder is due when it arrives.
  await bob.page.evaluate('{ const { now } = Date; Date.now = () => now() - 60_000 }');
  await bob.click('1 minute');
  await bob.sees('Your inbox reminds you');
  await bob.field('New comment').fill('Half a thought');
  await bob.addImage('paste', 'draft.png', 180);
  await showsImages(bob, '.composer', 180);

  await bob.page.reload();
  for (const text of ['Steps. Bob.', 'Solved', 'Half a thought', 'Your inbox reminds you'])
    await bob.sees(text);
  await showsImages(bob, '.comment', 300, 240);
  await showsImages(bob, '.composer', 180);
  await bob.page.getByRole('button', { name: 'Add images' }).scrollIntoViewIfNeeded();
  await look(bob, 'images');
  await bob.click('Remove draft.png');
  await bob.close();
  await shows(bob, ['#2 Export', 'New From the train'], [], ['#3 Search', '#1 Login'], []);
  await bob.card('Login').getByRole('img', { name: 'Bob' }).waitFor();
  await look(bob, 'offline');
  await bob.search('the tra');
  await shows(bob, ['New From the train'], [], [], []);
  await counts(bob, 1, 0, 0, 0);
  await bob.click('Clear');

  await ann.add('Done', 'Meanwhile');
  await ann.vote('Login');
  await ann.open('Export');
  await ann.click('Archive this issue');
  await ann.open('Login');
  await ann.field('Description').press('Control+Home');
  await ann.field('Description').pressSequentially('Ann. ');
  await ann.isSynced();
  await server.stop('SIGKILL');
  await server.start();
  link.turnOn();
  for (const { page } of [ann, bob]) await page.evaluate("dispatchEvent(new Event('online'))");

  for (const text of ['Ann. Steps. Bob.', 'Solved', 'edited']) await ann.sees(text);
  await showsImages(ann, '.comment', 300, 240);
  await ann.close();
  for (const who of [ann, bob]) {
    await shows(who, ['#5 From the train'], [], ['#3 Search', '#1 Login'], ['#4 Meanwhile']);
    await who.card('Login').getByRole('button', { name: 'Vote: 2' }).waitFor();
  }
  await look(ann, 'board');
  await bob.sees('Your change to “Export” was refused: the issue was archived.');
}

export async function catchUp({ ann, bob, look }: Scene): Promise<void> {
  for (const [who, notices] of [
    [ann, ['Bob commented']],
    [bob, ['Ann assigned it to you', 'Ann commented', 'Your reminder']],
  ] as const) {
    await who.goTo('Inbox');
    const lines = who.page.locator('.list small');
    await expect
      .poll(async () => (await lines.allTextContents()).map((it) => it.split(' · ')[0]).toSorted())
      .toEqual(notices);
    await who.page.locator('.badge').waitFor({ state: 'detached' });
    await look(who, 'inbox');
    await who.goTo('Archive');
    await who.sees('#2 Export');
    await look(who, 'archive');
  }
  await ann.page.getByRole('link', { name: 'Export' }).click();
  await ann.click('Restore');
  await ann.close();
  await bob.sees('Archived issues stay here');
  await bob.click('Try again');
  await bob.page.getByRole('alert').waitFor({ state: 'detached' });
  for (const who of [ann, bob]) await who.goTo('Board');
  await ann.search('EXP');
  await shows(ann, ['#2 Export'], [], [], []);
  await ann.search('');
}

export async function loseSession({ ann, bob, look }: Scene): Promise<void> {
  await bob.page.evaluate(`fetch('/api/auth/revoke-sessions', {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' })`);
  await bob.sees('You are signed out');
  await bob.add('Backlog', 'Kept');
  await bob.page.reload();
  await bob.sees('1 unsent');
  await bob.click('Sign in again');
  await bob.signIn('a wrong password');
  await bob.sees('Invalid email or password');
  await look(bob, 'signed-out');
  expect(await ann.card('Kept').count()).toBe(0);
  await bob.signIn();
  await ann.card('Kept').getByText('#6').waitFor();
}

export async function haveGuest({ ann, inviteGuest, look }: Scene): Promise<void> {
  const gil = await inviteGuest();
  await gil.add('Backlog', 'It crashes');
  await ann.press('It crashes', 'Shift+ArrowRight');
  await gil.page.evaluate(`fetch('/api/auth/update-user', { method: 'POST',
    headers: { 'content-type': 'application/json' }, body: '{ "name": "Gil", "isGuest": false }' })`);
  await gil.page.reload();
  await gil.isSynced();
  await gil.open('It crashes');
  await gil.comment('Again today');
  await ann.page.getByRole('img', { name: 'Gil' }).waitFor();
  await gil.isSynced();
  await gil.close();
  await shows(gil, [], ['#7 It crashes'], [], []);
  await counts(gil, 0, 1, 0, 0);
  expect(await gil.page.getByLabel('Label').locator('option').allTextContents()).toEqual(['Label']);
  await look(gil, 'guest');
  const link = await ann.card('Kept').getByRole('link').getAttribute('href');
  await gil.page.goto(new URL(link!, gil.page.url()).href);
  await gil.sees('This issue was not found.');
  await look(gil, 'hidden-issue');
}

export async function signOut({ ann, bob, look }: Scene): Promise<void> {
  for (const who of [ann, bob]) {
    await who.isSynced();
    await who.click('Sign out');
    await who.click('New here? Create an account');
    await look(who, 'sign-up');
  }
}
