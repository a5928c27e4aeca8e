/** One attempt at an upload, with tus-js-client over this client's requests. */
import type { AbortSignalLike } from '@odradek/ports';
import type { RoomFile, UploadSource } from '@odradek/rooms/client/files';
// The library's entry points act when they are imported: one writes to localStorage, and the other handles Node's signals.
// @ts-expect-error -- this module has no declarations
import Upload from 'tus-js-client/lib/upload.js';
import type { Requests } from './requests.ts';

/** The library's `HttpRequest`. */
function requestOf(
  requests: Requests,
  method: string,
  route: string,
  signal: AbortSignalLike,
): object {
  const headers: Record<string, string> = {};
  return {
    getMethod: () => method,
    getURL: () => route,
    getHeader: (name: string) => headers[name],
    setHeader: (name: string, value: string) => (headers[name] = value),
    setProgressHandler() {},
    async send(body: Uint8Array | undefined) {
      const { response, text } = await requests.ask({ method, route, headers, body }, signal);
      return {
        getStatus: () => response.status,
        getHeader: (name: string) => response.headers.get(name),
        getBody: () => text,
      };
    },
  };
}

/** As `FileServer.upload`. */
export function upload(
  requests: Requests,
  { path, ref }: RoomFile,
  source: UploadSource,
  signal: AbortSignalLike,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    async function slice(offset: number): Promise<{ value: Uint8Array }> {
      const value = await source.next(offset);
      if (value) return { value };
      resolve(false);
      throw new Error('the attempt has ended');
    }
    new Upload(ref, {
      ...Upload.defaultOptions,
      uploadUrl: `uploads/${path}`,
      // The queue repeats attempts, so that the other files get their turns.
      retryDelays: null,
      fingerprint: async () => null,
      fileReader: { openFile: async () => ({ size: ref.size, slice, close() {} }) },
      httpStack: {
        createRequest: (method: string, route: string) =>
          requestOf(requests, method, route, signal),
      },
      onSuccess: () => resolve(true),
      onError: (error: { causingError?: unknown }) => reject(error.causingError ?? error),
    }).start();
  });
}
