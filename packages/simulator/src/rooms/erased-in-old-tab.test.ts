/** An old tab keeps showing a row that a newer version has replaced. It must let go of that row at an erasure. */
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import type { Room } from '@odradek/rooms/client';
import { children, query, table, topic, totals, words } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, watched } from '../testing/client-page.ts';

type Item = { text?: string; of: string; n?: number };
type Store = Parameters<typeof watched<unknown>>[0];

const yes = (): boolean => true;
const SECRET: Item = { text: 'call secret', of: 'a' };
const BLANK: Item = { text: 'call nobody', of: 'a' };

function releaseOf(version: number, view: (() => unknown) | undefined) {
  const versions = version > 1 && { version, migrate: { 2: {} } };
  const options = { partitions: 1, ...versions };
  const tasks = topic<Item>('tasks', {
    keep: 'latest',
    indexes: { byOf: ['of'], byText: [words('text')] },
    ...options,
  });
  const notes = table<Item>(tasks, 'notes', { indexes: { byOf: ['of'] }, ...versions });
  const plain = topic<Item>('plain', { keep: 'latest', ...options });
  const feed = topic<Item>('feed', { keep: 'forever', ...options });
  const app = defineApp({
    topics: { tasks, notes, plain, feed },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: yes,
        view: (view ? { tasks: view, notes: view, plain: view } : {}) as never,
        write: { tasks: yes, notes: yes, plain: yes, feed: yes },
      },
    },
  });
  return { tasks, notes, plain, feed, app, rows: [tasks, notes, plain] };
}

type Release = ReturnType<typeof releaseOf>;

const ask = (room: Room, of: Release['tasks'], options: object): Store =>
  query(room, of, { limit: 9, ...options } as never);

const READERS: Record<string, (room: Room, release: Release) => Store> = {
  'rows of a topic': (room, { plain }) => room.rows(plain),
  'rows of a topic with tables': (room, { tasks }) => room.rows(tasks),
  'rows of a table': (room, { notes }) => room.rows(notes),
  list: (room, { plain }) => ask(room, plain, {}),
  index: (room, { tasks }) => ask(room, tasks, { index: 'byOf', where: { of: 'a' } }),
  search: (room, { tasks }) => ask(room, tasks, { index: 'byText', where: { words: 'call' } }),
  relation: (room, { tasks, notes }) =>
    ask(room, tasks, { key: 'a', with: { it: children(notes, { index: 'byOf', limit: 9 }) } }),
};
const ALL = Object.keys(READERS);

const textOf = (snapshot: unknown): string =>
  JSON.stringify(snapshot, (_, it: unknown) => (it instanceof Map ? [...it] : it));

async function start(view?: () => unknown) {
  const old = releaseOf(1, view);
  const newer = releaseOf(2, view);
  const { world, run, server, restart } = await startAttachments(old.app);
  const settle = () => world.wait(20_000);
  const room = () => server().room(ROOM);

  async function write(release: Release, key: string, value: Item, author: string) {
    for (const to of release.rows) await run(room().publish(to, { key, value, author }));
  }

  async function openTab(names: readonly string[], page = new ClientPage(world, 'bob')) {
    const joined = page.front().room(ROOM);
    const snapshots = names.map((name) => watched(READERS[name]!(joined, old)));
    await page.lead();
    return { page, joined, names, snapshots };
  }

  /** Opens each reader in a browser of its own, and all of them in one more. */
  async function open() {
    const tabs: Awaited<ReturnType<typeof openTab>>[] = [];
    for (const names of [...ALL.map((it) => [it]), ALL]) tabs.push(await openTab(names));
    await settle();
    /** The readers that show the text, each once for each browser. */
    const showing = (text = 'secret'): string[] =>
      tabs.flatMap(({ names, snapshots }) =>
        names.filter((_, at) => textOf(snapshots[at]!()).includes(text)),
      );
    const setOffline = async (isOffline: boolean): Promise<void> => {
      for (const { page } of tabs) page.setOffline(isOffline);
      await settle();
    };
    return { tabs, showing, setOffline };
  }

  async function erase(author = 'ann', policy: unknown = () => ({ value: BLANK })) {
    const rows = { tasks: policy, 'tasks/notes': policy, plain: policy };
    await run(server().eraseAuthor(author, { rows } as never));
    await settle();
  }

  async function deploy(): Promise<void> {
    await restart(newer.app);
    await settle();
  }

  await run(room().publish(old.tasks, { key: 'a', value: { text: 'parent', of: '' } }));
  return { world, run, server, room, old, newer, settle, write, openTab, open, erase, deploy };
}

const EVERY = [...ALL, ...ALL];

describe.each([
  ['without a view', undefined],
  ['under a view', yes],
])('%s', (_, view) => {
  async function startWithSecret() {
    const it = await start(view);
    await it.write(it.old, 'b', SECRET, 'ann');
    const browsers = await it.open();
    await it.deploy();
    expect(browsers.showing()).toEqual(EVERY);
    return { ...it, ...browsers };
  }

  it('a connected tab drops a row that an erasure has replaced, and is not complete', async () => {
    const { erase, showing } = await startWithSecret();
    await erase();
    expect(showing()).toEqual([]);
    expect(showing('"isComplete":true')).toEqual([]);
    expect(showing('completeAtMs').filter((name) => name.startsWith('rows'))).toEqual([]);
  });

  it('a tab drops a row that was replaced before the erasure', async () => {
    const { write, newer, settle, erase, showing } = await startWithSecret();
    await write(newer, 'b', BLANK, 'cid');
    await settle();
    expect(showing()).toEqual(EVERY);
    await erase();
    expect(showing()).toEqual([]);
  });

  it.each([
    ['replaced', undefined, false],
    ['replaced and written again', undefined, true],
    ['deleted and written again', 'erase', true],
  ])('a tab that returns drops a row that was %s', async (_, policy, isWritten) => {
    const { write, newer, erase, showing, setOffline } = await startWithSecret();
    await setOffline(true);
    await erase('ann', policy);
    if (isWritten) await write(newer, 'b', { ...BLANK, n: 1 }, 'cid');
    await setOffline(false);
    expect(showing()).toEqual([]);
  });

  it('a tab that returns drops a row that it had kept before it left', async () => {
    const { write, newer, settle, erase, showing, setOffline } = await startWithSecret();
    await write(newer, 'b', BLANK, 'cid');
    await settle();
    await setOffline(true);
    await erase();
    await setOffline(false);
    expect(showing()).toEqual([]);
  });

  it('a tab that returns drops a row of a deleted room whose key is used again', async () => {
    const { run, room, write, newer, showing, setOffline } = await startWithSecret();
    await setOffline(true);
    await run(room().delete());
    await write(newer, 'b', BLANK, 'cid');
    await setOffline(false);
    expect(showing()).toEqual([]);
  });

  it('a list that opens after the erasure does not keep the row that the device had stored', async () => {
    const { world, old, write, openTab, settle, deploy, erase } = await start(view);
    await write(old, 'b', SECRET, 'ann');
    const { page } = await openTab(['index']);
    await settle();
    page.crash();
    const { joined } = await openTab([], page);
    watched(ask(joined, old.tasks, { key: 'a' }));
    await deploy();
    await erase();
    const { process } = world.servers[0]!;
    world.scheduler.pause(process!);
    const list = watched(READERS.index!(joined, old));
    await world.wait(500);
    world.scheduler.resume(process!);
    await settle();
    expect(textOf(list())).not.toContain('secret');
  });

  it('a row stays at an ordinary change that follows an erasure', async () => {
    const { write, old, newer, settle, erase, showing, setOffline, tabs } = await startWithSecret();
    await write(newer, 'c', BLANK, 'dan');
    await erase('dan', 'erase');
    await write(newer, 'b', BLANK, 'cid');
    await settle();
    expect(showing()).toEqual(EVERY);
    // Under a view, a query that connects again lets go of such a row in any case.
    await setOffline(!view);
    await setOffline(false);
    for (const { joined } of tabs) watched(ask(joined, old.tasks, { key: 'b' }));
    await settle();
    expect(showing()).toEqual(EVERY);
  });

  it('totals do not name an erased value', async () => {
    const { old, erase, tabs, settle } = await startWithSecret();
    const groups = watched(totals(tabs.at(-1)!.joined, old.tasks, { by: 'text' }));
    await settle();
    await erase();
    expect(textOf(groups())).not.toContain('secret');
  });
});

it('a tab drops a row that plain SQL has blanked before the erasure', async () => {
  const { run, server, settle, open, deploy, erase } = await start();
  let position = 0;
  async function relay(version: number, value: Item): Promise<void> {
    const port = server().bridgePort();
    const change = { position: ++position, transaction: String(position), key: 'b', version };
    const content = { value: utf8Encode(JSON.stringify(value)), author: null };
    await run(port.protectRows({ source: { id: 'db' } }));
    const changes = [{ ...change, ...content, isOfTable: true, hasMore: false }];
    await run(port.logOf('db').write(ROOM, 'plain', changes));
    await settle();
  }
  await relay(1, SECRET);
  const { showing } = await open();
  await deploy();
  await relay(2, BLANK);
  expect(showing()).toHaveLength(4);
  await erase();
  expect(showing()).toEqual([]);
});

it.each([
  ['is still there', { ...SECRET, n: 1 }],
  ['has been removed', { of: 'a' }],
])('a tab drops a row when a view begins to hide a field that %s', async (_, value) => {
  let shown: unknown = true;
  const { run, server, old, newer, write, open, deploy, settle } = await start(() => shown);
  await write(old, 'b', SECRET, 'ann');
  const { showing } = await open();
  await deploy();
  await write(newer, 'b', value, 'cid');
  await settle();
  expect(showing()).toContain('rows of a topic');
  shown = { except: ['text'] };
  await run(server().recheck({ user: 'bob' }));
  await settle();
  expect(showing()).toEqual([]);
});

it('a tab drops a row although a new field has the same value as the hidden one', async () => {
  let shown: unknown = true;
  const { run, server, old, newer, write, open, deploy, settle } = await start(() => shown);
  const row = { ...BLANK, isSecret: true };
  const later = { ...row, isOpen: true };
  await write(old, 'b', row, 'ann');
  const { showing } = await open();
  await deploy();
  await write(newer, 'b', later, 'cid');
  await settle();
  expect(showing('isSecret')).toEqual(EVERY);
  shown = { except: ['isSecret'] };
  await run(server().recheck({ user: 'bob' }));
  await settle();
  expect(showing('isSecret')).toEqual([]);
});

it('a timeline does not keep an event that a newer version has edited', async () => {
  const { run, room, old, newer, openTab, deploy, settle } = await start();
  await run(room().publish(old.feed, { value: SECRET }));
  const timeline = watched((await openTab([])).joined.timeline(old.feed));
  await deploy();
  const [event] = timeline().messages;
  await run(room().edit(newer.feed, event!, BLANK));
  await settle();
  expect(timeline().messages).toEqual([]);
});
