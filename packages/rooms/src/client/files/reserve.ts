/**
 * Keeps files from taking the last space of a browser's quota. A file is uploaded only after its write, and a session cannot
 * open an outbox on a full device. Browsers do not tell how much is free, so this writes values that only take space:
 *
 * - The *probe* is deleted at once. It shows that there is space for writes.
 * - The *ballast* stays, until a page finds the device full when it opens.
 */
import type { FilesContext } from './context.ts';
import { RESERVE } from './format.ts';

const PROBE_BYTES = 2 * 2 ** 20;
const BALLAST_BYTES = 2 ** 20;
/** Small files share a probe. */
const UNPROBED_BYTES_MAX = PROBE_BYTES / 4;
/** About what a file's entry and its write take. */
const OVERHEAD_BYTES = 4096;
/** Browsers compress values in pieces of this size, so they do not notice that it repeats. */
const NOISE_BYTES = 2 ** 16;

export class Reserve {
  readonly #context: FilesContext;
  #unprobedBytes = Infinity;

  constructor(context: FilesContext) {
    this.#context = context;
  }

  /** Call it when the blocks of a file are stored. It rejects like a full storage if they have left too little. */
  async check(fileBytes: number): Promise<void> {
    const { storage } = this.#context;
    this.#unprobedBytes += fileBytes + OVERHEAD_BYTES;
    if (this.#unprobedBytes <= UNPROBED_BYTES_MAX) return;
    await storage.transact('relaxed', async (transaction) => {
      const hasBallast = await transaction.get(RESERVE, 'has ballast');
      transaction.put(RESERVE, 'probe', this.#noise(PROBE_BYTES));
      if (hasBallast) return;
      transaction.put(RESERVE, 'ballast', this.#noise(BALLAST_BYTES));
      transaction.put(RESERVE, 'has ballast', true);
    });
    await storage.transact('relaxed', async (it) => it.delete(RESERVE, 'probe'));
    this.#unprobedBytes = 0;
  }

  #noise(length: number): Uint8Array {
    const piece = this.#context.random.bytes(NOISE_BYTES);
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; at += NOISE_BYTES) bytes.set(piece, at);
    return bytes;
  }
}
