/**
 * The steps of the model in which users delete notes, while their tasks are hidden from these users and shown again.
 * A deletion that the server has carried out must in the end be in force, or be reported.
 */
import { notes, tasks, type Task } from './app.ts';
import type { RetryStage } from './retries.ts';
import type { User } from './user.ts';

/** A query of the model has room for so many further tasks. */
const TASKS_MAX = 6;
/** By then a server has stored a write. */
const TRIP_MS = 700;

export const DELETION_ENTRIES: readonly string[] = [
  'deletion of a note',
  'page hides or shows a task',
  'server hides or shows a task',
  'restore of a deleted note that is hidden',
];

export interface DeletionStage extends Omit<RetryStage, 'made' | 'writings' | 'setOnline'> {
  addNote(key: string, of: string): Promise<unknown>;
  updateTask(key: string, fields: Task): Promise<unknown>;
  /** The keys and fields of the rows that a user sees. */
  textsFor(id: string): Promise<Set<string>>;
}

/** A task with one note, which only this user deletes. */
interface Doomed {
  readonly user: User;
  readonly task: string;
  readonly note: string;
  /** The id of the write that has deleted the note. */
  deletion?: string;
}

const fieldsOf = ({ page }: User, isHidden: boolean): Task => ({
  hiddenFrom: isHidden && page.user,
});

export class Deletions {
  readonly #stage: DeletionStage;
  readonly #doomed: Doomed[] = [];

  constructor(stage: DeletionStage) {
    this.#stage = stage;
  }

  /** Comes before the first backup, so that each restore brings the notes back. */
  async prepare(): Promise<void> {
    const { random, users, addTask, addNote } = this.#stage;
    for (let n = 1; n <= TASKS_MAX; n++) {
      const it = { user: random.pick(users), task: `own${n}`, note: `doomed${n}` };
      await addTask(it.task, fieldsOf(it.user, random.happens(0.5)));
      await addNote(it.note, it.task);
      this.#doomed.push(it);
    }
  }

  async step(step: number): Promise<void> {
    const { random } = this.#stage;
    const doomed = random.pick(this.#doomed);
    if (random.happens(0.5)) await this.#setHidden(doomed, random.happens(0.5), step);
    if (random.happens(0.5)) await this.#delete(doomed);
    for (const it of this.#doomed) await this.#noteIfBackAndHidden(it);
  }

  /** `stored` has the keys of all rows, once every page has sent its writes. */
  check(stored: ReadonlySet<string>): void {
    for (const { user, note, deletion } of this.#doomed)
      if (deletion !== undefined && stored.has(note) && !user.refusals.has(deletion))
        throw new Error(`${note} is back, and its deletion is not reported`);
  }

  async #setHidden({ user, task }: Doomed, isHidden: boolean, step: number): Promise<void> {
    const { random, users, write, updateTask, note } = this.#stage;
    const fields = fieldsOf(user, isHidden);
    const other = random.pick(users);
    const details = `${task}, ${JSON.stringify(fields)}`;
    if (other === user) {
      await updateTask(task, fields);
      return note('server hides or shows a task', details);
    }
    const made = await write(
      other,
      (room, key, text) => room.update(tasks, key, { ...fields, [text]: true }),
      task,
      `toggle${step}`,
    );
    note('page hides or shows a task', `${other.reading}, ${details}, ${made.text}`);
  }

  async #delete(it: Doomed): Promise<void> {
    const { world, textsFor, isOutdated, note } = this.#stage;
    const { user } = it;
    if (it.deletion !== undefined || !user.isOnline || isOutdated(user)) return;
    const { id } = await world.result(user.room.publish(notes, { key: it.note, value: null }));
    await world.wait(TRIP_MS);
    // The deletion of a hidden row changes nothing, and promises nothing.
    if ((await textsFor('an insider')).has(it.note)) return;
    it.deletion = id;
    note('deletion of a note', `${user.reading}, ${it.note}`);
  }

  async #noteIfBackAndHidden({ user, note: key, deletion }: Doomed): Promise<void> {
    const { textsFor, note } = this.#stage;
    if (deletion === undefined || user.isOnline) return;
    const isBack = (await textsFor('an insider')).has(key);
    if (isBack && !(await textsFor(user.page.user)).has(key))
      note('restore of a deleted note that is hidden', key);
  }
}
