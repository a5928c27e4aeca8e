/**
 * A broker can act as a ZooKeeper server. It has its own copy of the znodes, because they are stored together with the
 * cluster's metadata. This file declares the types for the requests that the broker answers locally, from that copy.
 */
import type { Reader } from '@odradek/protocol';
import type { Caller } from '../access/caller.ts';
import type { ZooKeeperOptions } from '../options.ts';
import type { Quotas } from '../quotas.ts';
import type { Code } from '../wire/codes.ts';
import type { JuteWriter } from '../wire/jute.ts';
import type { Watcher, Watches } from './watches.ts';

export interface LocalParts extends Pick<
  ZooKeeperOptions,
  'quorum' | 'mayAccess' | 'digest' | 'settings'
> {
  readonly quotas: Quotas;
  readonly watches: Watches;
}

export interface Client extends Watcher {
  caller: Caller;
  /** Closes the connection after the current response. */
  endAfterResponse(reason: string): void;
}

/** Reads the body of the request, and writes the body of the response. After an error code, the body is discarded. */
export type LocalRequest = (
  reader: Reader,
  writer: JuteWriter,
  client: Client,
  parts: LocalParts,
) => Code;

export function addWatch(
  client: Client,
  path: string,
  kind: number,
  { watches }: LocalParts,
): void {
  if (!watches.add(client, path, kind)) client.endAfterResponse('the server has too many watches');
}
