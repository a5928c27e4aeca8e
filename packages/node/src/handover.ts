/** Lets a new process wait for what the old one still holds, as it does during a deploy. */
import { setTimeout as sleep } from 'node:timers/promises';
import { VolumeError, type Volume } from '@odradek/ports';
import { FolderInUse } from '@odradek/storage/node';

export const HANDOVER_KEY = 'odradek.handover.timeout.ms';
const POLL_MS = 50;

export interface Handover {
  readonly timeoutMs: number;
  /** Called once, when the wait begins. */
  readonly warn: (message: string) => void;
}

const WORKERS_REMEDY =
  'Only one worker of node:cluster or PM2 can have a broker. Run one instance, or run the broker in a process of its own and call startGateway without a dataDir in each worker (docs/operating/production.md#several-processes)';

/** Loads `node:cluster` only when it is asked, which a plain start does not do. */
const isClusterWorker = async (): Promise<boolean> =>
  process.send !== undefined && (await import('node:cluster')).default.isWorker;

/**
 * Repeats `take` while another process is in the way, which it reports with a sentence. After the timeout, rejects with
 * the result of `refuse`.
 */
export async function afterHandover<Taken extends object>(
  { timeoutMs, warn }: Handover,
  take: () => Promise<Taken | string>,
  refuse: (message: string) => Error,
): Promise<Taken> {
  const endMs = performance.now() + timeoutMs;
  for (let isFirst = true; ; isFirst = false) {
    const taken = await take();
    if (typeof taken !== 'string') return taken;
    const isOver = performance.now() >= endMs;
    if (isOver || isFirst) {
      const remedy = (await isClusterWorker()) ? `. ${WORKERS_REMEDY}` : '';
      const limit = `${timeoutMs / 1000} s (${HANDOVER_KEY})`;
      if (isOver)
        throw refuse(
          `${taken}, which has not stopped within ${limit}${remedy || ': stop it first, or use another folder'}`,
        );
      warn(`${taken}: waiting for it to stop, for up to ${limit}${remedy}`);
    }
    await sleep(POLL_MS);
  }
}

/** Does not wait for a broker in this process, which its program stops only after this start, if at all. */
export const openAfterHandover = (
  handover: Handover,
  open: () => Promise<Volume>,
): Promise<Volume> =>
  afterHandover(
    handover,
    () =>
      open().catch((error: unknown) => {
        if (error instanceof FolderInUse && !error.isOwnProcess) return error.fact;
        throw error;
      }),
    (message) => new VolumeError('locked', message),
  );
