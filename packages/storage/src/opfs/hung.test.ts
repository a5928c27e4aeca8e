/**
 * Tests that a new worker can take over a broker's files while the old worker hangs. The files are in the browser's
 * origin private file system (OPFS). When the old worker resumes, its writes must fail. Only Chromium supports such a
 * takeover.
 */
import { expect, it } from 'vitest';
import { server } from 'vitest/browser';
import type { HungTask, HungReport } from './hung.worker.ts';
import { newFolderName } from './testing.ts';

/** Long enough for the other worker to take the volume over, also on a busy machine. */
const HANG_MS = 10_000;
/** Returns the first records. A record is one byte. */
const first = (count: number): number[] => Array.from({ length: count }, (_, n) => n & 0xff);

class Writer {
  readonly worker = new Worker(new URL('./hung.worker.ts', import.meta.url), { type: 'module' });
  readonly durable: number[] = [];
  found: readonly number[] | undefined;
  failed: string | undefined;

  constructor(task: HungTask) {
    this.worker.addEventListener('message', ({ data }: MessageEvent<HungReport>) => {
      if ('durable' in data) this.durable.push(data.durable);
      else if ('found' in data) this.found = data.found;
      else this.failed = data.failed;
    });
    this.worker.postMessage(task);
  }
}

const isChromium = server.browser === 'chromium';

if (isChromium)
  it('an OPFS volume can be taken from a worker that hangs, whose writes are rejected when it continues', async () => {
    const name = newFolderName();
    const hanging = new Writer({ name, takeOver: false });
    await expect.poll(() => hanging.durable.length).toBeGreaterThan(20);
    hanging.worker.postMessage({ hangForMs: HANG_MS });
    let before: number;
    do {
      before = hanging.durable.length;
      await new Promise((resolve) => setTimeout(resolve, 100));
    } while (hanging.durable.length > before);

    const successor = new Writer({ name, takeOver: true });
    await expect.poll(() => successor.durable.length).toBeGreaterThan(20);
    expect(successor.found!.slice(0, before)).toEqual(first(before));

    await expect.poll(() => hanging.failed).toBe('closed');
    expect(hanging.durable.length).toBe(before);
    // The next owner finds all records.
    successor.worker.terminate();
    hanging.worker.terminate();
    const next = new Writer({ name, takeOver: false });
    await expect.poll(() => next.found).toBeDefined();
    const durable = successor.durable.at(-1)! + 1;
    expect(next.found!.slice(0, durable)).toEqual(first(durable));
    next.worker.terminate();
  });

if (!isChromium)
  it('an OPFS volume cannot be taken from a worker that hangs', async () => {
    const name = newFolderName();
    const hanging = new Writer({ name, takeOver: false });
    await expect.poll(() => hanging.durable.length).toBeGreaterThan(0);
    hanging.worker.postMessage({ hangForMs: HANG_MS });
    const successor = new Writer({ name, takeOver: true });
    await expect.poll(() => successor.failed).toBe('locked');
    hanging.worker.terminate();
    successor.worker.terminate();
  });
