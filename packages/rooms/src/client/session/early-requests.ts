/**
 * What a page asks in its `hello` is only a guess at what its rooms will ask when it is online. They ask as always, and a
 * request that is already on its way is not sent again. So nothing depends on the guess, or on the server's version.
 */
import { frameHead } from '../../wire/frames.ts';
import { HELLO_BYTES_MAX } from '../../wire/messages.ts';
import type { EarlyMessage, FromPage, MessageOf } from '../../wire/messages.ts';

export type Follow = Omit<MessageOf<FromPage, 'follow'>, 'id'>;
export type Guess = MessageOf<FromPage, 'join'> | Follow;

export class EarlyRequests {
  /** By the JSON of the guess. */
  readonly #unclaimed = new Map<string, EarlyMessage>();

  /** Returns the `hello` with as many of the guesses as fit. */
  addTo(hello: MessageOf<FromPage, 'hello'>, guesses: Guess[], nextId: () => number): FromPage {
    let bytes = frameHead({ ...hello, early: [] }).length;
    for (const guess of guesses) {
      const message = guess.type === 'join' ? guess : { ...guess, id: nextId() };
      bytes += frameHead(message).length;
      if (bytes < HELLO_BYTES_MAX) this.#unclaimed.set(JSON.stringify(guess), message);
    }
    return { ...hello, early: [...this.#unclaimed.values()] };
  }

  /** Returns the message if the server has it already. */
  claim(request: object): { readonly type: string; readonly id?: number } | undefined {
    const key = JSON.stringify(request);
    const message = this.#unclaimed.get(key);
    this.#unclaimed.delete(key);
    return message;
  }

  /** The frames that end what nobody has claimed. */
  retractions(): Uint8Array[] {
    return [...this.#unclaimed.values()].map((it) =>
      frameHead(
        it.type === 'join' ? { type: 'leave', room: it.room } : { type: 'cancel', id: it.id },
      ),
    );
  }
}
