import type { Follow } from './early-requests.ts';
import type { Interest } from './part.ts';
import { Part, failureOf, recordsOf } from './part.ts';
import type { Answer, OpenRequest } from './server-link.ts';

const MINUTE_MS = 60_000;
/** A stored position can have any time, and a server accepts no number that is much larger. */
const AWAY_MINUTES_MAX = 1e9;

/** Passes one `follow` on to a front's loop. The front knows the position, and asks again after an interruption. */
export class Feed extends Part<'feed'> {
  #interest!: Interest<'feed'>;
  #request: OpenRequest | undefined;
  #releaseWrites: (() => void) | undefined;

  wanted(interest: Interest<'feed'>): void {
    this.#interest = interest;
    const { digests } = interest.want;
    if (digests && this.#request)
      return this.context.server.send({ type: 'digests', id: this.#request.id, digests });
    if (interest.want.holdsWrites) this.#releaseWrites ??= this.context.sender.hold(this.room.name);
    this.restart();
  }

  override nextFollow(): Follow {
    const { room, topic, after, last, differs, views, completeAtMs } = this.#interest.want;
    const awayMs = after && completeAtMs !== undefined ? this.#msSince(completeAtMs) : undefined;
    return { type: 'follow', room, topic, after, last, changes: false, differs, views, awayMs };
  }

  restart(): void {
    const { denial, isOpen } = this.room;
    if (denial !== undefined) {
      this.close();
      this.#interest.tell({ type: 'failed', failure: denial });
    } else if (this.#request !== undefined) this.#interrupt();
    else if (isOpen)
      this.#request = this.context.server.request(this.nextFollow(), (answer, body) =>
        this.#receive(answer, body),
      );
  }

  close(): void {
    this.retry.clear();
    this.#request?.cancel();
    this.#letWritesGo();
  }

  /** In whole minutes, so that a request equals the guess that was sent with the `hello`. */
  #msSince(timeMs: number): number {
    const minutes = Math.ceil((this.context.clock.wallTimeMs() - timeMs) / MINUTE_MS);
    return Math.min(Math.max(1, minutes), AWAY_MINUTES_MAX) * MINUTE_MS;
  }

  get #hasRows(): boolean {
    return this.context.server.welcome!.rows.includes(this.#interest.want.topic.split('?')[0]!);
  }

  #receive(answer: Answer, body: Uint8Array): void {
    const interest = this.#interest;
    if (answer.type === 'records') {
      const { writer } = this.context.outbox;
      const records = recordsOf(answer, body);
      const { pastUpTo } = answer;
      const { boundMs } = this.context.server;
      interest.tell({
        type: 'records',
        writer,
        records,
        hasRows: this.#hasRows,
        pastUpTo,
        boundMs,
      });
    } else if (answer.type === 'live') {
      if (answer.lacksNewer) this.tellOfNewer(interest);
      const isToCheck = (answer.compares || answer.isCompared) && !answer.isUnchecked;
      interest.tell({ type: 'live', digest: isToCheck ? answer.digest : undefined });
      this.#letWritesGo();
    } else if (answer.type === 'reset') {
      interest.tell({ type: 'reset', resendsRows: answer.cause === 'behind' && this.#hasRows });
    } else if (answer.type === 'compare' || answer.type === 'drop') {
      interest.tell({ type: answer.type, bounds: answer.bounds });
    } else if (answer.type === 'failed') {
      // Each interruption makes a new feed, which knows nothing of earlier failures.
      this.failures = 2;
      // A loop has no other way to show an error than to end.
      if (answer.errorName === 'PageOutdated' || !this.retries(answer, () => this.#interrupt()))
        interest.tell({ type: 'failed', failure: failureOf(answer) });
    }
  }

  #interrupt(): void {
    this.retry.clear();
    this.#request?.cancel();
    this.#interest.tell({ type: 'interrupted' });
  }

  #letWritesGo(): void {
    this.#releaseWrites?.();
    this.#releaseWrites = undefined;
  }
}
