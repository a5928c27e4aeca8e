/** Loads all code that a broker in a browser imports on demand, so that the broker can go on without a network. */
import { preloadCleaner } from '@odradek/log';
import { loadPeerParts } from '@odradek/quorum';
import { catalog } from './catalog.ts';

/** Starts no part. `isMember` tells whether the broker has peers. */
export async function preloadBroker(isMember: boolean): Promise<void> {
  await Promise.all([
    ...catalog.map((part) => part.load()),
    preloadCleaner(),
    isMember && loadPeerParts(),
  ]);
}
