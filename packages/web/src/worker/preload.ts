/** Loads the code that a worker imports on demand, so that its features work offline at their first use. */
import { preloadBroker } from '@odradek/broker/preload';
import type { StartOptions } from './control.ts';

/** A worker that does not lead needs this code too, because it may take over while the page is offline. */
export async function preloadWorker({ mirror, config }: StartOptions): Promise<void> {
  const isMember = config?.['controller.quorum.voters'] !== undefined;
  await Promise.all([
    preloadBroker(isMember),
    import('@odradek/storage/opfs'),
    import('@odradek/storage/indexeddb'),
    import('@odradek/compression/portable'),
    mirror && import('../mirror/start-mirror.ts'),
    isMember && import('./dial-servers.ts'),
    isMember && import('../credentials/token-source.ts'),
  ]);
}
