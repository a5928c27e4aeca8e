/**
 * What a page asks in its `hello` is only a guess at what its rooms will ask when it is online. They ask as always, and a
 * request that is already on its way is not sent again. So nothing depends on the guess, or on the server's version.
 */
import { frameHead } from '../../wire/frames.ts';
import type { EarlyMessage, FromPage, MessageOf } from '../../wire/messages.ts';

export type Follow = Omit<MessageOf<FromPage, 'follow'>, 'id'>;
export type Guess = MessageOf<FromPage, 'join'> | Follow;

/** The unclaimed ones, by the JSON of the guess. */
export type EarlyRequests = Map<string, EarlyMessage & { readonly id?: number }>;

/** Returns the message if the server has it already. */
export function claimEarly(
  all: EarlyRequests | undefined,
  request: object,
): { readonly id?: number } | undefined {
  const message = all?.get(JSON.stringify(request));
  all?.delete(JSON.stringify(request));
  return message;
}

/** The frame that ends what nobody has claimed. */
export const retractionOf = (it: EarlyMessage): Uint8Array =>
  frameHead(it.type === 'join' ? { type: 'leave', room: it.room } : { type: 'cancel', id: it.id });
