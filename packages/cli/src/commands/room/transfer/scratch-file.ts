import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '@odradek/ports/errors';

/** A temporary file without a name, so not even a killed process leaves users' data behind. */
export class ScratchFile {
  readonly #descriptor: number;

  constructor() {
    const path = join(tmpdir(), `odradek-${randomUUID()}`);
    this.#descriptor = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
  }

  /** What has not been written is zeros. */
  read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    let at = 0;
    for (let count = -1; count !== 0 && at < length; at += count)
      count = readSync(this.#descriptor, bytes, at, length - at, position + at);
    return bytes.fill(0, at);
  }

  write(position: number, bytes: Uint8Array): void {
    try {
      for (let at = 0; at < bytes.length;)
        at += writeSync(this.#descriptor, bytes, at, bytes.length - at, position + at);
    } catch (cause) {
      throw new Error(`the import needs space in ${tmpdir()} (TMPDIR): ${messageOf(cause)}`, {
        cause,
      });
    }
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
