/** The module `odradek/react`. */
export { useBus, useConnection, useUnsent } from './bus.ts';
export type { OpenedBus, RoomsBus } from './bus.ts';
export { useDraft } from './draft.ts';
export { useFile } from './file.ts';
export { useRefused } from './refused.ts';
export {
  usePendingWrites,
  usePresence,
  useRoomStatus,
  useRow,
  useRows,
  useTimeline,
  useUnread,
} from './room.ts';
export type { RowsOptions, RowView, TimelineOptions, TimelineView } from './room.ts';
export { useStore } from './store.ts';
export { useCount, useQuery } from './query.ts';
export type { QueryView } from './query.ts';
export { useTotals } from './totals.ts';
