/**
 * Tests how a broker's storage in the browser interprets errors from file operations: it must recognise when a file has
 * been deleted or is locked. The tests use fake file handles that throw the same errors as WebKit and Chromium.
 */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { volumeError } from './errors.ts';
import { explainedHandle } from './explained-handle.ts';
import type { Directory, FileHandle, SyncHandle } from './handles.ts';
import { openHandle } from './open-handle.ts';
import { StorageCheck, type Loss } from './storage-check.ts';

const invalidState = (message: string): DOMException =>
  new DOMException(message, 'InvalidStateError');

/** A file in WebKit. All its errors have the same name. */
class WebKitHandle implements SyncHandle {
  isClosed = false;
  isBroken = false;

  read(): number {
    return this.#use(0);
  }
  write(bytes: Uint8Array): number {
    return this.#use(bytes.length);
  }
  truncate(): void {
    this.#use(0);
  }
  flush(): void {
    this.#use(0);
  }
  getSize(): number {
    if (this.isClosed) throw invalidState('AccessHandle is closed');
    return 0;
  }
  close(): void {
    this.isClosed = true;
  }

  #use(result: number): number {
    if (this.isClosed) throw invalidState('AccessHandle is closed');
    if (this.isBroken) throw invalidState('Failed to write to file');
    return result;
  }
}

/** A folder whose files are opened by `open`. */
const folderWith = (open: () => Promise<SyncHandle>): Directory =>
  ({
    getFileHandle: async () => ({ createSyncAccessHandle: open }) as unknown as FileHandle,
  }) as unknown as Directory;

const kindOf = (work: () => unknown): string => {
  try {
    work();
    return 'done';
  } catch (error) {
    return volumeError(error, 'test').kind;
  }
};

describe('the errors of WebKit', () => {
  it('a failed write or flush does not mean that the storage was cleared', () => {
    const file = new WebKitHandle();
    const handle = explainedHandle(file);
    file.isBroken = true;
    const bytes = new Uint8Array(1);
    expect(kindOf(() => handle.write(bytes, { at: 0 }))).toBe('failed');
    expect(kindOf(() => handle.read(bytes, { at: 0 }))).toBe('failed');
    expect(kindOf(() => handle.truncate(0))).toBe('failed');
    expect(kindOf(() => handle.flush())).toBe('failed');
    file.close();
    expect(kindOf(() => handle.flush())).toBe('closed');
    expect(kindOf(() => handle.getSize())).toBe('closed');
  });

  it('a locked file is opened when the other worker has closed it', async () => {
    let attempts = 0;
    const folder = folderWith(async () => {
      if (++attempts < 3) throw invalidState('The object is in an invalid state.');
      return new WebKitHandle();
    });
    expect((await openHandle(folder, 'file', true)).getSize()).toBe(0);
  });

  it('a file that stays locked is reported as locked', async () => {
    const folder = folderWith(() =>
      Promise.reject(invalidState('The object is in an invalid state.')),
    );
    const error = await openHandle(folder, 'file', true, { attemptsMax: 2 }).catch((it) => it);
    expect(volumeError(error, 'open').kind).toBe('locked');
  });
});

describe('the check of the storage', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Returns what the check reports when the lookup of the file has these results, one after the other. */
  async function lossAfter(
    lookups: readonly (string | undefined)[],
    handle = new WebKitHandle(),
  ): Promise<{ loss: Loss | undefined; count: number }> {
    let count = 0;
    let loss: Loss | undefined;
    const directory = {
      async getFileHandle() {
        const name = lookups[count++];
        if (name !== undefined) throw new DOMException('no', name);
      },
    } as unknown as Directory;
    const check = new StorageCheck({
      directory,
      file: { name: 'file', handle: explainedHandle(handle) },
      onLost: (it) => (loss = it),
    });
    await vi.advanceTimersByTimeAsync(lookups.length * 1_000);
    check.stop();
    return { loss, count };
  }

  it('reports that the storage was cleared only if the file is gone', async () => {
    const errors = ['UnknownError', 'InvalidStateError', 'AbortError', undefined];
    expect(await lossAfter(errors)).toEqual({ loss: undefined, count: 4 });
    expect(await lossAfter(['UnknownError', 'NotFoundError', undefined])).toEqual({
      loss: 'cleared',
      count: 2,
    });
  });

  it('reports that the browser has closed the file', async () => {
    const handle = new WebKitHandle();
    handle.close();
    expect((await lossAfter([undefined], handle)).loss).toBe('closedByBrowser');
  });
});
