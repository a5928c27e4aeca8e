/** Loads the code that a bus imports on demand in a web page, so that its features work offline at their first use. */
import { loadAdminFunctions } from '#admin';
import { loadConsumerGroup } from '#consumer-group';

export async function preloadClient(): Promise<void> {
  await Promise.all([
    loadAdminFunctions(),
    loadConsumerGroup(),
    import('./bus/versions.ts'),
    import('./queue/queue-reader.ts'),
    import('./coordination/coordination.ts'),
  ]);
}
