/**
 * Finds out whether this browser can store a broker's files in the origin private file system (OPFS). Also finds out
 * whether OPFS already contains the files of a given broker.
 */
import { isNamed, type Directory } from './handles.ts';

/**
 * Whether volumes (folders with the files of a broker) can be opened here. This needs a dedicated worker and a browser
 * with synchronous access handles.
 */
export const hasOpfs = (): boolean =>
  typeof FileSystemFileHandle === 'function' &&
  'createSyncAccessHandle' in FileSystemFileHandle.prototype;

/**
 * Whether a volume can be taken over from a worker that hangs. This needs handles of the mode 'readwrite-unsafe'
 * (ownership.ts), which only Chromium has.
 */
export const canTakeOverOpfs = (): boolean => {
  // Pages do not have this class, only workers.
  const { FileSystemSyncAccessHandle: handle } = globalThis as unknown as {
    readonly FileSystemSyncAccessHandle?: { readonly prototype: object };
  };
  return handle !== undefined && 'mode' in handle.prototype;
};

/**
 * Whether there is a volume of this name. A page can ask this, too. The result is false if the browser does not allow the page to use the origin
 * private file system, as in a private window of Firefox or Safari.
 */
export async function hasOpfsVolume(name: string): Promise<boolean> {
  let root: Directory;
  try {
    root = (await navigator.storage.getDirectory()) as unknown as Directory;
  } catch {
    return false;
  }
  try {
    await root.getDirectoryHandle(name, { create: false });
    return true;
  } catch (error) {
    if (isNamed(error, 'NotFoundError') || isNamed(error, 'TypeMismatchError')) return false;
    throw error;
  }
}
