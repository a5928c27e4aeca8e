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
import type { DescendantCounts } from './descendant-counts.ts';
import type { WatchEvent, Watcher, Watches } from './watches.ts';

export interface LocalParts extends Pick<
  ZooKeeperOptions,
  'quorum' | 'mayAccess' | 'digest' | 'settings'
> {
  readonly quotas: Quotas;
  readonly descendants: DescendantCounts;
  readonly watches: Watches;
}

export interface Client extends Watcher {
  caller: Caller;
  /** Closes the connection after the current response. */
  endAfterResponse(reason: string): void;
  /** The same, with a warning in the log. */
  refuse(reason: string): void;
  /** The connection is closed, or closes after the current response. */
  readonly isEnding: boolean;
  /** Sends an event at once, before the current response. */
  sendEvent(event: WatchEvent): void;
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
  const refusal = client.isEnding ? undefined : watches.add(client, path, kind);
  if (refusal !== undefined) client.refuse(refusal);
}
