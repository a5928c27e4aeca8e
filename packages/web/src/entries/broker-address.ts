/**
 * Parses the `brokers` option that a web page passes to `connect`. Each address is either "host:port" or the URL of a
 * WebSocket listener.
 */
import { parseBrokers } from '@odradek/client';
import type { ConnectOptions } from '@odradek/client';
import { withoutQuery } from '@odradek/ports/errors';
import { parseUpstream } from '../bus/upstream-address.ts';
import type { UpstreamAddress } from '../bus/upstream-address.ts';

/** @param tls - undefined if the address or the page decides */
export function parseAddress(
  brokers: ConnectOptions['brokers'],
  tls: boolean | undefined,
): UpstreamAddress {
  const all = typeof brokers === 'string' ? brokers.split(',') : brokers;
  const urls = all.filter((it): it is string => typeof it === 'string' && /^\s*wss?:\/\//.test(it));
  if (urls.length === 0)
    return { bootstrap: parseBrokers(brokers), ...(tls !== undefined && { secure: tls }) };
  if (urls.length < all.length)
    throw new RangeError('write the addresses in `brokers` all with wss:// or all without it');
  const address = parseUpstream(urls.map((each) => each.trim()));
  if (tls !== undefined && tls !== address.secure)
    throw new RangeError(`\`tls\` is ${tls}, but the address is ${withoutQuery(urls[0])}`);
  return address;
}
