/** Outside a browser every member has the parts for its peers. `#peer-parts` in package.json selects this file. */
import { PeerParts } from './peer-parts.ts';

/** Undefined if the code has to be loaded first. */
export const peerPartsAtHand: typeof PeerParts | undefined = PeerParts;

/** Loads the code that a member needs only if it has peers. */
export const loadPeerParts = async (): Promise<typeof PeerParts> => PeerParts;
