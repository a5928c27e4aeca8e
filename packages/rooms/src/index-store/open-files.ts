/** Keeps the most recently used files open, and never more than a limit. */
import type { AppendFile, Volume } from '@odradek/ports';

interface OpenFile {
  readonly file: Promise<AppendFile>;
  users: number;
}

export class OpenFiles {
  readonly #volume: Volume;
  readonly #countMax: number;
  /** The least recently used first. */
  readonly #open = new Map<string, OpenFile>();
  readonly #closing = new Map<string, Promise<void>>();
  readonly #waiting: (() => void)[] = [];

  constructor(volume: Volume, countMax: number) {
    this.#volume = volume;
    this.#countMax = countMax;
  }

  /** `work` must not use another file, or all could wait for each other. */
  async use<T>(name: string, work: (file: AppendFile) => Promise<T>): Promise<T> {
    let open = this.#open.get(name);
    for (; open === undefined; open = this.#open.get(name)) {
      if (this.#closing.has(name)) await this.#closing.get(name);
      else if (this.#open.size + this.#closing.size >= this.#countMax) await this.#makeRoom();
      else this.#open.set(name, { file: this.#volume.open(name), users: 0 });
    }
    this.#open.delete(name);
    this.#open.set(name, open);
    open.users++;
    try {
      const file = await open.file.catch((error: unknown) => {
        if (this.#open.get(name) === open) this.#open.delete(name);
        throw error;
      });
      return await work(file);
    } finally {
      open.users--;
      this.#wake();
    }
  }

  /** Waits for those who use the file. */
  async close(name: string): Promise<void> {
    while ((this.#open.get(name)?.users ?? 0) > 0) await this.#change();
    const open = this.#open.get(name);
    if (open !== undefined) {
      this.#open.delete(name);
      // What counts was synced before, so a failure to close loses nothing.
      const closed = open.file.then((file) => file.close()).catch(() => {});
      this.#closing.set(
        name,
        closed.then(() => {
          this.#closing.delete(name);
          this.#wake();
        }),
      );
    }
    await this.#closing.get(name);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#open.keys(), ...this.#closing.keys()].map((n) => this.close(n)));
  }

  #makeRoom(): Promise<void> {
    for (const [name, { users }] of this.#open) if (users === 0) return this.close(name);
    return this.#change();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
