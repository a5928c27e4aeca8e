/** The Durable Streams protocol. The room server decides everything, and this folder translates. */
import {
  StreamError,
  type Identity,
  type StreamVisit,
  type VisitOptions,
} from '@odradek/rooms/server';
import type { HttpHandlerOptions } from '../api.ts';
import { HttpError, unavailable, type Call, type Reply } from '../call.ts';
import { sendChunk } from './chunks.ts';
import { httpErrorOf } from './errors.ts';
import { sendEvents } from './events.ts';
import { Reading } from './reading.ts';
import { readQueryIn, versionIn } from './request.ts';
import { append, create, headersOf } from './writes.ts';

/** What one batch of a topic usually holds. */
const BODY_BYTES_MAX = 1024 * 1024;

export interface Streams {
  /** Serves `/streams/TOPIC/ROOM`. Both names are decoded, but not checked. Nobody has called `call.identify` yet. */
  serve(call: Call, topic: string, room: string): Promise<Reply>;
}

export function createStreams(
  { server, clock, random, bufferBytes }: HttpHandlerOptions,
  streamsPath: string,
): Streams {
  const { recordBytes, longPollMs = 20_000 } = server.app.limits;
  const host = { clock, random, longPollMs };
  let writingBytes = 0;

  async function write(call: Call, visit: StreamVisit, topic: string): Promise<Reply> {
    const body = await call.readBody(Math.max(BODY_BYTES_MAX, recordBytes));
    // The front stops counting a body when its client goes.
    if (writingBytes > bufferBytes) throw unavailable('too many writes wait for the cluster');
    visit.receive(body.length);
    writingBytes += body.length;
    try {
      if (call.method === 'POST') return await append(call, visit, body);
      return await create(call, visit, body, { streamsPath, topic });
    } finally {
      writingBytes -= body.length;
    }
  }

  async function answer(call: Call, topic: string, room: string): Promise<Reply> {
    const open = async (purpose: VisitOptions['purpose']): Promise<StreamVisit> => {
      const visit = await server.streams.visit({
        topic,
        room,
        purpose,
        version: versionIn(call),
        identify: () => identify(call),
      });
      // A write goes on when its client has gone.
      if (purpose !== 'write') call.onOver(() => visit.end());
      return visit;
    };
    if (call.method === 'HEAD')
      return { status: 200, headers: headersOf(await (await open('read')).describe()) };
    if (call.method === 'GET') {
      const query = readQueryIn(call);
      const visit = await open(query.live === undefined ? 'read' : 'wait');
      if (query.live !== undefined) call.keepOpen();
      const reading = new Reading(call, visit, host, query.cursor);
      return query.live === 'sse' ? sendEvents(reading, query.offset) : sendChunk(reading, query);
    }
    const visit = await open('write');
    try {
      if (call.method === 'DELETE') return (await visit.delete(), { status: 204 });
      return await write(call, visit, topic);
    } finally {
      visit.end();
    }
  }

  return {
    serve: (call, topic, room) =>
      answer(call, topic, room).catch((error: unknown) => {
        throw error instanceof StreamError ? httpErrorOf(error) : error;
      }),
  };
}

const identify = (call: Call): Promise<Identity | undefined> =>
  call.identify().catch((error: unknown) => {
    if (!(error instanceof HttpError)) throw error;
    if (error.status === 401) return undefined;
    throw new StreamError(error.status === 429 ? 'RateLimited' : 'Unavailable', error.message);
  });
