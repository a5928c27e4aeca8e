/** `odradek/app` in Node. A module that pages and the server share can import all of it. */
import type { Dial } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import { OPEN_ROOMS_OPTIONS } from '@odradek/web/rooms-options';
import type { NodeRoomOptions } from '../room-client.ts';
import { TLS_OPTIONS } from '../tls-options.ts';

export * from '@odradek/rooms/strict';
export { UnsentRecords } from './bus.ts';

/** Applications get the types of the entry for pages. */
interface Options extends NodeRoomOptions {
  readonly url?: string;
  readonly storage?: {
    openRooms?(
      options: Options,
      dial: Dial,
      dialAt: (url: string, overHttp?: boolean) => Promise<unknown>,
      fetch: unknown,
    ): Promise<unknown>;
  };
}

export async function openRooms(options?: Options): Promise<unknown> {
  checkOptions('openRooms', options, { ...OPEN_ROOMS_OPTIONS, tls: ['truthy', TLS_OPTIONS] });
  if (options?.storage?.openRooms === undefined)
    throw new Error(
      'openRooms needs a browser, or as `storage` a result of fileStorage() or defineStorage() of `odradek/storage`. In a page, call it after the first rendering. On a server, use `room` of the broker, or connect() of `odradek`.',
    );
  const { dialerInNode, fileFetchOf } = await import('../room-client.ts');
  const { headers: _headers, tls: _tls, ...others } = options;
  const dial = await dialerInNode(options.url ?? '/bus', options);
  const dialAt = async (url: string, overHttp?: boolean): Promise<unknown> =>
    (await dialerInNode(url, overHttp ? { ...options, transport: 'http' } : options))();
  return options.storage.openRooms(others, dial, dialAt, fileFetchOf(options));
}
