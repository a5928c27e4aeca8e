import { checkOptions } from '@odradek/ports/options';
import type { FileRef, Room } from '@odradek/rooms';
import type { FileOptions, FileSnapshot } from '@odradek/rooms/client/files';
import { FILE_OPTIONS, LOADING, file } from '@odradek/web/files';
import { useStore } from './store.ts';

/** The URL and the state of a file. Without a room or a reference, and on a server, the state is 'loading'. */
export function useFile(
  room: Room | undefined,
  ref: FileRef | null | undefined,
  options?: FileOptions,
): FileSnapshot {
  checkOptions('useFile', options, FILE_OPTIONS);
  return useStore(room && ref ? file(room, ref, options) : undefined, LOADING);
}
