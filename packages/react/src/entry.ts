/** The module `odradek/react`. */
export { useBus, useConnection, useUnsent } from './bus.ts';
export type { OpenedBus, RoomsBus } from './bus.ts';
export { usePresence, useRoomStatus, useRows, useTimeline, useUnread } from './room.ts';
export type { RowsOptions, TimelineOptions, TimelineView } from './room.ts';
export { useStore } from './store.ts';
