/** Gives each error of a call from the app's server code the caller's stack, and the room, topic and key of the call. */
import { PLAIN_MESSAGE, isAppError, messageOf } from '@odradek/ports/errors';

/**
 * Capturing a stack takes microseconds. So a call captures one only while fewer calls than this are open, and calls in
 * bulk pay nothing. The others take a stack when they fail. In V8 that one has the functions that `await` the call.
 */
export const CAPTURING_CALLS_MAX = 16;
const QUOTED_LENGTH_MAX = 100;
/** `JSON.stringify` leaves some characters that control a terminal, end a line or reorder text. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const PLACE_FIELDS = ['room', 'topic', 'key'] as const;

/** What a call is about. The fields come from the app unchecked, and only strings are reported. */
export interface CallPlace {
  readonly method: string;
  readonly room?: unknown;
  readonly topic?: unknown;
  readonly key?: unknown;
}

export class CallTracer {
  #openCalls = 0;

  /** Starts `work` at once, and settles as it does. An error is replaced by the result of `errorOfCall`. */
  async run<Result>(place: CallPlace, work: () => Promise<Result>): Promise<Result> {
    const start = this.#openCalls++ < CAPTURING_CALLS_MAX ? new Error('call') : undefined;
    try {
      return await work();
    } catch (error) {
      throw errorOfCall(error, place, start ?? new Error('call'));
    } finally {
      this.#openCalls--;
    }
  }
}

/**
 * Returns a copy of the error, because several calls may fail with one object. The copy has the same class and
 * properties, the place, and the frames of `caller`. What the app's own callback has thrown is returned as it is.
 */
export function errorOfCall(error: unknown, place: CallPlace, caller?: Error): unknown {
  // A class such as DOMException keeps its message where a copy cannot have it.
  if (!(error instanceof Error) || isAppError(error) || !Object.hasOwn(error, 'message'))
    return error;
  const plainMessage = messageOf(error);
  const message = `${plainMessage} [${describe(place)}]`;
  const copy: Error = Object.setPrototypeOf(new Error(message), Object.getPrototypeOf(error));
  const { message: _message, stack: _stack, ...own } = Object.getOwnPropertyDescriptors(error);
  Object.defineProperties(copy, own);
  // These are not enumerable, so an app that sends the error as JSON does not send a key.
  const define = (name: string | symbol, value: string): void =>
    void Object.defineProperty(copy, name, { value, writable: true, configurable: true });
  define(PLAIN_MESSAGE, plainMessage);
  for (const name of PLACE_FIELDS) {
    const value = place[name];
    if (typeof value === 'string' && Reflect.get(error, name) === undefined) define(name, value);
  }
  const frames = caller
    ? [...framesOf(caller), '  first thrown', ...framesOf(error)]
    : framesOf(error);
  define('stack', [`${error.name}: ${message}`, ...frames].join('\n'));
  return copy;
}

function describe(place: CallPlace): string {
  const parts = PLACE_FIELDS.flatMap((name) => {
    const value = place[name];
    return typeof value === 'string' ? [`${name} ${quoted(value)}`] : [];
  });
  return parts.length === 0 ? place.method : `${place.method}: ${parts.join(', ')}`;
}

function quoted(text: string): string {
  const escaped = (character: string): string => `\\u{${character.codePointAt(0)!.toString(16)}}`;
  const shown = JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX)).replace(INVISIBLE, escaped);
  return text.length > QUOTED_LENGTH_MAX ? `${shown}… (${text.length} characters)` : shown;
}

/** The lines of the stack behind the message, which may have several lines itself. */
function framesOf({ stack, message }: Error): string[] {
  const text = String(stack ?? '');
  const at = text.indexOf(`: ${message}`);
  return at < 0
    ? text.split('\n')
    : text
        .slice(at + 2 + message.length)
        .split('\n')
        .slice(1);
}
