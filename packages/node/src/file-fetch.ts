/** The `fetch` for the files of a client of rooms in Node. It has the headers and the certificates of the client's WebSocket. */
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { toConnectionOptions, type ClientTls } from '@odradek/transport/tcp';

interface FileRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array<ArrayBuffer> | string | null;
  readonly signal: AbortSignal;
}

export type FileFetch = (url: string, request: FileRequest) => Promise<Response>;

export function fileFetchOf(options: {
  readonly headers?: FileRequest['headers'];
  readonly tls?: ClientTls;
}): FileFetch {
  return (url, given) => {
    const headers = { ...Object.fromEntries(new Headers(options.headers)), ...given.headers };
    const request = { ...given, headers };
    return options.tls ? fetchWithTls(url, request, options.tls) : fetch(url, request);
  };
}

/** Node's `fetch` takes no certificates. */
async function fetchWithTls(
  url: string,
  { method, headers, body, signal }: FileRequest,
  tls: ClientTls,
): Promise<Response> {
  const { request } = await import('node:https');
  const options = { ...(await toConnectionOptions(tls)), method, headers, signal };
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve)
      .on('error', reject)
      .end(body ?? undefined);
  });
  const head = { status: answer.statusCode!, headers: answer.headers as Record<string, string> };
  if (head.status !== 204) return new Response(Readable.toWeb(answer) as ReadableStream, head);
  await answer.toArray();
  return new Response(null, head);
}
