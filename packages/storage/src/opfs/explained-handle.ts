/**
 * Wraps a file handle of the origin private file system (OPFS) to distinguish a closed file from an I/O error. A
 * browser throws `InvalidStateError` if it has closed the file, but WebKit also throws this error when a read, write or
 * flush fails on an open file. So after this error, the wrapper checks whether the file is still open.
 */
import { isNamed, type SyncHandle } from './handles.ts';

/** The browser has closed the file, because the storage was cleared or because the browser's own process has ended. */
export class FileClosed extends Error {
  override readonly name = 'FileClosed';
}

/**
 * Returns a handle that throws `FileClosed` if the browser has closed the file. To find out whether the file is closed,
 * the handle requests the size of the file, which works only for open files.
 */
export function explainedHandle(handle: SyncHandle): SyncHandle {
  const explained = <T>(work: () => T): T => {
    try {
      return work();
    } catch (error) {
      throw isNamed(error, 'InvalidStateError') && isClosed(handle)
        ? new FileClosed('the browser has closed the file', { cause: error })
        : error;
    }
  };
  return {
    read: (bytes, options) => explained(() => handle.read(bytes, options)),
    write: (bytes, options) => explained(() => handle.write(bytes, options)),
    truncate: (sizeBytes) => explained(() => handle.truncate(sizeBytes)),
    getSize: () => explained(() => handle.getSize()),
    flush: () => explained(() => handle.flush()),
    close: () => handle.close(),
  };
}

function isClosed(handle: SyncHandle): boolean {
  try {
    handle.getSize();
    return false;
  } catch (error) {
    return isNamed(error, 'InvalidStateError');
  }
}
