/**
 * A restore ends all connections, but a page can take long to notice that. What a connection has confirmed is therefore
 * known to hold only when the server has answered on it again. A *round trip* gets such an answer.
 */
import type { ToFront } from '../link.ts';
import type { Wants } from './wants.ts';

export class RoundTrips {
  readonly #wants: Wants;
  /** By id. They end with the connection at the latest. */
  readonly #open = new Map<number, (isAnswered: boolean) => void>();
  #lastId = 0;
  #isPossible = false;

  constructor(wants: Wants) {
    this.#wants = wants;
  }

  /** Returns false, and never calls `onEnd`, if the session is not online or is of an earlier release. */
  begin(onEnd: (isAnswered: boolean) => void): boolean {
    if (!this.#isPossible) return false;
    const id = ++this.#lastId;
    this.#open.set(id, onEnd);
    this.#wants.send({ type: 'round trip', id });
    return true;
  }

  answered(id: number): void {
    this.#end(id, true);
  }

  /** To be called with each status of a session, and without one when the session has gone. */
  hear(status?: Extract<ToFront, { type: 'status' }>): void {
    this.#isPossible = status?.check !== undefined;
    if (!this.#isPossible) for (const id of this.#open.keys()) this.#end(id, false);
  }

  #end(id: number, isAnswered: boolean): void {
    const onEnd = this.#open.get(id);
    this.#open.delete(id);
    onEnd?.(isAnswered);
  }
}
