/** Assembles what a server needs for streams. */
import { problemOfRoom } from '../../records/keys.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import type { RoomBudgets } from '../log/budgets.ts';
import type { Services } from '../services.ts';
import { inTime } from '../waiting.ts';
import type { Refused } from '../log/writes/write.ts';
import { StreamError, type RoomStreams, type StreamVisit, type VisitOptions } from './api.ts';
import type { FollowedStream } from './followed-stream.ts';
import { FollowedStreams } from './followed-streams.ts';
import { Lifetimes } from './lifetimes.ts';
import type { VisitParts } from './parts.ts';
import { StreamReader } from './stream-reader.ts';
import { Visit, hasStreams } from './visit.ts';
import { sourcesOf } from './forks.ts';
import type { LocalVisits, forwardVisits } from './forwarded-visit.ts';

const START_WAIT_MS = 10_000;
const CLOSED: Refused = { errorName: 'NotAllowed', reason: 'the stream of this room is closed' };

const isClosed = ({ state: { note } }: FollowedStream): boolean =>
  note?.closedAt !== undefined || note?.isDeleted === true;

export class Streams implements RoomStreams {
  readonly #parts: VisitParts;
  readonly #started: Promise<void>;
  readonly #visit: (options: VisitOptions) => Promise<StreamVisit>;
  #state: 'starting' | 'running' | 'closed' = 'starting';

  constructor(
    services: Services,
    ready: Promise<void>,
    budgets: RoomBudgets = {},
    forward?: typeof forwardVisits,
  ) {
    const streams = new FollowedStreams(services);
    const lifetimes = new Lifetimes(services, streams);
    const reader = new StreamReader(services, budgets.chunkBytes);
    const sources = sourcesOf(streams, reader, lifetimes);
    this.#parts = { services, sources, streams, lifetimes, reader, visits: new Set(), readers: 0 };
    const local: LocalVisits = {
      start: (options) => new Visit(this.#parts, options).start(),
      isClosed: () => this.#state === 'closed',
    };
    this.#visit = forward?.(services, local) ?? local.start;
    const start = (): void => {
      if (this.#state === 'closed') return;
      this.#state = 'running';
      if (services.app.hasStreams) lifetimes.queues.start();
    };
    this.#started = ready.then(start, () => {});
  }

  get hasReaders(): boolean {
    return this.#parts.readers > 0;
  }

  async visit(options: VisitOptions): Promise<StreamVisit> {
    const problem = problemOfRoom(options.room);
    if (problem !== undefined) throw new StreamError('Invalid', problem);
    if (this.#state === 'starting')
      await inTime(this.#parts.services.clock, START_WAIT_MS, this.#started).catch(() => {});
    if (this.#state !== 'running')
      throw new StreamError('Unavailable', 'the server is starting or stopping');
    return this.#visit(options);
  }

  async nextSweepMs(): Promise<number | undefined> {
    await this.#started;
    return this.#parts.lifetimes.queues.nextSweepMs();
  }

  whyClosed(topic: string, room: string): Promise<Refused | undefined> | undefined {
    const { services, streams, lifetimes } = this.#parts;
    const { app } = services;
    if (!app.hasStreams || !hasStreams(services, topic) || !app.rulesOf(room)?.streams)
      return undefined;
    return streams.use(topic, room, async (stream) => {
      // No append proves a refusal right.
      if (isClosed(stream)) await stream.partition.sync();
      await lifetimes.expire(stream);
      return isClosed(stream) ? CLOSED : undefined;
    });
  }

  recheck(selection: RecheckOptions): void {
    for (const visit of this.#parts.visits) visit.recheck(selection);
  }

  /** The server has missed records, or has seen some that the log does not have any more. */
  forget(): void {
    this.#parts.streams.forget();
  }

  close(): void {
    this.#state = 'closed';
    this.#parts.lifetimes.queues.close();
    for (const visit of this.#parts.visits) visit.end();
    this.forget();
  }
}
