/** In a browser only a member with peers loads the parts for them. `#peer-parts` in package.json selects this file. */
import type * as AtOnce from './peer-parts-at-once.ts';

export const peerPartsAtHand: typeof AtOnce.peerPartsAtHand = undefined;

export const loadPeerParts: typeof AtOnce.loadPeerParts = async () =>
  (await import('./peer-parts.ts')).PeerParts;
