/**
 * Takes a Web Lock, so that a broker's data in the browser has only one owner. The lock is needed because all pages and
 * workers of an origin can access the same data. The browser releases the lock when the owner's page or worker ends for
 * any reason. Another worker can steal the lock from an owner that hangs.
 */
import { VolumeError } from '@odradek/ports';

export interface WebLock {
  release(): void;
  /** Resolves when the lock is not held any more. After 'stolen', the owner must stop immediately. */
  readonly gone: Promise<'released' | 'stolen'>;
}

/** How long to wait for another holder, which may be about to end. */
const LOCK_WAIT_MS_DEFAULT = 2_000;

/** The part of LockManager that is used here. The type libraries of pages and workers have different names for it. */
interface Locks {
  request(
    name: string,
    options: { signal?: AbortSignal; steal?: boolean },
    callback: () => Promise<void>,
  ): Promise<unknown>;
  query(): Promise<{ readonly pending?: readonly { readonly name?: string }[] }>;
}

export interface WebLockOptions {
  readonly waitMs?: number;
  /** Takes the lock from its holder at once. The caller must make sure that the holder hangs. */
  readonly steal?: boolean;
}

/** Rejects with VolumeError 'locked' if another page or worker holds the lock for longer than `waitMs`. */
export function takeWebLock(
  name: string,
  location: string,
  { waitMs = LOCK_WAIT_MS_DEFAULT, steal = false }: WebLockOptions = {},
): Promise<WebLock> {
  const { locks } = (globalThis as { navigator?: { locks?: Locks } }).navigator ?? {};
  if (locks === undefined) {
    return Promise.reject(
      new VolumeError(
        'failed',
        `${location}: this page cannot use Web Locks: load it over https or from localhost`,
      ),
    );
  }
  return new Promise((resolve, reject) => {
    let release!: () => void;
    const held = new Promise<void>((done) => (release = done));
    let resolveGone!: (reason: 'released' | 'stolen') => void;
    const gone = new Promise<'released' | 'stolen'>((done) => (resolveGone = done));
    const wait = new AbortController();
    let isHeld = false;
    const giveUp = async (): Promise<void> => {
      // The browser handles the request before the query, so a request that does not wait has been granted.
      if ((await isWaitedFor(locks, name)) && !isHeld) wait.abort();
    };
    const timer = setTimeout(() => void giveUp(), waitMs);
    locks
      .request(name, steal ? { steal } : { signal: wait.signal }, () => {
        clearTimeout(timer);
        isHeld = true;
        resolve({ release, gone });
        return held;
      })
      .then(
        () => resolveGone('released'),
        (cause: unknown) => {
          clearTimeout(timer);
          // The request for a lock that is held fails only if the lock is stolen.
          if (isHeld) return resolveGone('stolen');
          const { kind, text } = wait.signal.aborted
            ? ({
                kind: 'locked',
                text: 'another page or worker has the data open: close it first',
              } as const)
            : ({ kind: 'failed', text: String(cause) } as const);
          reject(new VolumeError(kind, `${location}: ${text}`, { cause }));
        },
      );
  });
}

/** A busy browser can take seconds to grant a free lock. So the time alone does not prove that somebody else holds it. */
function isWaitedFor(locks: Locks, name: string): Promise<boolean> {
  return locks.query().then(
    ({ pending = [] }) => pending.some((request) => request.name === name),
    () => true,
  );
}
