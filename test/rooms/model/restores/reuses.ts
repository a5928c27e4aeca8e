/**
 * The steps of the model in which a further user deletes private tasks, and makes public ones with their keys. What others have
 * written on the private task must not reach the outsider, whether it was pending or lost then.
 */
import { tasks } from './app.ts';
import type { RetryStage } from './retries.ts';
import { User } from './user.ts';

/** A query of the model has room for so many further tasks. */
const TASKS_MAX = 6;
/** By then a server has stored a write, and a page has a new row. */
const TRIP_MS = 700;

export const REUSE_ENTRIES: readonly string[] = [
  'reused key',
  ...['rows', 'query', 'follow', 'earlier'].map(
    (reading) => `secret of ${reading} on a reused key`,
  ),
];

export type ReuseStage = Pick<
  RetryStage,
  'world' | 'random' | 'users' | 'writings' | 'addTask' | 'note'
>;

export class Reuses {
  /** It has no pending secrets, because a user's own new row may take these. */
  readonly reuser: User;
  readonly #stage: ReuseStage;
  readonly #keys = Array.from({ length: TASKS_MAX }, (_, at) => `own${at + 1}`);
  readonly #reused = new Set<string>();

  constructor(stage: ReuseStage) {
    this.#stage = stage;
    this.reuser = new User(stage.world, 'reuser', 'rows');
  }

  async prepare(): Promise<void> {
    for (const key of this.#keys) await this.#stage.addTask(key, { isPrivate: true });
    await this.reuser.page.lead();
  }

  async step(step: number): Promise<void> {
    const { random, users } = this.#stage;
    const { reuser } = this;
    if (random.happens(0.5)) await this.#writeSecret(random.pick(users), step);
    if (random.happens(0.2)) await this.#reuse(random.pick(this.#keys));
    if (random.happens(0.1)) reuser.setOnline(!reuser.isOnline);
  }

  /** The row may be deleted later, so the model does not expect the write to be stored or refused. */
  async #writeSecret(user: User, step: number): Promise<void> {
    const { world, random, writings, note } = this.#stage;
    const shown = this.#keys.filter((key) => user.shown(key)?.['isPrivate']);
    if (shown.length === 0) return;
    const stale = shown.filter((key) => this.#reused.has(key));
    const key = random.pick(stale.length > 0 ? stale : shown);
    const text = `secret on ${key} in ${step}`;
    await world.result(random.pick(writings)(user.room, key, text));
    note(`secret of ${user.reading} on a ${stale.length > 0 ? 'reused' : 'private'} key`, text);
  }

  async #reuse(key: string): Promise<void> {
    const { world, note } = this.#stage;
    const { room, front, isOnline, shown } = this.reuser;
    const isIdle = (): boolean => front.getSnapshot().pending === 0;
    if (!isOnline || !isIdle() || !shown(key)?.['isPrivate']) return;
    await world.result(room.publish(tasks, { key, value: null }));
    await world.wait(TRIP_MS);
    // Without the deletion, the next write would share the private task on purpose.
    if (!isIdle() || shown(key)) return;
    await world.result(room.publish(tasks, { key, value: {} }));
    await world.wait(TRIP_MS);
    // The server refuses a key that still has notes.
    if (!isIdle() || !shown(key)) return;
    this.#reused.add(key);
    note('reused key', key);
  }
}
