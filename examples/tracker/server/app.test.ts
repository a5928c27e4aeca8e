import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { defineApp, topic, type App, type RoomClient, type RoomWrite } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { startTestBroker } from 'odradek/testing';
import { host } from 'odradek/xstate';
import { changeIssue, createIssue, created, type Change } from '../shared/mutations.ts';
import { rankBetween } from '../shared/ranks.ts';
import { reminderIdOf, reminders } from '../shared/reminder.ts';
import {
  BOARD,
  LABELS_MAX,
  comments,
  counters,
  formerPeople,
  inboxOf,
  issues,
  notices,
  people,
  roomOfIssue,
  type Issue,
} from '../shared/topics.ts';
import { appOf } from './app.ts';
import { copyFormerPeople } from './people.ts';

const HOUR_MS = 3_600_000;

const app: App = appOf({
  authenticate: async () => undefined,
  findIssue: (id) => broker.room(BOARD).get(issues, id),
});
const broker = await startTestBroker({ app });
const guest = { id: 'gil', isGuest: true };
const [ann, bob, gil] = await Promise.all([
  broker.connectAs({ id: 'ann' }),
  broker.connectAs({ id: 'bob' }),
  broker.connectAs(guest),
]);
for (const user of [ann, bob, gil]) user.onRefused((write) => write.discard());
after(() => broker.stop());

/** 'sent', or why the write was refused. */
async function fateOf(write: Promise<RoomWrite>): Promise<string> {
  const outcome = await (await write).settled();
  return outcome.state === 'sent' ? 'sent' : outcome.reason;
}
const create = (user: RoomClient, id: string, rank = 'a0'): Promise<string> =>
  fateOf(user.room(BOARD).mutate(createIssue, { id, title: id, status: 'todo', rank }));
const change = (user: RoomClient, id: string, change: Change): Promise<string> =>
  fateOf(user.room(BOARD).mutate(changeIssue, { id, change }));
const stored = async (id: string): Promise<Issue> =>
  (await broker.room(BOARD).get(issues, id))!.value;

/** Waits for a notice about the issue, and returns it with all earlier ones. */
async function noticesUpTo(issueId: string, user: RoomClient, owner: string): Promise<unknown[]> {
  const seen: unknown[] = [];
  for await (const { value } of user.room(inboxOf(owner)).follow(notices, { from: 'earliest' })) {
    seen.push(value);
    if (value?.issueId === issueId) break;
  }
  return seen;
}

test('issues get consecutive numbers, and none replaces another', async () => {
  await Promise.all([create(ann, 'one'), create(bob, 'two')]);
  assert.equal(Math.abs((await stored('one')).number! - (await stored('two')).number!), 1);
  assert.match(await create(bob, 'one'), /exists/);
  await assert.rejects(create(bob, 'three', 'z1'), /rank/);
});

test('a board without a counter goes on from its highest number', async () => {
  await create(ann, 'last');
  await broker.room(BOARD).publish(counters, { key: 'issues', value: null });
  await create(ann, 'next');
  assert.equal((await stored('next')).number, (await stored('last')).number! + 1);
});

test('the issues and names of an earlier version still open', async () => {
  const draft = { id: 'ancient', title: 'Ancient', status: 'todo', rank: 'a0' } as const;
  const { labels: _, ...value } = created(draft, 1, { user: { id: 'fay' }, timestampMs: 0 });
  const firstIssues = topic('issues', { keep: 'latest' });
  const dataDir = await mkdtemp(join(tmpdir(), 'tracker-'));
  after(() => rm(dataDir, { recursive: true }));
  const earlier = await startBroker({
    dataDir,
    app: defineApp({
      topics: { firstIssues, formerPeople },
      authenticate: () => undefined,
      rooms: { [BOARD]: { read: () => true } },
    }),
  });
  await earlier.room(BOARD).publish(firstIssues, { key: draft.id, value });
  await earlier.room(BOARD).publish(formerPeople, { key: 'fay', value: { name: 'Fay' } });
  await earlier.stop();

  await using later = await startBroker({ dataDir, app });
  const board = later.room(BOARD);
  await copyFormerPeople(board);
  const [found] = await board.query(issues, { index: 'byText', where: { words: 'ancient' } });
  assert.deepEqual(found?.value.labels, []);
  assert.equal((await board.get(people, 'fay'))?.value.name, 'Fay');
});

test('an issue has each label once, and not too many', async () => {
  await create(ann, 'labelled');
  const label = (label: string, isOn = true): Promise<string> =>
    change(bob, 'labelled', { type: 'label', label, isOn });
  for (let at = 0; at < LABELS_MAX; at++) await label(`label ${at}`);
  assert.equal(await label('label 0'), 'sent');
  assert.match(await label('further'), /may have 8 labels/);
  await label('label 0', false);
  assert.equal((await stored('labelled')).labels.length, LABELS_MAX - 1);
});

test('a guest sees, changes and discusses only their own issues', async () => {
  const comment = (id: string): Promise<string> =>
    fateOf(gil.room(roomOfIssue(id)).publish(comments, { value: { text: 'hello', images: [] } }));
  const early = comment('reported');
  await create(ann, 'internal');
  await create(gil, 'reported');
  assert.equal(await early, 'sent');
  const seen = await broker.room(BOARD).query(issues, { user: guest });
  assert.deepEqual(
    seen.map(({ key }) => key),
    ['reported'],
  );
  assert.match(await change(gil, 'internal', { type: 'rename', title: 'x' }), /does not exist/);
  assert.notEqual(await comment('internal'), 'sent');
});

test('ranks stay short at both ends of a large column', () => {
  let [top, bottom] = ['a0', 'a1'];
  for (let count = 0; count < 1000; count++) {
    const [above, below] = [rankBetween(undefined, top), rankBetween(bottom, undefined)];
    assert.ok(above < top && bottom < below);
    [top, bottom] = [above, below];
  }
  assert.ok(top.length < 12 && bottom.length < 12);
});

test('everybody has one vote, and cannot write rows directly', async () => {
  await create(ann, 'voted');
  await Promise.all(
    [ann, bob, bob].map((user) => change(user, 'voted', { type: 'vote', isFor: true })),
  );
  const board = bob.room(BOARD);
  assert.notEqual(await fateOf(board.update(issues, 'voted', { voters: [] })), 'sent');
  assert.notEqual(
    await fateOf(board.publish(people, { key: 'ann', value: { name: 'x' } })),
    'sent',
  );
  assert.deepEqual((await stored('voted')).voters.toSorted(), ['ann', 'bob']);
});

test('its creator archives an issue, which then stays as it is', async () => {
  await create(ann, 'old');
  assert.match(await change(bob, 'old', { type: 'archive' }), /only its creator/);
  assert.equal(await change(ann, 'old', { type: 'archive' }), 'sent');
  assert.match(await change(bob, 'old', { type: 'rename', title: 'new' }), /archived/);
});

test('an assignee archives an issue only if its creator has chosen them', async () => {
  await create(ann, 'taken');
  assert.equal(await change(bob, 'taken', { type: 'assign', to: 'bob' }), 'sent');
  assert.match(await change(bob, 'taken', { type: 'archive' }), /only its creator/);
  await change(ann, 'taken', { type: 'assign', to: 'bob' });
  assert.equal(await change(bob, 'taken', { type: 'archive' }), 'sent');
});

test('comments to missing issues hold up no notice', { timeout: 60_000 }, async () => {
  const comment = (id: string): Promise<unknown> =>
    broker
      .room(roomOfIssue(id))
      .publish(comments, { value: { text: 'hello', images: [] }, author: 'bob' });
  const cy = await broker.connectAs({ id: 'cy' });
  await create(cy, 'real');
  await Promise.all(Array.from({ length: 1100 }, (_, at) => comment(`missing-${at}`)));
  await comment('real');
  assert.deepEqual(await noticesUpTo('real', cy, 'cy'), [
    { kind: 'commented', issueId: 'real', by: 'bob' },
  ]);
});

test('assigning again and again fills no inbox', async () => {
  await broker.room(BOARD).publish(people, { key: 'dan', value: { name: 'Dan' } });
  await Promise.all([create(ann, 'tossed'), create(ann, 'calm')]);
  for (let round = 0; round < 5; round++)
    for (const to of ['dan', 'nobody']) await change(ann, 'tossed', { type: 'assign', to });
  await change(ann, 'calm', { type: 'assign', to: 'dan' });
  const dan = await broker.connectAs({ id: 'dan' });
  // A new hour may have begun meanwhile.
  assert.ok((await noticesUpTo('calm', dan, 'dan')).length <= 3);
  assert.deepEqual(await broker.room(inboxOf('nobody')).read(notices), []);
});

test('a user cannot fill the disk', async () => {
  const eve = await broker.connectAs({ id: 'eve' });
  eve.onRefused((write) => write.discard());
  const room = broker.room('ballast');
  const image = await room.attach(new Uint8Array(1), {
    name: 'a.png',
    type: 'image/png',
    owner: 'eve',
  });
  // A file counts with the size in its reference, even before it is uploaded.
  await room.publish(comments, { value: { text: '', images: [{ ...image, size: 500_000_000 }] } });
  assert.match(await create(eve, 'too-much'), /a user may store/);
  assert.equal(await create(ann, 'enough'), 'sent');
});

test('only its author changes a comment', async () => {
  await create(ann, 'discussed');
  const room = roomOfIssue('discussed');
  await fateOf(ann.room(room).publish(comments, { value: { text: 'mine', images: [] } }));
  const comment = { ...(await broker.room(room).read(comments))[0]!, id: '' };
  assert.match(
    await fateOf(bob.room(room).edit(comments, comment, { text: 'his', images: [] })),
    /only its author/,
  );
  assert.match(await fateOf(bob.room(room).remove(comments, comment)), /only its author/);
  assert.equal(
    await fateOf(ann.room(room).edit(comments, comment, { text: 'hers', images: [] })),
    'sent',
  );
});

test('a reminder reaches its owner when it is due, and nobody else', async () => {
  await using bus = await broker.connect();
  await using actors = await host(bus, [reminders]);
  const set = (user: RoomClient, issueId: string, hours: number): Promise<unknown> =>
    reminders
      .get(user, reminderIdOf('bob', issueId))
      .ask({ type: 'set', dueMs: Date.now() + hours * HOUR_MS });
  await assert.rejects(set(ann, 'foreign', 1), { errorName: 'NotAllowed' });
  await set(bob, 'postponed', 1);
  await set(bob, 'postponed', 5);
  await set(bob, 'due', 2);
  await actors.advanceTime(3 * HOUR_MS);

  async function firstNotice(user: RoomClient): Promise<unknown> {
    for await (const { value } of user.room(inboxOf('bob')).follow(notices, { from: 'earliest' }))
      return value;
  }
  assert.deepEqual(await firstNotice(bob), { kind: 'reminder', issueId: 'due' });
  await assert.rejects(firstNotice(ann), { errorName: 'NotAllowed' });
});
