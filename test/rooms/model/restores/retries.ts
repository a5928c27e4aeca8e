/** The steps of the model in which users resend refused writes, or cancel writes whose answers are lost. */
import type { SeededRandom, RoomsWorld } from '@odradek/simulator/testing/rooms';
import { KEYS, REFUSED, tasks, type Task } from './app.ts';
import type { Made, Writing } from './made.ts';
import type { User } from './user.ts';

/** A query of the model has room for so many further tasks. */
const OWN_TASKS_MAX = 6;
/** By then a server has stored a write, and a page has a new row. */
const TRIP_MS = 700;

export const RETRY_ENTRIES: readonly string[] = [
  'refused hiding',
  'resent text',
  'resent secret on a private task',
  'resent secret behind a refused hiding',
  'unanswered sharing',
  'cancelled too late',
  'cancelled in time after a lost connection',
];

export interface RetryStage {
  readonly world: RoomsWorld;
  readonly random: SeededRandom;
  /** Those of this release. A page of 0.3.0 cannot say which pending writes it had shown. */
  readonly users: readonly User[];
  readonly made: readonly Made[];
  readonly writings: readonly Writing[];
  write(user: User, writing: Writing, key: string, text: string): Promise<Made>;
  addTask(key: string, value: Task): Promise<unknown>;
  setOnline(user: User, isOnline: boolean): void;
  /** Whether the page may show rows from before a restore. */
  isOutdated(user: User): boolean;
  note(entry: string, details: string): void;
}

const refusedHiding: Writing = (room, key, text) =>
  room.update(tasks, key, { [text]: true, isPrivate: true, [REFUSED]: true });
const share: Writing = (room, key, text) =>
  room.update(tasks, key, { [text]: true, isPrivate: false });

export class Retries {
  readonly #stage: RetryStage;
  /** By each secret, the write that would have hidden its task. */
  readonly #hidings = new Map<Made, Made>();
  #ownTasks = 0;

  constructor(stage: RetryStage) {
    this.#stage = stage;
  }

  async step(step: number): Promise<void> {
    const { random, users } = this.#stage;
    if (random.happens(0.1)) await this.#writeBehindRefusal(random.pick(users), step);
    if (random.happens(0.1)) await this.#cancelUnanswered(random.pick(users), step);
    if (random.happens(0.5)) await this.#resend(random.pick(users));
  }

  /** The task is the user's own, so that no other write rests on the first. */
  async #ownTask(user: User, isPrivate: boolean): Promise<string | undefined> {
    const { world, addTask, isOutdated } = this.#stage;
    if (!user.isOnline || isOutdated(user) || this.#ownTasks === OWN_TASKS_MAX) return undefined;
    const key = `own${++this.#ownTasks}`;
    await addTask(key, { isPrivate });
    await world.wait(TRIP_MS);
    return user.shown(key) && key;
  }

  async #writeBehindRefusal(user: User, step: number): Promise<void> {
    const { random, writings, write, setOnline, note } = this.#stage;
    const key = await this.#ownTask(user, false);
    if (key === undefined) return;
    setOnline(user, false);
    const hiding = await write(user, refusedHiding, key, `hiding${step}`);
    const secret = await write(user, random.pick(writings), key, `secret behind ${hiding.text}`);
    hiding.mayBeRefused = true;
    secret.mayBeRefused = true;
    this.#hidings.set(secret, hiding);
    setOnline(user, random.happens(0.5));
    note('refused hiding', `${user.reading}, ${key}, ${hiding.text}`);
  }

  /** The user makes a task public, loses the connection before the answer, takes that back, and writes a secret. */
  async #cancelUnanswered(user: User, step: number): Promise<void> {
    const { world, random, writings, write, setOnline, note } = this.#stage;
    const key = await this.#ownTask(user, true);
    if (key === undefined) return;
    const arrives = random.happens(0.7);
    user.loseMessages(arrives ? 'answers' : 'all');
    const sharing = await write(user, share, key, `sharing${step}`);
    await world.wait(TRIP_MS);
    setOnline(user, false);
    sharing.isSettled = true;
    void sharing.cancel().then((isInTime) => {
      sharing.isCancelled = isInTime;
      note(isInTime ? 'cancelled in time after a lost connection' : 'cancelled too late', key);
    });
    await world.wait(TRIP_MS);
    const secret = await write(user, random.pick(writings), key, `secret behind ${sharing.text}`);
    secret.mayBeRefused ||= arrives;
    setOnline(user, random.happens(0.5));
    note('unanswered sharing', `${user.reading}, ${key}, ${sharing.text}`);
  }

  async #resend(user: User): Promise<void> {
    const { world, random, made, note } = this.#stage;
    const refused = made.filter((it) => it.user === user && user.refusals.get(it.id)?.isKept());
    for (const it of refused.filter(() => random.happens(0.7))) {
      const reason = this.#whyResend(it);
      if (reason === undefined) continue;
      const { id } = await world.result(user.refusals.get(it.id)!.resend());
      it.id = id;
      note(reason, `${user.reading}, ${it.text}`);
    }
  }

  /** Undefined for a secret that nothing protects: the manual says that the user must look at the row first. */
  #whyResend(it: Made): string | undefined {
    const { user, key, text } = it;
    if (!text.startsWith('secret')) return text.startsWith('sharing') ? undefined : 'resent text';
    if (this.#hidings.has(it)) return 'resent secret behind a refused hiding';
    const isPrivate = KEYS.includes(key) && user.shown(key)?.['isPrivate'];
    return isPrivate && !this.#stage.isOutdated(user)
      ? 'resent secret on a private task'
      : undefined;
  }
}
