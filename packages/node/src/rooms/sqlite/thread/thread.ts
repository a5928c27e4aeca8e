/** Sends jobs to a thread that writes to SQLite, so that a commit holds up nothing else. The first job starts it. */
import { Worker } from 'node:worker_threads';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore } from '@odradek/rooms/store';
import type { Row } from '../connection.ts';
import type { Driver } from '../driver.ts';
import { buffersOf, createJobs, type Job } from './jobs.ts';
import type { Reply } from './main.ts';
import { THREAD_SOURCE } from './source.generated.ts';

/** A connection in the thread. End it with the job `close`. */
export type Writer = (job: Job) => Promise<Row | undefined>;

type Send = (id: number, job: Job) => Promise<Row | undefined>;

export class WritingThread {
  readonly #driver: Driver;
  #started: Promise<Send> | undefined;
  #lastId = 0;

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  async connect(path: string): Promise<Writer> {
    const send = await (this.#started ??= this.#start());
    const id = ++this.#lastId;
    await send(id, { type: 'open', path });
    return (job) => send(id, job);
  }

  async #start(): Promise<Send> {
    const { open, library } = this.#driver;
    try {
      if (library === undefined) throw new Error('libsql is part of a bundle');
      return await startWorker(library, () => (this.#started = undefined));
    } catch (error) {
      process.emitWarning(
        `odradek: SQLite has no thread of its own, so a commit pauses the process: ${messageOf(error)}`,
      );
      const doJob = createJobs(open);
      return async (id, job) => doJob(id, job);
    }
  }
}

/** The thread keeps the process alive only while it has a job. */
async function startWorker(library: string, onEnd: () => void): Promise<Send> {
  const worker = new Worker(THREAD_SOURCE, {
    eval: true,
    workerData: library,
    // The process's flags and preloaded modules are not for this thread.
    execArgv: [],
    env: {},
    resourceLimits: { maxYoungGenerationSizeMb: 3 },
  });
  const waiting: ((reply: Reply) => void)[] = [];
  let ending: Reply | undefined;
  const nextReply = async (): Promise<Row | undefined> => {
    worker.ref();
    const { row, failure, isDamage } =
      ending ?? (await new Promise<Reply>((it) => waiting.push(it)));
    if (failure === undefined) return row;
    throw isDamage ? new DamagedStore(failure) : new Error(failure);
  };
  const end = (reason: unknown): void => {
    ending ??= { failure: `the thread that writes to SQLite has ended: ${messageOf(reason)}` };
    for (const settle of waiting.splice(0)) settle(ending);
  };
  worker.on('message', (reply: Reply) => {
    waiting.shift()?.(reply);
    if (waiting.length === 0) worker.unref();
  });
  worker.on('error', end).on('exit', end);
  await nextReply();
  worker.on('exit', onEnd);
  return async (id, job) => {
    worker.postMessage([id, job], buffersOf(job));
    return nextReply();
  };
}
