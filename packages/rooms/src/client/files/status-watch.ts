/** Asks the server about all files that a tab waits for, with one request at a time. */
import type { AbortSignalLike } from '@odradek/ports';
import { STATUS_FILES_MAX, STATUS_WAIT_MS_MAX } from '../../files/protocol.ts';
import type { StatusReply, StatusRequest } from '../../files/protocol.ts';
import type { FilesContext } from './context.ts';
import { HttpFailure, throwIfAborted } from './failures.ts';
import type { RoomFile } from './format.ts';
import { Job, pause } from './job.ts';
import { isOfOtherApp, refuseEarlierFiles } from './takeover.ts';

export type Answer = StatusReply['files'][number];

export interface Question {
  readonly file: RoomFile;
  readonly wantsTicket?: boolean;
  /** The longest time between two requests, while the file is pending, lost or unknown. */
  readonly intervalMsMax: number;
  /** Gets the first answer after `ask`, and each later one that has another status. */
  onAnswer(answer: Answer): void;
  onProblem?(error: unknown): void;
}

interface Asked {
  readonly question: Question;
  readonly sinceMs: number;
  status?: Answer['status'];
}

const INTERVAL_MS_MIN = 500;
/** Each file in a request counts towards the user's rate of requests, which queries need too. */
const MS_PER_FILE = 10;
/** Drafts that have waited for long keep no request open. */
const LONG_POLL_INTERVAL_MS_MAX = 30_000;
/** The interval is this part of the time that the file has been waited for. */
const INTERVAL_SHARE = 0.25;

type AskedFile = StatusRequest['files'][number] & Pick<RoomFile, 'path'>;

/** Takes any number of files. The answers are in their order. A file of another app is not named, and stays as it is. */
export async function askStatus(
  context: FilesContext,
  files: readonly AskedFile[],
  signal: AbortSignalLike,
  waitMs?: number,
): Promise<Answer[]> {
  await refuseEarlierFiles(context);
  await context.borrowed.decideAll();
  throwIfAborted(signal);
  const own = files.filter(({ path }) => !isOfOtherApp(context.catalog.get(path)));
  const answers = await askServer(context, own, signal, waitMs);
  const byFile = new Map(own.map((file, at) => [file, answers[at]!]));
  return files.map((file) => byFile.get(file) ?? { status: 'pending' });
}

async function askServer(
  { server, user, clock, tags }: FilesContext,
  files: StatusRequest['files'],
  signal: AbortSignalLike,
  waitMs?: number,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (let start = 0; start < files.length; start += STATUS_FILES_MAX) {
    if (start > 0) await pause(clock, STATUS_FILES_MAX * MS_PER_FILE, signal);
    const batch = files
      .slice(start, start + STATUS_FILES_MAX)
      .map(({ room, key, status, wantsTicket }) => ({ room, key, status, wantsTicket }));
    const reply = await server.status({ files: batch, waitMs }, signal);
    throwIfAborted(signal);
    if (reply.files?.length !== batch.length) throw new Error('the answer is not of a room server');
    if (reply.user !== user()) throw new HttpFailure(401, 'another user is signed in');
    tags.subscribe(reply.rooms);
    answers.push(...reply.files);
  }
  return answers;
}

export class StatusWatch {
  readonly #context: FilesContext;
  readonly #job: Job;
  readonly #asked = new Map<Question, Asked>();
  /** That of the request which the server may hold back. */
  #longPoll: AbortSignalLike | undefined;
  /** When all open questions were last asked. */
  #roundAtMs = 0;

  constructor(context: FilesContext) {
    this.#context = context;
    this.#job = new Job(context, {
      step: (signal) => this.#step(signal),
      onFailure: (error, failures) => {
        for (const { question } of this.#open()) question.onProblem?.(error);
        context.onFailure(error, failures);
      },
    });
  }

  get size(): number {
    return this.#asked.size;
  }

  connectionChanged(): void {
    this.#job.setRunning(this.#context.isOnline());
    this.askAgain(() => true);
  }

  /** An answer that is already on its way does not count. */
  ask(question: Question): void {
    this.#asked.set(question, { question, sinceMs: this.#context.clock.monotonicMs() });
    this.#interrupt();
  }

  askAgain(matches: (file: RoomFile, status: Answer['status'] | undefined) => boolean): void {
    for (const { question, status } of this.#asked.values())
      if (matches(question.file, status)) this.ask(question);
  }

  forget(question: Question): void {
    if (this.#asked.delete(question) && this.#open().length === 0) this.#interrupt();
  }

  #interrupt(): void {
    if (this.#longPoll?.aborted === false) this.#job.setRunning(true);
    else this.#job.wake();
  }

  #open(): Asked[] {
    return [...this.#asked.values()].filter(
      ({ status }) => status !== 'ready' && status !== 'gone',
    );
  }

  async #step(signal: AbortSignalLike): Promise<number | void> {
    const { clock } = this.#context;
    const open = this.#open();
    if (open.length === 0) return undefined;
    const unanswered = open.filter(({ status }) => status === undefined);
    const leftMs = (): number => this.#roundAtMs + this.#intervalMs() - clock.monotonicMs();
    // A new question is asked at once, and does not bring the others forward.
    const due = leftMs() > 0 ? unanswered : open;
    if (due === open) this.#roundAtMs = clock.monotonicMs();
    // All tabs share six connections to a host, so only one of them keeps a request open.
    const mayWait =
      this.#context.isLeading() &&
      unanswered.length === 0 &&
      open.length <= STATUS_FILES_MAX &&
      this.#intervalMs() <= LONG_POLL_INTERVAL_MS_MAX;
    const answers = await this.#request(due, mayWait, signal);
    for (const [at, asked] of due.entries()) {
      const answer = answers[at]!;
      if (this.#asked.get(asked.question) !== asked || asked.status === answer.status) continue;
      asked.status = answer.status;
      asked.question.onAnswer(answer);
    }
    return leftMs();
  }

  async #request(due: Asked[], mayWait: boolean, signal: AbortSignalLike): Promise<Answer[]> {
    const files = due.map(({ question: { file, wantsTicket }, status }) => ({
      ...file,
      status,
      wantsTicket,
    }));
    if (!mayWait) return askStatus(this.#context, files, signal);
    this.#longPoll = signal;
    try {
      return await askStatus(this.#context, files, signal, STATUS_WAIT_MS_MAX);
    } finally {
      if (this.#longPoll === signal) this.#longPoll = undefined;
    }
  }

  /** Infinity if nothing is waited for. */
  #intervalMs(): number {
    let shortestMs = Infinity;
    for (const { sinceMs, question } of this.#open())
      shortestMs = Math.min(
        shortestMs,
        question.intervalMsMax,
        (this.#roundAtMs - sinceMs) * INTERVAL_SHARE,
      );
    return Math.max(INTERVAL_MS_MIN, this.#open().length * MS_PER_FILE, shortestMs);
  }
}
