/** Brings the code that only servers with peers need, so that other hosts can leave it out of their bundles. */
import type { Identify, Sharing } from '../api.ts';
import { startRelay } from './relay/relay.ts';
import type { PeerOptions } from './shares/api.ts';
import { ServerShares } from './shares/server-shares.ts';
import { PeerCalls } from './calls/peer-calls.ts';
import { StreamError } from '../streams/api.ts';
import { forwardVisits } from '../streams/forwarded-visit.ts';

export const PEER_SECRET_LENGTH_MIN = 32;

export interface SharingOptions extends PeerOptions {
  /** For a page of another server. `request` is what that server's `accept` has got. */
  readonly identify: (request: string) => Identify;
}

/** Makes the option `peers`. Throws RangeError for an invalid option. */
export function sharingWith(options: SharingOptions): Sharing {
  const { secret, standbys = 0 } = options;
  if (typeof secret !== 'string' || secret.length < PEER_SECRET_LENGTH_MIN)
    throw new RangeError(`peers need a secret of at least ${PEER_SECRET_LENGTH_MIN} characters`);
  if (!Number.isInteger(standbys) || standbys < 0)
    throw new RangeError(`standbys is ${standbys}: use a whole number from 0 on`);
  return {
    createPeers(parts) {
      const shares = new ServerShares(options, parts);
      return { shares, calls: new PeerCalls({ ...parts, shares }, { StreamError }) };
    },
    forwardVisits,
    startRelay: (pages, channel) => startRelay(pages, channel, options.identify),
  };
}
