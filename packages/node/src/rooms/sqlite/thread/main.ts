/** The writing thread. `npm run generate` bundles it into source.generated.ts, so that a bundled server has it, too. */
import { createRequire } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore } from '@odradek/rooms/store';
import { openerOf, type Row } from '../connection.ts';
import { buffersOf, createJobs, type Job } from './jobs.ts';

export interface Reply {
  readonly row?: Row | undefined;
  readonly failure?: string;
  readonly isDamage?: boolean;
}

const library = createRequire(process.execPath)(workerData);
const doJob = createJobs(
  workerData === 'node:sqlite'
    ? openerOf(library.DatabaseSync, 'arguments')
    : openerOf(library, 'array'),
);

function replyTo(id: number, job: Job): Reply {
  try {
    return { row: doJob(id, job) };
  } catch (error) {
    return { failure: messageOf(error), isDamage: error instanceof DamagedStore };
  } finally {
    for (const buffer of buffersOf(job)) free(buffer);
  }
}

/**
 * This thread makes few objects, so its garbage collector would let many megabytes of buffers gather, and the allocator keeps
 * such memory for good. A runtime without `transfer` leaves them to the collector.
 */
function free(buffer: ArrayBuffer & { transfer?: (length: number) => unknown }): void {
  buffer.transfer?.(0);
}

// oxlint-disable unicorn/require-post-message-target-origin -- the port of a thread has no origin
parentPort!.on('message', ([id, job]: [number, Job]) => parentPort!.postMessage(replyTo(id, job)));
parentPort!.postMessage({});
