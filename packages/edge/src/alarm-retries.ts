/**
 * Keeps the alarm of an object that cannot start. Cloudflare repeats a failed alarm only six times, within about two
 * minutes. After that, timers and retention would wait for the tenant's next visitor.
 */
import { backoffMs, type Backoff, type Logger } from '@odradek/ports';
import type { AlarmInfo, ObjectState } from './runtime.ts';

/** The number of failed alarms in a row. The instance is evicted between them, so it is in the storage. */
const KEY = 'odradek.failed-alarms';
const RETRY: Backoff = { firstMs: 2_000, maxMs: 15 * 60_000 };
/** For an object whose storage cannot even count. */
const UNCOUNTED_DELAY_MS = 60_000;
/** An alarm that Cloudflare repeats this often ends the instance, or cannot set the next one. */
const REPEATS_MAX = 3;

type Storage = ObjectState['storage'];

/** `wake` has to set the next alarm if it succeeds. Rejects only if no alarm can be set, so that Cloudflare repeats this one. */
export async function answerAlarm(
  storage: Storage,
  logger: Logger,
  info: AlarmInfo | undefined,
  wake: () => Promise<void>,
): Promise<void> {
  try {
    if ((info?.retryCount ?? 0) >= REPEATS_MAX) {
      // A start that exceeds the memory or the processor time never reaches the `catch`.
      await storage.setAlarm(Date.now() + RETRY.maxMs);
      await storage.sync();
    }
    await wake();
  } catch (error) {
    const retryInMs = await nextDelayMs(storage, logger);
    logger.error('the object cannot wake up for its alarm', { error, retryInMs });
    await storage.setAlarm(Date.now() + retryInMs);
  }
}

/** Writes nothing if no alarm has failed. */
export async function forgetFailedAlarms(storage: Storage): Promise<void> {
  if ((await storage.get(KEY)) !== undefined) await storage.delete(KEY);
}

async function nextDelayMs(storage: Storage, logger: Logger): Promise<number> {
  try {
    const stored = await storage.get(KEY);
    const failures = typeof stored === 'number' ? stored : 0;
    await storage.put(KEY, failures + 1);
    return backoffMs(RETRY, failures);
  } catch (error) {
    logger.warn('the object cannot count its failed alarms', { error });
    return UNCOUNTED_DELAY_MS;
  }
}
