/** The port `FileServer` over HTTP. */
import type { AbortSignalLike } from '@odradek/ports';
import { statusOf } from '@odradek/rooms/client/files';
import type { FileServer, RoomFile, StatusReply } from '@odradek/rooms/client/files';
import { Exchange, type Requests } from './requests.ts';
import { upload } from './tus.ts';

const NOT_SERVED =
  'the server does not serve files: declare `files` in a topic, and let proxies pass on PATH/files/';

const queryOf = (ticket: string): string => `ticket=${encodeURIComponent(ticket)}`;

export const fileServerOf = (requests: Requests): FileServer => ({
  needsTickets: !requests.isLoginImplied,
  async status(request, signal) {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify(request);
    try {
      const { text } = await requests.ask(
        { method: 'POST', route: 'status', headers, body },
        signal,
      );
      return JSON.parse(text) as StatusReply;
    } catch (cause) {
      const isOtherRoute =
        cause instanceof SyntaxError || statusOf(cause) === 404 || statusOf(cause) === 405;
      throw isOtherRoute ? new Error(NOT_SERVED, { cause }) : cause;
    }
  },
  upload: (file, source, signal) => upload(requests, file, source, signal),
  download: (file, offset, signal) => download(requests, file, offset, signal),
  async tryTicket({ path }, ticket, signal) {
    const route = `content/${path}`;
    await requests.ask({ method: 'HEAD', route, query: queryOf(ticket), headers: {} }, signal);
  },
  streamUrlOf: ({ path }, ticket) =>
    requests.urlOf(`content/${path}`, 'no-store', ticket ? queryOf(ticket) : ''),
});

async function* download(
  requests: Requests,
  { path }: RoomFile,
  offset: number,
  signal: AbortSignalLike,
): AsyncIterable<Uint8Array> {
  const exchange = new Exchange(requests.clock, signal);
  try {
    const headers: Record<string, string> = offset > 0 ? { range: `bytes=${offset}-` } : {};
    const response = await requests.send(
      // The device checks the hash of the whole file.
      { method: 'GET', route: `content/${path}`, query: 'unchecked', headers },
      exchange,
    );
    const reader = response.body!.getReader();
    // A proxy may ignore the range.
    let surplus = response.status === 206 ? 0 : offset;
    for (;;) {
      const { done, value } = await exchange.expect(reader.read());
      if (done) return;
      yield value.subarray(surplus);
      surplus = Math.max(0, surplus - value.length);
    }
  } finally {
    exchange.end();
  }
}
