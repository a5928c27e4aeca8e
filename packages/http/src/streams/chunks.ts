/** A GET that is answered with one chunk: at once, or as a long poll. */
import type { StreamChunk } from '@odradek/rooms/server';
import type { Reply } from '../call.ts';
import { isAtEnd, type Reading } from './reading.ts';
import type { ReadQuery } from './request.ts';

const FRESH_SECONDS = 60;
const STALE_SECONDS = 300;

export async function sendChunk(reading: Reading, { offset, live }: ReadQuery): Promise<Reply> {
  const chunk = await reading.read(offset, live === undefined ? 0 : reading.host.longPollMs);
  const { body, count, next, isUpToDate, info } = chunk;
  const headers: Record<string, string> = { 'stream-next-offset': next, ...reading.versionHeader };
  if (chunk.leftOut) headers['odradek-left-out'] = String(chunk.leftOut);
  if (isUpToDate) headers['stream-up-to-date'] = 'true';
  if (isAtEnd(chunk)) headers['stream-closed'] = 'true';
  else if (live !== undefined) headers['stream-cursor'] = reading.cursor;
  if (live !== undefined && count === 0 && isUpToDate) return { status: 204, headers };
  if (offset !== 'now') {
    const { version } = reading.visit;
    // A removal changes only the count.
    const range = `${offset}:${next}:${count}${version > 1 ? `:v${version}` : ''}`;
    const etag = `"${range}${isAtEnd(chunk) ? ':c' : isUpToDate ? '' : ':m'}"`;
    headers['etag'] = etag;
    headers['cache-control'] = cacheControlOf(reading, chunk);
    // A proxy that compresses makes the tag weak, and a client may send several.
    if (reading.call.header('if-none-match')?.includes(etag)) return { status: 304, headers };
  }
  headers['content-type'] = info.contentType;
  return { status: 200, headers, body: reading.hold(body) };
}

function cacheControlOf({ visit, host }: Reading, { count, info }: StreamChunk): string {
  // The browser asks each time, because its next user, or the same one later, may not have the right.
  if (!visit.isPublic) return 'private, no-cache';
  if (count === 0) return 'public, no-cache';
  const { ttlSeconds, expiresAtMs = Infinity } = info;
  const leftSeconds = ttlSeconds ?? Math.floor((expiresAtMs - host.clock.wallTimeMs()) / 1000);
  return leftSeconds >= FRESH_SECONDS + STALE_SECONDS
    ? `public, max-age=${FRESH_SECONDS}, stale-while-revalidate=${STALE_SECONDS}`
    : `public, max-age=${Math.max(0, Math.min(FRESH_SECONDS, leftSeconds))}`;
}
