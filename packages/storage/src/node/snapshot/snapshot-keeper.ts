/**
 * The owner's side of a snapshot of its folder (names.ts).
 *
 * The owner links and measures all files within one turn of the event loop. So it starts no write meanwhile, and none
 * of the writes in progress depends on another. The snapshot is therefore what a kill of the process could have left,
 * and every user of a volume recovers from that.
 *
 * Afterwards, appends go behind the measured size, and `replace` and `remove` leave the linked file alone. Only a
 * truncation changes linked bytes. So the link is replaced by a copy before its file is truncated.
 */
import { constants, linkSync, mkdirSync, statSync } from 'node:fs';
import { copyFile, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '@odradek/ports/errors';
import { FOLDER_MODE } from '../create-folder.ts';
import { isErrorOf } from '../io.ts';
import { FILE_MODE } from '../small-files.ts';
import { ANSWER, REQUEST, REQUEST_SILENT_SECONDS_MAX, isToken, snapshotFolder } from './names.ts';
import type { Answer, SnapshotFile } from './names.ts';
import { fileNamesIn } from './walk.ts';

type Done = (error: Error | null) => void;
export type Truncate = (done: Done) => void;

interface Snapshot {
  readonly token: string;
  readonly folder: string;
  /** The paths of the links whose files have not been truncated, by file name. */
  readonly links: Map<string, string>;
  touchedMs: number;
  silentSeconds: number;
}

export class SnapshotKeeper {
  /** Calls `take` while the files have the bytes of all successful appends. A snapshot has no journal. */
  whileComplete = (take: () => Promise<Answer>): Promise<Answer> => take();
  readonly #location: string;
  readonly #lockFile: string;
  readonly #warning: string | undefined;
  #snapshot: Snapshot | undefined;
  #looking: Promise<void> | undefined;
  #truncations = 0;
  /** Set while a snapshot waits for the truncations in progress. New ones wait for the snapshot. */
  #gate: { readonly waiting: (() => void)[]; readonly open: () => void } | undefined;
  #isClosed = false;

  constructor(location: string, lockFile: string, warning: string | undefined) {
    this.#location = location;
    this.#lockFile = lockFile;
    this.#warning = warning;
  }

  /** Call this each second. If an answer cannot be written, the reader reports that none came. */
  async look(): Promise<void> {
    if (this.#isClosed) return;
    await (this.#looking ??= this.#look()
      .catch(() => {})
      .finally(() => (this.#looking = undefined)));
  }

  truncating(name: string, truncate: Truncate, done: Done): void {
    if (this.#gate !== undefined)
      return void this.#gate.waiting.push(() => this.truncating(name, truncate, done));
    this.#truncations += 1;
    const finish: Done = (error) => {
      if (--this.#truncations === 0) this.#gate?.open();
      done(error);
    };
    const links = this.#snapshot?.links;
    const link = links?.get(name);
    if (link === undefined) return truncate(finish);
    detach(link, join(this.#location, name)).then(() => {
      links!.delete(name);
      truncate(finish);
    }, finish);
  }

  /** Nothing is truncated any more, so a reader can finish. The next owner removes what is left. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#looking;
  }

  async #look(): Promise<void> {
    const path = join(this.#location, REQUEST);
    const touchedMs = (await stat(path).catch(undefinedIfMissing))?.mtimeMs;
    if (touchedMs === undefined) return this.#release();
    const token = await readFile(path, 'latin1');
    const snapshot = this.#snapshot;
    if (snapshot?.token !== token) {
      await this.#release();
      if (isToken(token)) await this.#answer(token, touchedMs);
      return;
    }
    snapshot.silentSeconds = touchedMs === snapshot.touchedMs ? snapshot.silentSeconds + 1 : 0;
    snapshot.touchedMs = touchedMs;
    if (snapshot.silentSeconds <= REQUEST_SILENT_SECONDS_MAX) return;
    await rm(path, { force: true });
    await this.#release();
  }

  async #answer(token: string, touchedMs: number): Promise<void> {
    const folder = join(this.#location, snapshotFolder(token));
    const snapshot: Snapshot = { token, folder, links: new Map(), touchedMs, silentSeconds: 0 };
    const answer = await this.whileComplete(() => this.#takeBetweenTruncations(snapshot)).catch(
      (error: unknown): Answer => ({ error: messageOf(error) }),
    );
    const draft = join(folder, `${ANSWER}.draft`);
    await writeFile(draft, JSON.stringify(answer), { mode: FILE_MODE });
    await rename(draft, join(folder, ANSWER));
  }

  async #takeBetweenTruncations(snapshot: Snapshot): Promise<Answer> {
    const waiting: (() => void)[] = [];
    if (this.#truncations > 0) await new Promise<void>((open) => (this.#gate = { waiting, open }));
    try {
      this.#snapshot = snapshot;
      return this.#take(snapshot);
    } finally {
      this.#gate = undefined;
      for (const truncate of waiting) truncate();
    }
  }

  #take({ folder, links }: Snapshot): Answer {
    const startMs = performance.now();
    const files: SnapshotFile[] = [];
    mkdirSync(folder, FOLDER_MODE);
    for (const name of fileNamesIn(this.#location, this.#lockFile)) {
      const link = join(folder, String(files.length));
      const path = join(this.#location, name);
      try {
        linkSync(path, link);
      } catch (error) {
        if (!isErrorOf(error, 'ENOENT')) throw error;
        // A removal or a replacement was in progress. After a replacement, the name has a new file.
        if (statSync(path, { throwIfNoEntry: false }) === undefined) continue;
        linkSync(path, link);
      }
      links.set(name, link);
      files.push({ name, sizeBytes: statSync(link).size });
    }
    return { files, pausedMs: performance.now() - startMs, warning: this.#warning };
  }

  /** The links are removed first: a reader that was only suspended must not find them changed. */
  async #release(): Promise<void> {
    if (this.#snapshot === undefined) return;
    await rm(this.#snapshot.folder, { recursive: true, force: true, maxRetries: 3 });
    this.#snapshot = undefined;
  }
}

/** Removes what an earlier owner has left. A reader that still works then fails. */
export async function removeSnapshots(location: string, names: readonly string[]): Promise<void> {
  for (const name of names)
    await rm(join(location, name), { recursive: true, force: true, maxRetries: 3 });
}

/** Replaces the link by a copy. If that fails, the link is removed: the reader fails, and the owner goes on. */
async function detach(link: string, path: string): Promise<void> {
  const draft = `${link}.draft`;
  try {
    const [linked, current] = await Promise.all(
      [link, path].map((it) => stat(it, { bigint: true })),
    );
    if (linked!.ino !== current!.ino) return;
    await copyFile(link, draft, constants.COPYFILE_FICLONE);
    await rename(draft, link);
  } catch {
    await rm(link, { force: true });
    await rm(draft, { force: true });
  }
}

function undefinedIfMissing(error: unknown): undefined {
  if (isErrorOf(error, 'ENOENT')) return undefined;
  throw error;
}
