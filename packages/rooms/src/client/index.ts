export { SUBPROTOCOL } from '../wire/messages.ts';
export type * from './api.ts';
export { connectToRooms, linkDirectly } from './connect.ts';
export type { RoomConnectOptions } from './connect.ts';
export { RoomError } from './errors.ts';
export {
  countDoubtedFiles,
  countUnsentFiles,
  hasResentWrites,
  needsFileCode,
} from './files/hook.ts';
export type { FileHome } from './files/hook.ts';
export { RoomFront } from './front/front.ts';
export type { FrontOptions } from './front/front.ts';
export type { FrontRoom } from './front/room.ts';
export { countUnsent } from './front/stored-counts.ts';
export { LINK_VERSION } from './link.ts';
export type { LinkEnd, ToFront, ToSession } from './link.ts';
export { observerOf } from './observer.ts';
export { claimStorage } from './session/own-app.ts';
export { OTHER_SUBJECT, OTHER_TOKEN, hasClaimsOf } from './session/own-token.ts';
export type { Claim } from './session/own-app.ts';
export { hasToken, madeAtOf } from './session/url-parameters.ts';
export { RoomSession } from './session/session.ts';
export type { SendGate, SessionOptions } from './session/session.ts';
export { MemoryStorage } from './storage/memory-storage.ts';
export type * from './storage/storage.ts';
export type { Release } from './front/left-notes.ts';
export type { MadeAt, Unstored } from './storage/format.ts';
