export type { RefusedChange } from './refused-change.ts';
export type { RoomBus, StateBus } from './state-bus.ts';
export { view } from './view.ts';
export type { RoomEvent, RoomViewOptions, View, ViewOptions } from './view.ts';
