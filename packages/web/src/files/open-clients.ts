/** Lets the code of files find the clients that have a storage, whether it is loaded before or after they open. */
import type { RoomFront } from '@odradek/rooms/client';

export const openClients: {
  readonly fronts: Set<RoomFront>;
  onOpen?: (front: RoomFront) => void;
  /** Runs the check of a storage that is being opened (full-device.ts). */
  onCheck?: (check: () => Promise<unknown>, storageName: string) => Promise<unknown>;
} = { fronts: /*@__PURE__*/ new Set() };

/** Returns the function to call when the client closes. */
export function announceClient(front: RoomFront): () => void {
  openClients.fronts.add(front);
  openClients.onOpen?.(front);
  return () => void openClients.fronts.delete(front);
}
