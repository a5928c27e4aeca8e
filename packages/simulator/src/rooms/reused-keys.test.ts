/** Tests a pending or lost write whose row or parent was deleted meanwhile, and whose key has gone to a new row. */
import { Admin } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite } from '@odradek/rooms/client';
import type { Table } from '@odradek/rooms/store';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, WirePage, backUp, startBoard, watched } from '../testing/rooms.ts';
import { startClient, whileStopped } from '../testing/rooms.ts';

type Row = Record<string, string | boolean>;

const PRIVATE = { key: 'a', value: { isPrivate: true } };
const PUBLIC = { key: 'a', value: {} };
const DELETED = { key: 'a', value: null };
const NOTE = { key: 'note', value: { of: 'a', text: 'secret' } };
/** Much shorter than a write waits for a lost one. */
const SOON_MS = 15_000;
/** Longer than that. */
const PATIENCE_MS = 90_000;
const DAY_MS = 86_400_000;
const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const replies = table<Row>(tasks, 'replies', { indexes: { byNote: ['of'] } });
const annotate = mutation('annotate', {
  topic: tasks,
  run: (tx) => tx.table(notes).set(NOTE.key, NOTE.value),
});
const rename = mutation('rename', {
  topic: tasks,
  async run(tx) {
    await tx.set('a', { ...(await tx.get('a')), title: 'secret' });
  },
});
const open = mutation('open', { topic: tasks, run: (tx) => tx.set(PUBLIC.key, PUBLIC.value) });
/** More than the proof of a call lists. */
const MANY_KEYS = Array.from({ length: 10 }, (_, at) => `later${at}`);
const openAfterMany = mutation('openAfterMany', {
  topic: tasks,
  async run(tx) {
    for (const key of [...MANY_KEYS, PUBLIC.key]) await tx.get(key);
    await tx.set(PUBLIC.key, PUBLIC.value);
  },
});
const reopen = mutation('reopen', {
  topic: tasks,
  async run(tx) {
    await tx.delete(PUBLIC.key);
    await tx.set(PUBLIC.key, PUBLIC.value);
  },
});
const remove = mutation('remove', { topic: tasks, run: (tx) => tx.delete(PUBLIC.key) });
/** The answer of the rule for the note `slow`. */
let slowRule: Promise<boolean>;
const app = defineApp({
  topics: { tasks, notes, replies },
  authenticate: (_, { token }) => ({ id: token! }),
  limits: { ruleTimeoutMs: 30_000 },
  rooms: {
    firm: {
      read: () => true,
      write: {
        tasks: () => true,
        notes: (_, { key }) => key !== 'slow' || slowRule,
        replies: () => true,
      },
      mutations: [annotate, rename, open, openAfterMany, reopen, remove],
      view: {
        tasks: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat',
        notes: childOf(tasks, 'of'),
        replies: childOf(notes, 'of'),
      },
    },
    /** Its parents have no view of their own. */
    club: {
      read: () => true,
      write: { tasks: () => true, notes: () => true },
      mutations: [remove],
      view: { notes: childOf(tasks, 'of') },
    },
  },
});

const REFUSED = { shownToCat: 0, refusals: ['Superseded'], pending: 0 };
const STORED = { shownToCat: 1, refusals: [], pending: 0 };

/** Ann has made a task that is hidden from Cat. Sam's tab shows it, unless `showsTasks` is false. */
async function start({ showsTasks = true, showsNotes = true, roomName = 'firm' } = {}) {
  const world = await startBoard(app);
  const pages = ['ann', 'cat', 'sam'].map((name) => new ClientPage(world, name));
  const fronts = pages.map((page) => page.front());
  const [ann, cat, sam] = fronts.map((front) => front.room(roomName));
  const front = fronts[2]!;
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  if (showsTasks) watched(sam!.rows(tasks));
  if (showsNotes) watched(sam!.rows(notes));
  for (const page of pages) await page.lead();
  const server = () => world.servers[0]!.server!;

  /** Waits until the server has answered all writes of the pages that are online. */
  async function settle(write: Promise<unknown>): Promise<void> {
    await world.result(write);
    await world.wait(5000);
  }

  await settle(ann!.publish(tasks, PRIVATE));
  // A tab has a position only once it has shown a row.
  await settle(ann!.publish(tasks, { ...PRIVATE, key: 'b' }));
  await settle(ann!.publish(notes, { key: 'old', value: { of: 'b' } }));
  return {
    world,
    ann: ann!,
    cat: cat!,
    sam: sam!,
    annsPage: pages[0]!,
    samsPage: pages[2]!,
    refused,
    server,
    settle,
    async reuseKey(): Promise<void> {
      await settle(ann!.publish(tasks, DELETED));
      await settle(cat!.publish(tasks, PUBLIC));
    },
    async comeBack(child: typeof notes = notes) {
      pages[2]!.setOffline(false);
      await world.wait(SOON_MS);
      const room = server().room(roomName);
      const shown = await world.result(room.read(child, { user: { id: 'cat' } }));
      return {
        shownToCat: shown.length,
        refusals: refused.map(({ errorName }) => errorName),
        pending: front.getSnapshot().pending,
      };
    },
  };
}

type Stage = Awaited<ReturnType<typeof start>>;

/** Afterwards Sam is offline, and the log lacks the write. */
async function withhold(
  state: string,
  { world, samsPage, settle }: Stage,
  write: () => Promise<unknown>,
): Promise<void> {
  const restore = state === 'lost' ? await backUp(world) : undefined;
  if (restore) await world.wait(SOON_MS);
  else samsPage.setOffline(true);
  await settle(write());
  samsPage.setOffline(true);
  await restore?.();
  await world.wait(SOON_MS);
}

describe.each(['pending', 'lost'])('a %s child', (state) => {
  describe.each(['write', 'call'])('of a %s', (kind) => {
    const writeNote = ({ sam }: Stage): Promise<unknown> =>
      kind === 'call' ? sam.mutate(annotate) : sam.publish(notes, NOTE);

    async function startWithNote(options?: Parameters<typeof start>[0]): Promise<Stage> {
      const stage = await start(options);
      await withhold(state, stage, () => writeNote(stage));
      return stage;
    }

    it.each([true, false])(
      "is refused under another user's new row; the tab shows parents: %s",
      async (showsTasks) => {
        const { reuseKey, comeBack, refused } = await startWithNote({ showsTasks });
        await reuseKey();
        expect(await comeBack()).toEqual(REFUSED);
        expect(refused[0]!.reason).toContain('a new row has its key');
      },
    );

    it('is refused if the new row has changed since, and the store was built again', async () => {
      const { world, cat, settle, reuseKey, comeBack } = await startWithNote();
      await reuseKey();
      await settle(cat.update(tasks, 'a', { title: 'later' }));
      await whileStopped(world, async () => world.servers[0]!.store.lose());
      expect(await comeBack()).toEqual(REFUSED);
    });

    it('is refused if an erasure has deleted its parent', async () => {
      const { cat, server, settle, comeBack } = await startWithNote();
      const rows = { tasks: 'erase', 'tasks/notes': 'keep', 'tasks/replies': 'keep' } as const;
      await settle(server().eraseAuthor('ann', { rows }));
      await settle(cat.publish(tasks, PUBLIC));
      expect(await comeBack()).toEqual(REFUSED);
    });

    it('is refused if its parent was deleted with the room', async () => {
      const { cat, server, settle, comeBack } = await startWithNote();
      await settle(server().room('firm').delete());
      await settle(cat.publish(tasks, PUBLIC));
      expect(await comeBack()).toMatchObject({ shownToCat: 0, pending: 0 });
    });

    it('is refused if its user has changed the new row in front of it', async () => {
      const stage = await start();
      await withhold(state, stage, async () => {
        await stage.sam.update(tasks, 'a', { title: 'mine' });
        await writeNote(stage);
      });
      await stage.reuseKey();
      stage.samsPage.setOffline(false);
      await stage.world.wait(PATIENCE_MS);
      expect(await stage.comeBack()).toMatchObject({ shownToCat: 0, pending: 0 });
    });

    it('is stored by resend()', async () => {
      const { reuseKey, comeBack, refused, settle } = await startWithNote();
      await reuseKey();
      await comeBack();
      await settle(refused.pop()!.resend());
      expect(await comeBack()).toEqual(STORED);
    });

    it('follows a change of its parent to another audience', async () => {
      const { ann, settle, comeBack } = await startWithNote();
      await settle(ann.publish(tasks, PUBLIC));
      expect(await comeBack()).toEqual(STORED);
    });

    it('is stored if the key was reused before it was made', async () => {
      const stage = await start();
      await stage.reuseKey();
      await withhold(state, stage, () => writeNote(stage));
      await stage.settle(stage.cat.update(tasks, 'a', { title: 'later' }));
      expect(await stage.comeBack()).toEqual(STORED);
    });

    it("is stored under its user's own new row after the room was deleted", async () => {
      const stage = await start();
      await stage.settle(stage.server().room('firm').delete());
      await withhold(state, stage, async () => {
        await stage.sam.publish(tasks, PUBLIC);
        await writeNote(stage);
      });
      expect(await stage.comeBack()).toEqual(STORED);
    });

    it("is stored behind its user's own deletion and new row", async () => {
      const stage = await start();
      await withhold(state, stage, async () => {
        await stage.sam.publish(tasks, DELETED);
        await stage.sam.publish(tasks, PUBLIC);
        await writeNote(stage);
      });
      expect(await stage.comeBack()).toEqual(STORED);
    });
  });

  it('is refused if the key of its grandparent is reused', async () => {
    const stage = await start();
    const { ann, sam, server, settle, comeBack } = stage;
    await settle(ann.publish(notes, NOTE));
    await withhold(state, stage, () => sam.publish(replies, { key: 'r', value: { of: 'note' } }));
    await settle(ann.publish(tasks, DELETED));
    // No user may take a key that still has children.
    await settle(server().room('firm').publish(tasks, PUBLIC));
    expect(await comeBack(replies)).toEqual(REFUSED);
  });

  it('is refused if its parent was lost too, and has returned at an earlier offset', async () => {
    const { world, ann, sam, annsPage, samsPage, server, settle, reuseKey, comeBack } =
      await start();
    const restore = await backUp(world);
    await world.wait(SOON_MS);
    for (let count = 0; count < 20; count++)
      await world.result(server().room('firm').publish(tasks, { key: 'other', value: {} }));
    await settle(ann.update(tasks, 'a', { title: 'lost' }));
    samsPage.setOffline(state === 'pending');
    await settle(sam.publish(notes, NOTE));
    for (const page of [annsPage, samsPage]) page.setOffline(true);
    await restore();
    annsPage.setOffline(false);
    await world.wait(SOON_MS);
    await reuseKey();
    expect(await comeBack()).toEqual(REFUSED);
  });
});

describe.each(['pending', 'lost'])('a %s change', (state) => {
  describe.each(['update', 'call'])('by %s', (kind) => {
    const change = ({ sam }: Stage): Promise<unknown> =>
      kind === 'call' ? sam.mutate(rename) : sam.update(tasks, 'a', { title: 'secret' });

    async function startWithChange(options?: Parameters<typeof start>[0]): Promise<Stage> {
      const stage = await start(options);
      await withhold(state, stage, () => change(stage));
      return stage;
    }

    async function outcomeOf({ world, server, comeBack }: Stage) {
      const { refusals } = await comeBack();
      const row = await world.result(server().room('firm').get(tasks, 'a'));
      return { title: row?.value['title'], refusals };
    }

    it.each([true, false])(
      "does not reach another user's new row; the tab shows the row: %s",
      async (showsTasks) => {
        const stage = await startWithChange({ showsTasks });
        await stage.reuseKey();
        expect(await outcomeOf(stage)).toEqual({ title: undefined, refusals: ['Superseded'] });
        await stage.settle(stage.refused.pop()!.resend());
        expect(await outcomeOf(stage)).toEqual({ title: 'secret', refusals: [] });
      },
    );

    it('is stored if the key was reused before it was made', async () => {
      const stage = await start();
      await stage.reuseKey();
      await withhold(state, stage, () => change(stage));
      expect(await outcomeOf(stage)).toEqual({ title: 'secret', refusals: [] });
    });

    it("is stored behind its user's own deletion and new row", async () => {
      const stage = await start();
      await withhold(state, stage, async () => {
        await stage.sam.publish(tasks, DELETED);
        await stage.sam.publish(tasks, PUBLIC);
        await change(stage);
      });
      expect(await outcomeOf(stage)).toEqual({ title: 'secret', refusals: [] });
    });
  });
});

it('stores a pending call on a new row if the former one was deleted before the call', async () => {
  const stage = await start();
  const { ann, cat, sam, settle, comeBack } = stage;
  await settle(ann.publish(tasks, DELETED));
  await settle(ann.update(tasks, 'b', { title: 'later' }));
  await withhold('pending', stage, () => sam.mutate(rename));
  await settle(cat.publish(tasks, PUBLIC));
  expect(await comeBack()).toMatchObject({ refusals: [], pending: 0 });
});

it('refuses the child of a connected tab if the key is reused while it waits in the server', async () => {
  const { sam, settle, reuseKey, comeBack } = await start({ showsTasks: false });
  let answer!: (isAllowed: boolean) => void;
  slowRule = new Promise((resolve) => (answer = resolve));
  await settle(sam.publish(notes, { key: 'slow', value: { of: 'b' } }));
  await settle(sam.publish(notes, NOTE));
  await reuseKey();
  answer(true);
  expect(await comeBack()).toEqual(REFUSED);
});

it('lets a pending write replace a new row as a whole', async () => {
  const stage = await start();
  await withhold('pending', stage, () => stage.sam.publish(tasks, PRIVATE));
  await stage.reuseKey();
  expect(await stage.comeBack(tasks as never)).toEqual({ shownToCat: 0, refusals: [], pending: 0 });
});

it('stores the child of a connected tab that has not shown the reuse of the key', async () => {
  const { sam, settle, reuseKey, comeBack } = await start({ showsTasks: false });
  await reuseKey();
  await settle(sam.publish(notes, NOTE));
  expect(await comeBack()).toEqual(STORED);
});

it('stores the child of a connected tab that has not shown the new rows of a deleted room', async () => {
  const { cat, sam, server, settle, comeBack } = await start({ showsTasks: false });
  await settle(server().room('firm').delete());
  await settle(cat.publish(tasks, PUBLIC));
  await settle(sam.publish(notes, NOTE));
  expect(await comeBack()).toEqual(STORED);
});

it("refuses a child if its user has reused the parent's key, and another user has done so since", async () => {
  const { world, ann, cat, sam, samsPage, settle, comeBack } = await start();
  await settle(ann.publish(tasks, DELETED));
  await settle(sam.publish(tasks, PRIVATE));
  samsPage.setOffline(true);
  await world.result(sam.publish(notes, NOTE));
  await settle(ann.publish(tasks, DELETED));
  await settle(cat.publish(tasks, PUBLIC));
  expect(await comeBack()).toEqual(REFUSED);
});

const loseStore = ({ world }: Stage): Promise<void> =>
  whileStopped(world, async () => world.servers[0]!.store.lose());

/** Removes all replaced versions and deletions from the log. */
async function compact({ world, server, settle }: Stage): Promise<void> {
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  const eager = { 'min.compaction.lag.ms': '0', 'delete.retention.ms': '0', 'segment.ms': '1000' };
  await world.result(admin.alterConfig({ topic: tasks.name }, eager));
  await world.result(
    admin.alterConfig({ topic: tasks.name }, { 'min.cleanable.dirty.ratio': '0' }),
  );
  for (let count = 0; count < 4; count++) {
    await settle(
      server()
        .room('firm')
        .publish(tasks, { ...PRIVATE, key: 'other' }),
    );
    await world.wait(SOON_MS);
  }
}

/** Makes the store drop its tombstones. */
async function passMonth({ world, server, settle }: Stage): Promise<void> {
  for (const { time } of [...world.brokers, ...world.servers]) time.wallOffsetMs += 32 * DAY_MS;
  await settle(
    server()
      .room('firm')
      .publish(tasks, { ...PRIVATE, key: 'other' }),
  );
  await world.wait(SOON_MS);
}

/** Restarts the server in an orderly way, so that its store of tasks is written in front of `use`. */
async function whileClosed<Result>(
  { world, server }: Stage,
  use: (store: Table) => Promise<Result>,
): Promise<Result> {
  const [, store] = [...world.servers[0]!.store.tables].find(([it]) => it.includes(tasks.name))!;
  await world.result(server().close());
  const result = await world.result(use(store));
  await whileStopped(world, () => Promise.resolve());
  await world.wait(SOON_MS);
  return result;
}

/** Leaves the store as if release 0.3.0 had applied the records of `work`: with the notes that it had before. */
async function withEarlierServer(stage: Stage, work: () => Promise<void>): Promise<void> {
  const notesIn = (store: Table) => store.scan({ from: 'W', to: 'X', count: 1000 });
  const headerIn = (store: Table): Record<string, unknown> =>
    JSON.parse(utf8Decode(store.get('H')!));
  const { kept, reusesFrom, reusesEnd } = await whileClosed(stage, async (store) => ({
    kept: new Map(notesIn(store)),
    reusesFrom: headerIn(store)['reusesFrom'],
    reusesEnd: headerIn(store)['reusesEnd'],
  }));
  await work();
  await whileClosed(stage, (store) => {
    const header = utf8Encode(JSON.stringify({ ...headerIn(store), reusesFrom, reusesEnd }));
    const puts = notesIn(store).map(([key]) => [key, kept.get(key)] as const);
    return store.write([['H', header], ...puts]);
  });
}

describe.each(['pending', 'lost'])('a %s child, if the store has no note', (state) => {
  describe.each([true, false])('the tab shows parents: %s', (showsTasks) => {
    async function startWithNote(): Promise<Stage> {
      const stage = await start({ showsTasks });
      await withhold(state, stage, () => stage.sam.publish(notes, NOTE));
      return stage;
    }

    it('is refused if the key is reused a month after the deletion', async () => {
      const stage = await startWithNote();
      await stage.settle(stage.ann.publish(tasks, DELETED));
      await passMonth(stage);
      await stage.settle(stage.cat.publish(tasks, PUBLIC));
      expect(await stage.comeBack()).toEqual(REFUSED);
    });

    it('is refused if the store was built from a log that had lost the deletion', async () => {
      const stage = await startWithNote();
      await stage.reuseKey();
      await compact(stage);
      await loseStore(stage);
      expect(await stage.comeBack()).toEqual(REFUSED);
      expect(stage.refused[0]!.reason).toContain('cannot tell');
      await stage.settle(stage.refused.pop()!.resend());
      expect(await stage.comeBack()).toEqual(STORED);
    });

    it('is refused if a server of 0.3.0 has applied the reuse', async () => {
      const stage = await startWithNote();
      await withEarlierServer(stage, stage.reuseKey);
      expect(await stage.comeBack()).toEqual(REFUSED);
      expect(stage.refused[0]!.reason).toContain('a new row has its key');
    });

    it('is refused if the log has lost the deletion that a server of 0.3.0 has applied', async () => {
      const stage = await startWithNote();
      await withEarlierServer(stage, stage.reuseKey);
      await compact(stage);
      expect(await stage.comeBack()).toEqual(REFUSED);
    });

    const changeParent = ({ ann, settle }: Stage): Promise<void> =>
      settle(ann.publish(tasks, PUBLIC));

    it('follows a change of its parent that a server of 0.3.0 has applied', async () => {
      const stage = await startWithNote();
      await withEarlierServer(stage, () => changeParent(stage));
      expect(await stage.comeBack()).toEqual(STORED);
    });

    it('follows a change of its parent after compaction and a restart', async () => {
      const stage = await startWithNote();
      await changeParent(stage);
      await compact(stage);
      await whileClosed(stage, () => Promise.resolve());
      expect(await stage.comeBack()).toEqual(STORED);
    });

    it('follows a change of its parent after an erasure of other rows and a new store', async () => {
      const stage = await startWithNote();
      const rows = { tasks: 'erase', 'tasks/notes': 'keep', 'tasks/replies': 'keep' } as const;
      await stage.settle(stage.cat.publish(tasks, { key: 'c', value: {} }));
      await changeParent(stage);
      await stage.settle(stage.server().eraseAuthor('cat', { rows }));
      await loseStore(stage);
      expect(await stage.comeBack()).toEqual(STORED);
    });
  });
});

it("stores a pending child of its user's own new row in a store from a compacted log", async () => {
  const stage = await start();
  await withhold('pending', stage, async () => {
    await stage.sam.publish(tasks, { key: 'new', value: {} });
    await stage.sam.publish(notes, { key: 'note', value: { of: 'new' } });
  });
  await compact(stage);
  await loseStore(stage);
  expect(await stage.comeBack()).toEqual(STORED);
});

it("refuses a pending child if its user's other device has only changed the new row, in a store from a compacted log", async () => {
  const stage = await start();
  await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
  await stage.reuseKey();
  const laptop = new ClientPage(stage.world, 'sam');
  const room = laptop.front().room('firm');
  await laptop.lead();
  await stage.world.wait(SOON_MS);
  await stage.settle(room.update(tasks, 'a', { title: 'edited' }));
  await compact(stage);
  await loseStore(stage);
  expect(await stage.comeBack()).toEqual(REFUSED);
});

it('stores the child of a tab that has just connected to a store from a compacted log', async () => {
  const stage = await start({ showsTasks: false });
  stage.samsPage.setOffline(true);
  await stage.settle(stage.ann.publish(tasks, PUBLIC));
  await compact(stage);
  await loseStore(stage);
  stage.samsPage.setOffline(false);
  await stage.settle(stage.sam.publish(notes, NOTE));
  expect(await stage.comeBack()).toEqual(STORED);
});

describe.each(['pending', 'lost'])(
  'a %s child, if one mutation deletes and creates its parent',
  (state) => {
    it.each([
      ['at once', (_: Stage, reuse: () => Promise<void>) => reuse()],
      [
        'before a rebuild',
        (stage: Stage, reuse: () => Promise<void>) => reuse().then(() => loseStore(stage)),
      ],
      ['on a server of 0.3.0', withEarlierServer],
    ])('is refused %s', async (_, around) => {
      const stage = await start();
      await withhold(state, stage, () => stage.sam.publish(notes, NOTE));
      await around(stage, async () => {
        await stage.settle(stage.ann.mutate(reopen));
        await stage.settle(stage.ann.update(tasks, 'a', { title: 'later' }));
      });
      expect(await stage.comeBack()).toEqual(REFUSED);
    });
  },
);

it('refuses a pending child after a rebuild if the author of such a mutation was erased', async () => {
  const stage = await start();
  await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
  await stage.settle(stage.cat.mutate(reopen));
  await stage.settle(stage.server().eraseAuthor('cat', { rows: { tasks: 'keep' } }));
  await stage.world.wait(SOON_MS);
  await loseStore(stage);
  expect(await stage.comeBack()).toEqual(REFUSED);
});

it('stores a pending child behind its own mutation that deletes and creates the parent', async () => {
  const stage = await start();
  await withhold('pending', stage, async () => {
    await stage.sam.mutate(reopen);
    await stage.sam.publish(notes, NOTE);
  });
  expect(await stage.comeBack()).toEqual(STORED);
});

describe.each([
  ['write', 'firm'],
  ['call', 'firm'],
  ['write', 'club'],
  ['call', 'club'],
])('a pending deletion by a %s in the %s', (kind, roomName) => {
  const deletion = ({ sam }: Stage) =>
    kind === 'call' ? sam.mutate(remove) : sam.publish(tasks, DELETED);

  async function outcomeOf(stage: Stage) {
    const { refusals, pending } = await stage.comeBack();
    const rows = await stage.world.result(stage.server().room(roomName).read(tasks));
    return { refusals, pending, hasRow: rows.some(({ key }) => key === 'a') };
  }

  it('spares a new row with the key, which resend() deletes', async () => {
    const stage = await start({ roomName });
    await withhold('pending', stage, () => deletion(stage));
    await stage.reuseKey();
    expect(await outcomeOf(stage)).toEqual({ refusals: ['Superseded'], pending: 0, hasRow: true });
    await stage.settle(stage.refused.pop()!.resend());
    expect(await outcomeOf(stage)).toEqual({ refusals: [], pending: 0, hasRow: false });
  });

  it('deletes a row that has only changed', async () => {
    const stage = await start({ roomName });
    await withhold('pending', stage, () => deletion(stage));
    await stage.settle(stage.ann.publish(tasks, PUBLIC));
    expect(await outcomeOf(stage)).toEqual({ refusals: [], pending: 0, hasRow: false });
  });
});

it('lets a pending deletion remove what its page has published over a new row', async () => {
  const stage = await start();
  await withhold('pending', stage, async () => {
    await stage.sam.publish(tasks, PRIVATE);
    await stage.sam.publish(tasks, DELETED);
  });
  await stage.reuseKey();
  expect(await stage.comeBack()).toMatchObject({ refusals: [], pending: 0 });
  const rows = await stage.world.result(stage.server().room('firm').read(tasks));
  expect(rows.map(({ key }) => key)).toEqual(['b']);
});

describe('a pending child of a tab that has shown no row', () => {
  const startBlind = (): Promise<Stage> => start({ showsTasks: false, showsNotes: false });

  it('is refused if the key was reused since, and is stored by resend()', async () => {
    const stage = await startBlind();
    await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
    await stage.reuseKey();
    expect(await stage.comeBack()).toEqual(REFUSED);
    await stage.settle(stage.refused.pop()!.resend());
    expect(await stage.comeBack()).toEqual(STORED);
  });

  it('is refused if its parent was deleted with the room', async () => {
    const stage = await startBlind();
    await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
    await stage.settle(stage.server().room('firm').delete());
    await stage.settle(stage.cat.publish(tasks, PUBLIC));
    expect(await stage.comeBack()).toEqual(REFUSED);
  });

  it("is refused if the device's clock has gone back", async () => {
    const stage = await startBlind();
    await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
    await stage.reuseKey();
    stage.samsPage.crash();
    stage.samsPage.clockAheadMs = -DAY_MS;
    await stage.samsPage.lead();
    expect(await stage.comeBack()).toEqual(REFUSED);
  });

  it('is stored if the key was reused before it was made', async () => {
    const stage = await startBlind();
    stage.samsPage.setOffline(true);
    await stage.reuseKey();
    await withhold('pending', stage, () => stage.sam.publish(notes, NOTE));
    expect(await stage.comeBack()).toEqual(STORED);
  });
});

describe('an update by a page of 0.3.0', () => {
  const connect = ({ world }: Stage): Promise<WirePage> =>
    WirePage.open(world, 'sam', { writer: 'earlier' });

  async function update(page: WirePage, sequence: number, isRepeated = false): Promise<string> {
    const options = { key: 'a', removed: [], sequence, isRepeated };
    const answer = await page.answer(page.write('firm', 'tasks', { title: 'secret' }, options));
    return answer.type === 'refused' ? answer.errorName : answer.type;
  }

  /** Returns the position of the copy. */
  async function copyTasks(stage: Stage) {
    const page = await connect(stage);
    const { offset, timestampMs } = page.records(await page.follow('firm', 'tasks')).at(-1)!;
    page.connection.destroy();
    return { offset, timestampMs };
  }

  it('is refused if the key was reused behind its copy, and is stored by resend()', async () => {
    const stage = await start();
    const after = await copyTasks(stage);
    await stage.reuseKey();
    const page = await connect(stage);
    await page.follow('firm', 'tasks', { after });
    expect([await update(page, 1), await update(page, 2)]).toEqual(['Superseded', 'written']);
  });

  it('is refused if a server of 0.3.0 has applied that reuse', async () => {
    const stage = await start();
    const after = await copyTasks(stage);
    await withEarlierServer(stage, stage.reuseKey);
    const page = await connect(stage);
    await page.follow('firm', 'tasks', { after });
    expect(await update(page, 1, true)).toBe('Superseded');
  });

  it('is stored after an upgrade if its row has only changed', async () => {
    const stage = await start();
    await stage.settle(stage.ann.publish(tasks, PRIVATE));
    await compact(stage);
    const after = await copyTasks(stage);
    await withEarlierServer(stage, () => stage.settle(stage.ann.publish(tasks, PUBLIC)));
    const page = await connect(stage);
    await page.follow('firm', 'tasks', { after });
    expect(await update(page, 1, true)).toBe('written');
  });

  it.each([
    [false, 'written'],
    [true, 'Superseded'],
  ])('with a copy from after the reuse, if repeated is %s, is %s', async (isRepeated, outcome) => {
    const stage = await start();
    await stage.reuseKey();
    const after = await copyTasks(stage);
    const page = await connect(stage);
    await page.follow('firm', 'tasks', { after });
    expect(await update(page, 1, isRepeated)).toBe(outcome);
  });

  it.each([
    [false, 'written'],
    [true, 'Superseded'],
  ])(
    'with a copy from after a reuse on a server of 0.3.0, if repeated is %s, is %s',
    async (isRepeated, outcome) => {
      const stage = await start();
      await withEarlierServer(stage, stage.reuseKey);
      const after = await copyTasks(stage);
      const page = await connect(stage);
      await page.follow('firm', 'tasks', { after });
      expect(await update(page, 1, isRepeated)).toBe(outcome);
    },
  );

  it('without a copy is refused if the key was reused since its last write', async () => {
    const stage = await start();
    expect(await update(await connect(stage), 1)).toBe('written');
    await stage.reuseKey();
    expect(await update(await connect(stage), 2)).toBe('Superseded');
    await stage.world.wait(SOON_MS);
    const page = await connect(stage);
    await stage.world.wait(SOON_MS);
    expect(await update(page, 3)).toBe('written');
    expect(await update(await connect(stage), 4)).toBe('written');
  });

  it('without a copy is refused if it is repeated', async () => {
    const stage = await start();
    await stage.reuseKey();
    expect(await update(await connect(stage), 1, true)).toBe('Superseded');
  });

  it('without a copy is stored if it is repeated, and its row is unchanged in a store from a compacted log', async () => {
    const stage = await start();
    await compact(stage);
    await loseStore(stage);
    expect(await update(await connect(stage), 1, true)).toBe('written');
  });

  it('is stored for a new program, also if that holds back further writes', async () => {
    const stage = await start();
    await stage.reuseKey();
    const page = await connect(stage);
    expect([await update(page, 1), await update(page, 2, true)]).toEqual(['written', 'written']);
  });

  it('is stored if a connected page has held it back behind a live write', async () => {
    const stage = await start();
    const page = await connect(stage);
    await stage.reuseKey();
    expect([await update(page, 1), await update(page, 2, true)]).toEqual(['written', 'written']);
  });
});

describe.each(['write', 'call', 'long call'])(
  'a new row of a %s that is lost with the deletion',
  (kind) => {
    /** Dan, who may write the former row too, returns first. */
    async function startRestored(changesRow = false): Promise<Stage> {
      const stage = await start();
      const { world, ann, sam, annsPage, samsPage, settle } = stage;
      const dansPage = new ClientPage(world, 'dan');
      const dan = dansPage.front().room('firm');
      await dansPage.lead();
      for (const key of MANY_KEYS) await settle(ann.publish(tasks, { key, value: {} }));
      const restore = await backUp(world);
      await world.wait(SOON_MS);
      samsPage.setOffline(true);
      await world.result(sam.publish(notes, NOTE));
      await settle(ann.publish(tasks, DELETED));
      const call = kind === 'call' ? open : openAfterMany;
      await settle(kind === 'write' ? dan.publish(tasks, PUBLIC) : dan.mutate(call));
      if (changesRow) await settle(dan.publish(tasks, { key: 'a', value: { title: 'later' } }));
      for (const page of [annsPage, dansPage]) page.setOffline(true);
      await restore();
      dansPage.setOffline(false);
      await world.wait(SOON_MS);
      return stage;
    }

    const valueOf = async ({ world, server }: Stage): Promise<Row | undefined> =>
      (await world.result(server().room('firm').get(tasks, 'a')))?.value;

    it('waits for the deletion, so that a late child is refused', async () => {
      const stage = await startRestored();
      stage.annsPage.setOffline(false);
      await stage.world.wait(SOON_MS);
      expect(await stage.comeBack()).toEqual(REFUSED);
      expect(await valueOf(stage)).toEqual(PUBLIC.value);
    });

    it.each([false, true])(
      'leaves the former row alone; it has changed: %s',
      async (changesRow) => {
        const stage = await startRestored(changesRow);
        await stage.world.wait(PATIENCE_MS);
        expect(await stage.comeBack()).toEqual({ shownToCat: 0, refusals: [], pending: 0 });
        expect(await valueOf(stage)).toEqual(PRIVATE.value);
      },
    );
  },
);
