/** Goes through all stored files once. It marks those to which nothing refers, and removes those whose time is over. */
import { isReferenced } from '../../log/file-records.ts';
import { atRoom, type Call } from '../../peers/calls/api.ts';
import type { Services } from '../../services.ts';
import type { FileContents, StoredFile } from '../api.ts';
import { isFull } from '../contents/errors.ts';
import { createOtherRoomsSearch, type OtherRoomsSearch, type SomeFiles } from './other-rooms.ts';

const FILES_PER_STEP = 200;
const SWEEPS_PER_WAIT = 8;
const INTERVAL_MS_MIN = 1000;
const INTERVAL_MS_MAX = 86_400_000;

export const sweepIntervalOf = (unusedFileMs: number): number =>
  Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, Math.ceil(unusedFileMs / SWEEPS_PER_WAIT)));

type OneFile = Pick<StoredFile, 'room' | 'id'>;

/** When a record has last referred to a file. It is 0 if no store remembers one. */
type LastUse = number | 'now';

export class Sweeper {
  readonly #services: Services;
  readonly #contents: FileContents;
  readonly #lastUses: Call<SomeFiles, LastUse[]>;
  readonly #keys: Call<OneFile, string[]>;
  readonly #searchOtherRooms: OtherRoomsSearch;

  constructor(services: Services, contents: FileContents) {
    this.#services = services;
    this.#contents = contents;
    this.#lastUses = atRoom(services, 'uses of files', (it) => lastUses(services, it));
    this.#keys = atRoom(services, 'keys of file', (it) => keysOf(services, it));
    this.#searchOtherRooms = createOtherRoomsSearch(services);
  }

  /** A room that fails does not hold up the others. The sweep then rejects at its end. */
  async sweep(): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    const note = (error: unknown): void => void (failure ??= { error });
    for await (const files of inRooms(this.#contents.list())) {
      if (this.#services.logs.state.partition.changes.isClosed) return;
      await this.#judgeAll(files, note).catch(note);
    }
    if (failure !== undefined) throw failure.error;
  }

  async #judgeAll(all: readonly StoredFile[], onFull: (error: unknown) => void): Promise<void> {
    const goOnIfFull = (error: unknown): void => {
      if (!isFull(error)) throw error;
      // The removal of a later file may make space.
      onFull(error);
    };
    for (const file of all)
      if (file.status === 'gone') await this.#tidyErased(file).catch(goOnIfFull);
    const files = all.filter(({ status }) => status !== 'gone');
    if (files.length === 0) return;
    const { room } = files[0]!;
    const uses = await this.#lastUses({ room, ids: files.map(({ id }) => id) });
    // The search asks all partitions, so it leaves out the files that only go on waiting.
    const areOver = files.map((it, at) => this.#isOver(it, uses[at]!));
    const due = files.filter(
      (it, at) => uses[at] !== 'now' && (it.unusedMs === undefined || areOver[at]),
    );
    const usedElsewhere = await this.#searchOtherRooms({ room, ids: due.map(({ id }) => id) });
    for (const [at, file] of files.entries()) {
      const isUnused = uses[at] !== 'now' && !usedElsewhere.has(file.id);
      await this.#judge(file, isUnused, isUnused && areOver[at]!).catch(goOnIfFull);
    }
  }

  /** The mark 'gone' stays for ever, because a device can return with its copy after any time. */
  async #tidyErased({ room, id, hasRemains, unusedMs }: StoredFile): Promise<void> {
    if (hasRemains) await this.#contents.erase(room, id);
    if (unusedMs !== undefined) await this.#contents.markUnused(room, id, undefined);
  }

  /** `isOver` is from before the search, because a file whose time has run out since was not looked for. */
  async #judge(file: StoredFile, isUnused: boolean, isOver: boolean): Promise<void> {
    const contents = this.#contents;
    const { room, id } = file;
    const isMarked = file.unusedMs !== undefined;
    if (file.isRetired && !isOver) await contents.reinstate(room, id);
    else if (file.status === 'pending' && !isUnused) await this.#recover(file);
    if (isUnused !== isMarked) {
      const sinceMs = isUnused ? this.#services.clock.wallTimeMs() : undefined;
      await contents.markUnused(room, id, sinceMs);
    } else if (isOver) await this.#remove(file);
  }

  /** A file that was retired in a full store looks like an unfinished upload. Only its reference tells them apart. */
  async #recover({ room, id }: StoredFile): Promise<void> {
    for (const key of await this.#keys({ room, id })) {
      const file = await this.#services.files!.references.find(room, key);
      if (file !== undefined) await this.#contents.recover(room, file);
    }
  }

  /** Users can refer to the file for `unusedFileMs`. The further interval lets such a write reach the log. */
  #isOver({ unusedMs = Infinity, modifiedMs }: StoredFile, use: LastUse): boolean {
    const { app, clock } = this.#services;
    const { unusedFileMs } = app.limits;
    if (use === 'now') return false;
    const sinceMs = Math.max(unusedMs, modifiedMs, use + sweepIntervalOf(unusedFileMs));
    return clock.wallTimeMs() >= sinceMs + unusedFileMs;
  }

  async #remove(file: StoredFile): Promise<void> {
    const { room, id } = file;
    const lastUse = async (): Promise<LastUse> => (await this.#lastUses({ room, ids: [id] }))[0]!;
    // The files in front of this one may have taken long.
    if (!this.#isOver(file, await lastUse())) return;
    const retirement = await this.#contents.retire(room, id);
    // This answer has each reference that was written while the file was still ready.
    const use = await lastUse().catch(async (error: unknown) => {
      await retirement.undo();
      throw error;
    });
    if (!this.#isOver(file, use)) {
      await retirement.undo();
      await this.#recover(file);
      return;
    }
    // The second step would delete the mark of an erasure that has come since the listing.
    if (await this.#contents.isGone(room, id)) return;
    // The next sweep also sees the write of one who has found the file ready a moment ago.
    if (!retirement.canWait) await retirement.finish();
  }
}

/** Each list has files of one room. */
async function* inRooms(all: AsyncIterable<StoredFile>): AsyncIterable<StoredFile[]> {
  const files: StoredFile[] = [];
  for await (const file of all) {
    if (files.length === FILES_PER_STEP || (files[0] ?? file).room !== file.room)
      yield files.splice(0);
    files.push(file);
  }
  if (files.length > 0) yield files;
}

async function keysOf({ logs, otherTopics }: Services, { room, id }: OneFile): Promise<string[]> {
  const keys = new Set<string>();
  for (const topic of await otherTopics.followAll()) {
    const { partition } = logs.of(topic, room);
    await partition.whenSynced(() =>
      partition.ask(({ files }) => files!.ofRoom(room, (_, { key }) => keys.add(key), id)),
    );
  }
  return [...keys];
}

/** It asks the topics of all versions of the app, and waits for stores that are being built. */
async function lastUses(
  { logs, otherTopics }: Services,
  { room, ids }: SomeFiles,
): Promise<LastUse[]> {
  const usedMs = ids.map(() => 0);
  for (const topic of await otherTopics.followAll()) {
    const { partition } = logs.of(topic, room);
    await partition.whenSynced(async () => {
      for (const [at, id] of ids.entries()) {
        const note = (ms: number): void => void (usedMs[at] = Math.max(usedMs[at]!, ms));
        if (usedMs[at] === Infinity || (await isReferenced(partition, room, id))) note(Infinity);
        else
          await partition.ask(({ files }) =>
            files!.ofRoom(room, (_, it) => note(it.releasedMs), id),
          );
      }
    });
  }
  return usedMs.map((ms) => (ms === Infinity ? 'now' : ms));
}
