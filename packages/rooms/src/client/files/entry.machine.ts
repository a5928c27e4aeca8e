/** A file of which a device has all bytes. The state is stored with the file, and each event is a transaction, so all tabs agree. */
import type { Machine } from '@odradek/client/lifecycle';

const always = {
  'server.awaits': 'ignored',
  'server.has': 'cached',
  'reference.lost': 'ignored',
  'reference.written': 'ignored',
  'record.removed': 'orphaned',
  'record.awaited': 'ignored',
  'upload.refused': 'ignored',
  'retry.requested': 'ignored',
  'app.changed': 'ignored',
  'app.accepted': 'ignored',
  'file.erased': 'removed',
  'file.unwanted': 'removed',
  'file.discarded': 'removed',
  'space.needed': 'ignored',
  'storage.cleared': 'removed',
} as const;

export type EntryState = 'draft' | 'uploading' | 'failed' | 'orphaned' | 'cached' | 'removed';
export type EntryEvent = keyof typeof always;

export const entryMachine: Machine<EntryState, EntryEvent> = {
  id: 'deviceFile',
  initial: 'draft',
  states: {
    /** The file was attached here. As far as the device knows, the server has no record that refers to it. */
    draft: { on: { ...always, 'server.awaits': 'uploading', 'app.changed': 'failed' } },
    /** A record refers to the file, and the leading tab sends its bytes whenever it is online. */
    uploading: {
      on: {
        ...always,
        'reference.lost': 'draft',
        'upload.refused': 'failed',
        'app.changed': 'failed',
        'file.unwanted': 'ignored',
        'file.discarded': 'ignored',
      },
    },
    /** The server has refused the bytes, or they may be for another app. They stay until the app retries or discards the file. */
    failed: {
      on: {
        ...always,
        'retry.requested': 'uploading',
        'app.changed': 'failed',
        'app.accepted': 'draft',
      },
    },
    /** Its record was removed before the upload ended. It is not unsent, but its bytes stay in case the record returns. */
    orphaned: {
      on: {
        ...always,
        'server.awaits': 'uploading',
        'reference.written': 'draft',
        'record.removed': 'ignored',
        'space.needed': 'removed',
      },
    },
    /** The server has the file. A download begins here. If a restore loses the file, its owner uploads it again. It is a draft while its row is only in Postgres. */
    cached: {
      on: {
        ...always,
        'server.awaits': 'uploading',
        'server.has': 'ignored',
        'reference.lost': 'removed',
        'record.removed': 'removed',
        'record.awaited': 'draft',
        'space.needed': 'removed',
      },
    },
    /** The entry and its bytes are deleted. */
    removed: { type: 'final' },
  },
};
