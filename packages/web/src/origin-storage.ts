/**
 * Uses the browser's Storage API to find out how much storage the page's origin uses, what its quota is, and whether
 * its data is persistent.
 */
export interface OriginStorage {
  /** Bytes in use. Undefined if the browser does not tell. */
  readonly usage: number | undefined;
  readonly quota: number | undefined;
  /** Whether the browser has promised not to delete the data. */
  readonly isPersisted: boolean;
}

/**
 * The part of `navigator` that is used here. Any of it may be missing: WebKitGTK and pages without https have no
 * `navigator.storage`, and Safari 16 has no `estimate`.
 */
export interface StorageNavigator {
  readonly storage?: {
    estimate?(): Promise<{ readonly usage?: number; readonly quota?: number }>;
    persisted?(): Promise<boolean>;
    persist?(): Promise<boolean>;
  };
}

/** Never rejects: what the browser does not tell is unknown. */
export async function originStorage({
  storage,
}: StorageNavigator = navigator): Promise<OriginStorage> {
  const [estimate, isPersisted] = await Promise.all([
    answerOf(() => storage?.estimate?.()),
    answerOf(() => storage?.persisted?.()),
  ]);
  return { usage: estimate?.usage, quota: estimate?.quota, isPersisted: isPersisted ?? false };
}

/**
 * Asks the browser not to delete the stored data by itself. If the browser refuses, it may delete the data when disk
 * space is scarce. Only a page can ask, not a worker.
 */
export async function askToKeep({ storage }: StorageNavigator = navigator): Promise<void> {
  await answerOf(() => storage?.persist?.());
}

const answerOf = <T>(ask: () => Promise<T> | undefined): Promise<T | undefined> =>
  (async () => ask())().catch(() => undefined);
