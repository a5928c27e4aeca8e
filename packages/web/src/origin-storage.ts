/**
 * Finds out how much storage the page's origin uses, how much the origin is allowed to use, and whether the stored data
 * is persistent. The browser's Storage API provides this information, but some browsers lack parts of this API:
 * WebKitGTK has no `navigator.storage`, and Safari 16 has no `estimate`. Pages without https cannot use the Storage
 * API.
 */
export interface OriginStorage {
  /** Bytes in use. Undefined if the browser does not tell. */
  readonly usage: number | undefined;
  readonly quota: number | undefined;
  /** Whether the browser has promised not to delete the data. */
  readonly isPersisted: boolean;
}

/** The part of `navigator` that is used here. */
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

async function answerOf<T>(ask: () => Promise<T> | undefined): Promise<T | undefined> {
  try {
    return await ask();
  } catch {
    return undefined;
  }
}
