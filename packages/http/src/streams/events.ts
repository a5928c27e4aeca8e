/** A GET that is answered with server-sent events. Each has an `id`, from which an `EventSource` continues by itself. */
import { StreamError, isJsonType, mediaTypeOf, type StreamChunk } from '@odradek/rooms/server';
import type { Reply } from '../call.ts';
import { isAtEnd, type Reading } from './reading.ts';

/** As the protocol asks, so that a CDN can put readers together again. */
const LIFETIME_MS = 60_000;
const RECONNECT_MS = 250;
/** An `EventSource` that has seen the end connects again, until it gets a 204. */
const END_ID = 'closed';
const BASE64_STEP_BYTES = 3 * 4096;

const encoder = /* @__PURE__ */ new TextEncoder();

export async function sendEvents(reading: Reading, offset: string): Promise<Reply> {
  const lastId = reading.call.header('last-event-id');
  if (lastId === END_ID) return { status: 204 };
  const first = await reading.read(lastId || offset, 0);
  const { contentType } = first.info;
  const isText = isJsonType(contentType) || mediaTypeOf(contentType).startsWith('text/');
  const headers = {
    'content-type': 'text/event-stream',
    'cache-control': reading.visit.isPublic ? 'no-cache' : 'private, no-cache, no-store',
    // nginx would hold the events back.
    'x-accel-buffering': 'no',
    ...reading.versionHeader,
    ...(!isText && { 'stream-sse-data-encoding': 'base64' }),
  };
  return { status: 200, headers, body: events(reading, [first], isText ? textLines() : base64) };
}

/** `unsent` is emptied, so that a reader who waits keeps no chunk in memory. */
async function* events(
  reading: Reading,
  unsent: StreamChunk[],
  encode: (bytes: Uint8Array) => string,
): AsyncGenerator<Uint8Array> {
  const { clock, longPollMs } = reading.host;
  const endMs = clock.monotonicMs() + LIFETIME_MS;
  let [offset, isLast] = ['', false];
  const take = (): Uint8Array => {
    const chunk = unsent.pop()!;
    const { body, count, next } = chunk;
    const isNews = next !== offset || isAtEnd(chunk);
    let text = offset === '' ? `retry:${RECONNECT_MS}\n` : '';
    [offset, isLast] = [next, isAtEnd(chunk)];
    if (count > 0) text += `event: data\ndata:${encode(body)}\nid:${next}\n\n`;
    // The comment keeps proxies from closing a quiet connection.
    return reading.hold(encoder.encode(text + (isNews ? controlOf(reading, chunk) : ':\n\n')));
  };
  try {
    for (;;) {
      yield take();
      const leftMs = endMs - clock.monotonicMs();
      if (isLast || leftMs <= 0) return;
      unsent.push(await reading.read(offset, Math.min(leftMs, longPollMs)));
    }
  } catch (error) {
    // The client connects again, and then gets the status that says why.
    if (!(error instanceof StreamError)) throw error;
  }
}

function controlOf(reading: Reading, chunk: StreamChunk): string {
  const { next, isUpToDate, leftOut } = chunk;
  const control = {
    streamNextOffset: next,
    ...(isAtEnd(chunk) ? { streamClosed: true } : { streamCursor: reading.cursor }),
    ...(isUpToDate && { upToDate: true }),
    ...(leftOut && { odradekLeftOut: leftOut }),
  };
  return `event: control\ndata:${JSON.stringify(control)}\nid:${isAtEnd(chunk) ? END_ID : next}\n\n`;
}

/** A character can begin in one message and end in the next. */
function textLines(): (bytes: Uint8Array) => string {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  return (bytes) =>
    decoder
      .decode(bytes, { stream: true })
      .split(/\r\n|\r|\n/)
      // A client removes one space behind the colon.
      .map((line) => (line.startsWith(' ') ? ` ${line}` : line))
      .join('\ndata:');
}

function base64(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += BASE64_STEP_BYTES) {
    const codes = bytes.subarray(at, at + BASE64_STEP_BYTES) as unknown as number[];
    text += btoa(String.fromCharCode.apply(undefined, codes));
  }
  return text;
}
