/**
 * Lets several readers use stdin in turn. For example, one reads the password from the first line, and the next reads
 * the records to produce.
 */
export class SharedInput implements AsyncIterable<Uint8Array> {
  readonly #open: () => AsyncIterator<Uint8Array>;
  #source: AsyncIterator<Uint8Array> | undefined;
  #rest: Uint8Array | undefined;

  constructor(open: () => AsyncIterator<Uint8Array>) {
    this.#open = open;
  }

  /** `return` closes stdin, so a reader must not call it if another reader follows. */
  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    const source = (this.#source ??= this.#open());
    return {
      next: () => {
        const value = this.#rest;
        this.#rest = undefined;
        return value === undefined ? source.next() : Promise.resolve({ value, done: false });
      },
      return: async () => {
        await source.return?.();
        return { value: undefined, done: true };
      },
    };
  }

  /** Gives bytes back that the last reader did not need. */
  unread(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#rest = bytes;
  }
}
