/** Finds the messages in a body. A message of JSON keeps its bytes, so that no number is rounded. */
import { MESSAGES_MAX, StreamError, isJsonType } from '@odradek/rooms/server';
import { parseBody, type JsonBody } from '../json-body.ts';

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
const SPACE = 0x20;

/** Throws `StreamError`. */
export function messagesIn(body: Uint8Array, contentType: string): Uint8Array[] {
  if (body.length === 0) return [];
  if (!isJsonType(contentType)) return [body];
  let json: JsonBody;
  try {
    json = parseBody(body);
  } catch {
    throw new StreamError('Invalid', 'the body is no JSON in UTF-8');
  }
  const { value, bytes } = json;
  if (!Array.isArray(value)) return [trimmed(bytes, 0, bytes.length)];
  if (value.length > MESSAGES_MAX)
    throw new StreamError('TooLarge', `a request may have ${MESSAGES_MAX} messages`);
  return value.length === 0 ? [] : elementsOf(trimmed(bytes, 0, bytes.length));
}

function trimmed(bytes: Uint8Array, start: number, end: number): Uint8Array {
  while (bytes[start]! <= SPACE) start++;
  while (bytes[end - 1]! <= SPACE) end--;
  return bytes.subarray(start, end);
}

/** Takes a valid array that is not empty. */
function elementsOf(array: Uint8Array): Uint8Array[] {
  const elements: Uint8Array[] = [];
  let start = 1;
  for (let at = 1, depth = 0; at < array.length - 1; at++) {
    const byte = array[at];
    if (byte === QUOTE) {
      for (at++; array[at] !== QUOTE; at++) if (array[at] === BACKSLASH) at++;
    } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth++;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--;
    else if (byte === COMMA && depth === 0) {
      elements.push(trimmed(array, start, at));
      start = at + 1;
    }
  }
  elements.push(trimmed(array, start, array.length - 1));
  return elements;
}
