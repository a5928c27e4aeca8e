export * from '../index-store/index.ts';
export type * from './api.ts';
export { RoomsConfigError, controlTopicOf, stateTopicOf } from './log/create-topics.ts';
export { startRoomServer } from './room-server.ts';
