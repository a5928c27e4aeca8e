/**
 * A sign-out deletes the kept writes and the cached files, which may be the only copies after a restore. This has them
 * checked first, and counts the rooms for which that has not worked.
 */
import type { ToFront } from '../link.ts';
import { countRooms } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Unsent } from '../unsent.ts';
import type { FrontContext } from './room.ts';
import { Waiting } from './waiting.ts';

type Status = Extract<ToFront, { type: 'status' }>;

/** A sign-out waits at most so long for the verification of the kept writes. */
const VERIFY_MS = 5_000;

export class SignOutCheck {
  readonly #front: FrontContext;
  readonly #waiting = new Waiting();
  /** Undefined until a session has told its status. */
  #told: Status | undefined;

  constructor(front: FrontContext) {
    this.#front = front;
  }

  /** To be called with each status of a session, and when the front's connection has changed without one. */
  hear(status = this.#told): void {
    this.#told = status;
    this.#waiting.check();
  }

  async count(): Promise<Unsent & { readonly unverified: number }> {
    const { mirror, publisher, status } = this.#front;
    // If the code for files starts later, the caller counts them.
    const files = this.#front.files.part;
    const lanes = await publisher.keptLanes();
    // A database can be restored while the connection lasts.
    const hasCalls = lanes.some((it) => it.hasCalls);
    const isUnheard = (lanes.length > 0 || !!mirror.unverified) && (await this.#verify(hasCalls));
    // The files take some seconds, in which the session may give up on a database, or lose its connection.
    const check = status().connection === 'online' ? this.#told?.check : undefined;
    const ofFiles = await files?.verify(isUnheard);
    const rooms = countRooms(await publisher.keptLanes());
    const atRisk = this.#told && (this.#told.roomsAtRisk ?? 0);
    const { pending, refused, unverified: stored = 0 } = await publisher.unsent();
    const unverified = Math.max(atRisk ?? stored, check ? (isUnheard ? rooms : check.due) : 0);
    // A room may be in doubt for its writes and for its files.
    const unchecked = Math.max(check?.skipped ?? rooms - unverified, ofFiles?.unchecked ?? 0);
    return {
      ...{ pending, refused, unverified: Math.max(unverified, ofFiles?.unverified ?? 0) },
      ...(unchecked > 0 && { unchecked }),
    };
  }

  /** Resolves with whether the page is online, but has had no answer on its connection since this call. */
  async #verify(hasCalls: boolean): Promise<boolean> {
    const { clock, mirror, wants, status, roundTrips } = this.#front;
    const timer = new Timer(clock);
    let failedBefore: number | undefined;
    let trip: 'due' | 'open' | 'answered' = 'due';
    const onEnd = (isAnswered: boolean): void => {
      trip = isAnswered ? 'answered' : 'due';
      if (isAnswered) this.#waiting.check();
    };
    timer.set(VERIFY_MS, () => this.#waiting.check());
    const ending = this.#waiting.until(() => {
      const { connection } = status();
      const { failedAttempts, check } = this.#told ?? {};
      const isOnline = connection === 'online';
      // The present attempt may hang, or a restored server may be back before the next one.
      // A new tab can ask for another only when it has heard from the session.
      if (!isOnline && failedBefore === undefined && failedAttempts !== undefined) {
        failedBefore = failedAttempts;
        wants.send({ type: 'resume' });
      }
      // A check lasts only as long as its connection.
      if (!isOnline) trip = 'due';
      else if (trip === 'due' && check) {
        // The answer to the round trip also shows that the session has taken this request.
        if (hasCalls) wants.send({ type: 'verify calls' });
        trip = 'open';
        roundTrips.begin(onEnd);
      }
      const isUnheard = trip === 'open';
      const asks = isOnline && (isUnheard || mirror.unverified);
      if (asks) wants.send({ type: 'verify', isForAll: true });
      const isRetrying =
        connection === 'offline' && failedBefore !== undefined && failedBefore === failedAttempts;
      // Another tab may be taking the lead.
      const waits = timer.isSet && (asks || isRetrying || connection === 'connecting');
      return waits ? undefined : isUnheard;
    });
    return ending.finally(() => timer.clear());
  }
}
