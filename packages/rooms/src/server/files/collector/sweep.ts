/** Goes through all stored files once. It marks those to which nothing refers, and removes those whose time is over. */
import { isReferenced } from '../../log/file-records.ts';
import { atRoom, type Call } from '../../peers/calls/api.ts';
import type { Services } from '../../services.ts';
import type { FileContents, StoredFile } from '../api.ts';

const FILES_PER_STEP = 200;
const SWEEPS_PER_WAIT = 8;
const INTERVAL_MS_MIN = 1000;
const INTERVAL_MS_MAX = 86_400_000;

export const sweepIntervalOf = (unusedFileMs: number): number =>
  Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, Math.ceil(unusedFileMs / SWEEPS_PER_WAIT)));

interface SomeFiles {
  readonly room: string;
  readonly ids: readonly string[];
}

/** When a record has last referred to a file. It is 0 if no store remembers one. */
type LastUse = number | 'now';

export class Sweeper {
  readonly #services: Services;
  readonly #contents: FileContents;
  readonly #lastUses: Call<SomeFiles, LastUse[]>;

  constructor(services: Services, contents: FileContents) {
    this.#services = services;
    this.#contents = contents;
    this.#lastUses = atRoom(services, 'uses of files', (it) => lastUses(services, it));
  }

  /** A room that fails does not hold up the others. The sweep then rejects at its end. */
  async sweep(): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    for await (const files of inRooms(this.#contents.list())) {
      if (this.#services.logs.state.partition.changes.isClosed) return;
      await this.#judge(files).catch((error: unknown) => (failure ??= { error }));
    }
    if (failure !== undefined) throw failure.error;
  }

  async #judge(files: readonly StoredFile[]): Promise<void> {
    const contents = this.#contents;
    const { room } = files[0]!;
    const uses = await this.#lastUses({ room, ids: files.map(({ id }) => id) });
    for (const [at, file] of files.entries()) {
      const isUnused = uses[at] !== 'now';
      const isMarked = file.unusedMs !== undefined;
      if (file.hasRemains) await contents.erase(room, file.id);
      const isOver = this.#isOver(file, uses[at]!);
      if (file.isRetired && !isOver) await contents.reinstate(room, file.id);
      if (isUnused !== isMarked) {
        const sinceMs = isUnused ? this.#services.clock.wallTimeMs() : undefined;
        await contents.markUnused(room, file.id, sinceMs);
      } else if (isOver) await this.#remove(file);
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
    if (!this.#isOver(file, use)) await retirement.undo();
    // The next sweep also sees the write of one who has found the file ready a moment ago.
    else if (!retirement.canWait) await retirement.finish();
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
