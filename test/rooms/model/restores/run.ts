/**
 * Users write, go offline and return, while backups are made and restored. The model is four promises:
 *
 * - The outsider never sees what a user has written on a task that the user's page showed as private, also if a public
 *   task has taken its key since (reuses.ts).
 * - Nothing is refused unless a restore has come since the page last had the present rows, or its user has cancelled an earlier
 *   write that hides the same task, or the write rests on one that is refused or cancelled too late (retries.ts).
 * - In the end each write is stored, refused or cancelled, and no cancelled one is stored.
 * - A deletion stays in force or is reported, also if its row comes back hidden (deletions.ts).
 *
 * It needs no test runner, so it can be bundled with planted bugs.
 */
import { Admin } from '@odradek/client';
import {
  SeededRandom,
  backUp,
  backUpTopic,
  startBoard,
  startClient,
  whileStopped,
} from '@odradek/simulator/testing/rooms';
import type { EarlierClient } from '../releases/device.ts';
import { KEYS, OUTSIDER, ROOM, annotate, app, label, notes, tasks } from './app.ts';
import { Deletions } from './deletions.ts';
import type { Made, Writing } from './made.ts';
import { Retries, type RetryStage } from './retries.ts';
import { Reuses } from './reuses.ts';
import { User, type Reading } from './user.ts';

const STEPS = 40;
const STEP_MS = 700;
/** A restore takes this long at least. */
const RESTORE_MS = 2000;
/** Longer than a write waits for a lost one. */
const PATIENCE_MS = 70_000;
/** By then a page that is online has the present rows. */
const RETURN_MS = 10_000;
/** The server repairs the rows of an earlier page within this time after its backlog, which lasts for at least `QUIET_MS`. */
const REPAIR_MS = 1500;
/** For so long after that repair, the writes of such a page still count as part of its backlog. */
const QUIET_MS = 5000;
const COMPACTION_MS = 3000;
const WEEK_MS = 7 * 86_400_000;

const WRITINGS: Readonly<Record<string, Writing>> = {
  update: (room, key, text) => room.update(tasks, key, { [text]: true }),
  child: (room, key, text) => room.publish(notes, { key: text, value: { of: key } }),
  call: (room, key, text) => room.mutate(label, { key, text }),
  'call with a child': (room, key, text) => room.mutate(annotate, { key, text }),
};
const hide: Writing = (room, key, text) =>
  room.update(tasks, key, { [text]: true, isPrivate: true });

const WEIGHTS = {
  write: 12,
  hide: 3,
  'server hides': 1,
  toggle: 4,
  backup: 1,
  restore: 2,
  wait: 1,
};

/** All that `counts` can have, unless the run `hasRetries`, `hasDeletions` or `hasReuses`. */
export const ENTRIES: readonly string[] = [
  ...Object.keys(WEIGHTS),
  'compaction',
  'cancelled write',
  'cancelled hiding',
  ...['rows', 'query', 'follow', 'earlier'].flatMap((reading) => [
    `secret of ${reading} stored`,
    `secret of ${reading} refused`,
  ]),
];

export interface RunOptions {
  readonly seed: number;
  readonly earlier: EarlierClient;
  /** The restores take back only the topic of the rows. The state topic and the server's store stay as they are. */
  readonly isTopicAlone?: boolean;
  /** Users also cancel pending writes. */
  readonly hasCancels?: boolean;
  /** Users also resend refused writes, and cancel writes whose answers are lost. */
  readonly hasRetries?: boolean;
  /** Users also delete notes, whose tasks are hidden from them at times. It excludes `hasRetries`. */
  readonly hasDeletions?: boolean;
  /** A further user replaces private tasks with public ones. It excludes `hasRetries` and `hasDeletions`. */
  readonly hasReuses?: boolean;
  /** Gets how often each operation has run, and what has become of the secrets. */
  readonly counts?: Record<string, number>;
}

/** Rejects with the list of the operations if a promise is broken. */
export async function runSeed(options: RunOptions): Promise<void> {
  const { seed, earlier, isTopicAlone = false, hasCancels = false, counts = {} } = options;
  const random = new SeededRandom(seed, 'restores');
  const compactions = new SeededRandom(seed, 'compactions');
  const cancels = new SeededRandom(seed, 'cancels');
  const world = await startBoard(app, { seed, settings: { 'log.cleaner.backoff.ms': '1000' } });
  const onServer = () => world.servers[0]!.server!.room(ROOM);
  const count = (entry: string): void => void (counts[entry] = (counts[entry] ?? 0) + 1);
  const names = Object.entries(WEIGHTS).flatMap(([name, weight]) =>
    Array.from({ length: weight }, () => name as keyof typeof WEIGHTS),
  );
  const lines: string[] = [];
  const made: Made[] = [];
  /** The users who may show rows from before a restore, each with the time since which it is online. */
  const outdated = new Map<User, number>();
  /** When each of them last had a pending write. */
  const pendingMs = new Map<User, number>();

  for (const key of KEYS) await world.result(onServer().publish(tasks, { key, value: {} }));
  function backUpNow(): Promise<() => Promise<void>> {
    const isNoted = random.happens(0.5);
    return isTopicAlone ? backUpTopic(world, tasks.name) : backUp(world, { isNoted });
  }
  let restore = await backUpNow();
  const readings: Reading[] = ['rows', 'query', 'follow', 'earlier'];
  const users = random
    .shuffled(readings)
    .slice(1)
    .map((reading) => new User(world, reading, reading, earlier));
  for (const { page } of users) await page.lead();
  await world.wait(RETURN_MS);

  /** The keys and fields of the rows that a user sees. */
  async function textsFor(id: string): Promise<Set<string>> {
    const user = { id };
    const reading = Promise.all([
      onServer().read(tasks, { user }),
      onServer().read(notes, { user }),
    ]);
    const rows = (await world.result(reading)).flat();
    return new Set(rows.flatMap(({ key, value }) => [key!, ...Object.keys(value!)]));
  }

  async function check(): Promise<void> {
    const leaked = [...(await textsFor(OUTSIDER))].filter((text) => text.startsWith('secret'));
    if (leaked.length > 0) throw new Error(`the outsider sees ${leaked.join()}`);
    for (const { user, id, text, mayBeRefused } of made)
      if (!mayBeRefused && user.refusals.has(id))
        throw new Error(
          `${text} is refused with ${user.refusals.get(id)!.errorName} without a restore`,
        );
  }

  async function write(user: User, writing: Writing, key: string, text: string): Promise<Made> {
    const { id, cancel, settled } = await world.result(writing(user.room, key, text));
    const it: Made = {
      ...{ user, id, key, text, cancel, hides: writing === hide },
      ...{ isSettled: false, isCancelled: false, mayBeRefused: outdated.has(user) },
    };
    made.push(it);
    if (hasCancels) void settled().then(() => (it.isSettled = true));
    return it;
  }

  /** A page of 0.3.0 cannot say which pending writes it had shown. */
  function cancelOne(): void {
    const pending = made.filter((it) => !it.isSettled && it.user.reading !== 'earlier');
    if (pending.length === 0) return;
    const hiding = pending.filter(({ hides }) => hides);
    const it = cancels.pick(hiding.length > 0 && cancels.happens(0.5) ? hiding : pending);
    it.isSettled = true;
    void it.cancel().then((isInTime) => (it.isCancelled = isInTime));
    for (const later of it.hides ? made.slice(made.indexOf(it)) : [])
      if (later.user === it.user && later.key === it.key) later.mayBeRefused = true;
    lines.push(`cancel: ${it.text}`);
    count(it.hides ? 'cancelled hiding' : 'cancelled write');
  }

  function setOnline(user: User, isOnline: boolean): void {
    user.setOnline(isOnline);
    if (outdated.has(user)) outdated.set(user, isOnline ? world.scheduler.nowMs : Infinity);
  }

  function noteReturns(): void {
    const { nowMs } = world.scheduler;
    for (const [user, sinceMs] of outdated) {
      const isPending = user.front.getSnapshot().pending > 0;
      if (isPending) pendingMs.set(user, nowMs);
      const backlogEndMs = Math.max(sinceMs + QUIET_MS, (pendingMs.get(user) ?? 0) + STEP_MS);
      const earlierMs = backlogEndMs + REPAIR_MS + QUIET_MS;
      const returnMs = user.reading === 'earlier' ? earlierMs : sinceMs + RETURN_MS;
      if (nowMs > returnMs && !isPending) outdated.delete(user);
    }
  }

  /** Leaves gaps in place of the lost records, and a store that has never seen what was there. */
  async function refillAndCompact(): Promise<void> {
    const { cluster } = startClient(world.environment, 'admin', world.newName('admin'));
    const configure = (configs: Record<string, string>) =>
      world.result(new Admin(cluster).alterConfig({ topic: tasks.name }, configs));
    await configure({ 'min.compaction.lag.ms': '0', 'segment.ms': '1000' });
    for (const updates of [STEPS, KEYS.length, 1]) {
      for (let n = 0; n < updates; n++)
        await world.result(onServer().update(tasks, KEYS[n % KEYS.length]!, { touched: true }));
      await world.wait(COMPACTION_MS);
    }
    await configure({ 'min.compaction.lag.ms': String(WEEK_MS) });
    cluster.close();
    // A new store refuses the late writes of changed rows anyway, which would hide a restore that goes unnoticed.
    const keepsStore = seed % 2 === 1;
    if (keepsStore) await world.result(world.servers[0]!.server!.close());
    await whileStopped(world, async () => {
      if (!keepsStore) world.servers[0]!.store.lose();
    });
    count('compaction');
  }

  async function restoreBackup(): Promise<string> {
    for (const it of made) it.mayBeRefused = true;
    for (const user of users) {
      outdated.set(user, Infinity);
      setOnline(user, false);
    }
    await world.wait(RESTORE_MS);
    await restore();
    const isCompacted = compactions.happens(0.4);
    if (isCompacted) await refillAndCompact();
    const returning = users.filter(() => random.happens(0.5));
    for (const user of returning) setOnline(user, true);
    return `${isCompacted ? 'compacted, ' : ''}back: ${returning.map(({ reading }) => reading).join()}`;
  }

  async function perform(name: keyof typeof WEIGHTS, step: number): Promise<string> {
    const user = random.pick(users);
    const privateKeys = KEYS.filter((key) => user.shown(key)?.['isPrivate']);
    const isSecret = name === 'write' && privateKeys.length > 0 && random.happens(0.8);
    const key = random.pick(isSecret ? privateKeys : KEYS);
    const text = `${isSecret ? 'secret' : 'text'}${step}`;
    switch (name) {
      case 'write': {
        const [kind, writing] = random.pick(Object.entries(WRITINGS));
        await write(user, writing, key, text);
        return `${user.reading}, ${kind} of ${key}, ${text}`;
      }
      case 'hide':
        await write(user, hide, key, text);
        return `${user.reading}, ${key}, ${text}`;
      case 'server hides':
        await world.result(onServer().update(tasks, key, { isPrivate: true }));
        return key;
      case 'toggle':
        setOnline(user, !user.isOnline);
        return `${user.reading} is ${user.isOnline ? 'online' : 'offline'}`;
      case 'backup':
        restore = await backUpNow();
        for (const it of users) setOnline(it, it.isOnline);
        return '';
      case 'restore':
        return restoreBackup();
      case 'wait':
        await world.wait(PATIENCE_MS);
        return '';
    }
  }

  const stage: RetryStage = {
    ...{ world, made, write, setOnline },
    random: new SeededRandom(seed, 'retries'),
    users: users.filter(({ reading }) => reading !== 'earlier'),
    writings: Object.values(WRITINGS),
    addTask: (key, value) => world.result(onServer().publish(tasks, { key, value })),
    isOutdated: (user) => outdated.has(user),
    note(entry, details) {
      lines.push(`${entry}: ${details}`);
      count(entry);
    },
  };
  const retries = new Retries(stage);
  const deletions = new Deletions({
    ...{ ...stage, textsFor },
    addNote: (key, of) => world.result(onServer().publish(notes, { key, value: { of } })),
    updateTask: (key, fields) => world.result(onServer().update(tasks, key, fields)),
  });
  const reuses = options.hasReuses ? new Reuses({ ...stage, users }) : undefined;

  try {
    if (options.hasDeletions) await deletions.prepare();
    await reuses?.prepare();
    if (options.hasDeletions || reuses) {
      await perform('backup', 0);
      await world.wait(RETURN_MS);
    }
    for (let step = 1; step <= STEPS; step++) {
      const name = random.pick(names);
      lines.push(`#${step} ${name}: ${await perform(name, step)}`);
      count(name);
      if (hasCancels && cancels.happens(0.2)) cancelOne();
      if (options.hasRetries) await retries.step(step);
      if (options.hasDeletions) await deletions.step(step);
      await reuses?.step(step);
      await world.wait(STEP_MS);
      await check();
      noteReturns();
    }
    lines.push('all return');
    for (const user of random.shuffled(reuses ? [...users, reuses.reuser] : users)) {
      setOnline(user, true);
      await world.wait(STEP_MS);
      await check();
    }
    // Only then has each page found out which of its writes are lost.
    await world.wait(RETURN_MS);
    await world.result(Promise.all(users.map(({ front }) => front.flush())));
    await world.wait(STEP_MS);
    await check();
    const stored = await textsFor('an insider');
    deletions.check(stored);
    for (const { text, isCancelled } of made)
      if (isCancelled && stored.has(text)) throw new Error(`${text} is cancelled, but stored`);
    for (const { user, id, text } of made.filter(({ isCancelled }) => !isCancelled)) {
      const fate = stored.has(text) ? 'stored' : user.refusals.has(id) ? 'refused' : undefined;
      if (fate === undefined) throw new Error(`${text} is neither stored nor refused`);
      if (text.startsWith('secret')) count(`secret of ${user.reading} ${fate}`);
    }
  } catch (error) {
    const replay = `TEST_SEED=${seed} TEST_ROUNDS=1 npx vitest run --project system model/restores`;
    (error as Error).message = [...lines, (error as Error).message, `Replay: ${replay}`].join('\n');
    throw error;
  } finally {
    for (const { store } of world.servers) await store.close();
  }
}
