/** Reads the headers and the query of a request for a stream. Each function throws `HttpError` for what is invalid. */
import type { ForkRequest, StreamExpiry, StreamProducer } from '@odradek/rooms/server';
import { HttpError, type Call } from '../call.ts';

/** Of the texts that are stored with each append. */
const TEXT_LENGTH_MAX = 255;
const INTEGER = /^(?:0|[1-9]\d*)$/;
const CONTENT_TYPE = /^[\w!#$%&'*+.^`|~-]+\/[\w!#$%&'*+.^`|~-]+\s*(?:;[\t\x20-\x7e]*)?$/;
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/i;

export const invalid = (reason: string): HttpError => new HttpError(400, reason);

export function textIn(call: Call, name: string): string | undefined {
  const text = call.header(name);
  if (text !== undefined && (text === '' || text.length > TEXT_LENGTH_MAX))
    throw invalid(`${name} must have 1 to ${TEXT_LENGTH_MAX} characters`);
  return text;
}

function integerIn(call: Call, name: string): number | undefined {
  const text = call.header(name);
  if (text === undefined) return undefined;
  if (INTEGER.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw invalid(`${name} must be a whole number without a sign or leading zeros`);
}

export const closesIn = (call: Call): boolean =>
  call.header('stream-closed')?.toLowerCase() === 'true';

export function contentTypeIn(call: Call): string | undefined {
  const type = call.header('content-type') ? textIn(call, 'content-type') : undefined;
  if (type !== undefined && !CONTENT_TYPE.test(type))
    throw invalid('content-type must look like application/json');
  return type;
}

export function expiryIn(call: Call): StreamExpiry {
  const ttlSeconds = integerIn(call, 'stream-ttl');
  const time = call.header('stream-expires-at');
  if (time === undefined) return { ttlSeconds };
  if (ttlSeconds !== undefined) throw invalid('send either stream-ttl or stream-expires-at');
  const expiresAtMs = RFC_3339.test(time) ? Date.parse(time) : NaN;
  if (Number.isNaN(expiresAtMs))
    throw invalid('stream-expires-at must look like 2030-01-31T12:00:00Z');
  return { expiresAtMs };
}

export function producerIn(call: Call): StreamProducer | undefined {
  const id = textIn(call, 'producer-id');
  const epoch = integerIn(call, 'producer-epoch');
  const sequence = integerIn(call, 'producer-seq');
  if (id !== undefined && epoch !== undefined && sequence !== undefined)
    return { id, epoch, sequence };
  if ((id ?? epoch ?? sequence) === undefined) return undefined;
  throw invalid('send all of producer-id, producer-epoch and producer-seq, or none');
}

/** @param streamsPath - what stands in front of the topic in a stream's path */
export function forkIn(call: Call, streamsPath: string, topic: string): ForkRequest | undefined {
  const source = call.header('stream-forked-from');
  const offset = textIn(call, 'stream-fork-offset');
  const subOffset = integerIn(call, 'stream-fork-sub-offset');
  if (source === undefined) {
    if ((offset ?? subOffset) === undefined) return undefined;
    throw invalid('the offset of a fork needs stream-forked-from');
  }
  if (subOffset && offset === undefined)
    throw invalid('stream-fork-sub-offset needs stream-fork-offset');
  // A client whose base address ends with the topic names only the room.
  const front = source.startsWith(streamsPath) ? `${streamsPath}${topic}/` : '/';
  const problem = `stream-forked-from must look like ${streamsPath}${topic}/ROOM: a fork stays in its topic`;
  if (!source.startsWith(front)) throw invalid(problem);
  try {
    return {
      room: decodeURIComponent(source.slice(front.length)),
      offset,
      subOffset: subOffset ?? 0,
    };
  } catch {
    throw invalid(problem);
  }
}

export function versionIn({ query }: Call): number | undefined {
  const [text, other] = query.getAll('version');
  if (text === undefined) return undefined;
  if (other === undefined && /^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw invalid('version must be one whole number from 1 on');
}

export interface ReadQuery {
  readonly offset: string;
  readonly live: 'long-poll' | 'sse' | undefined;
  readonly cursor: string | undefined;
}

export function readQueryIn({ query }: Call): ReadQuery {
  const [offset, other] = query.getAll('offset');
  const live = query.get('live') ?? undefined;
  if (other !== undefined) throw invalid('send one offset');
  if (live !== undefined && live !== 'long-poll' && live !== 'sse')
    throw invalid('live must be long-poll or sse');
  if (live !== undefined && offset === undefined)
    throw invalid('a live read needs an offset: -1 is the start, and now is the end');
  return { offset: offset ?? '-1', live, cursor: query.get('cursor') ?? undefined };
}
