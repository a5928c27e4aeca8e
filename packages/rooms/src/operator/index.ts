export { isFileRef, type FileRef } from '../files/reference.ts';
export { nameInWhere, rootOf, valueAt, valuesAt } from '../queries/paths.ts';
export { isWords } from '../queries/search/hook.ts';
export { shapeOf } from '../records/json.ts';
export { problemOfRoom } from '../records/keys.ts';
export type { ActivityReport, ActivityScope, OpenQuery, TableRead } from './activity-report.ts';
export { appsAmong, controlTopicOf, listApps } from './apps.ts';
export { checkDeploy, type Change, type Unfit } from './deploy-check.ts';
export { RoomServerError } from './questioner.ts';
export type { AppTopic, RoomDescription, RoomMember, RoomSummary, TopicUse } from './questions.ts';
export { RoomOperator, type RecordsPage, type RoomsPage } from './room-operator.ts';
export type { StoredRecord } from './stored-records.ts';
export { followedTopicsOf } from './user-report.ts';
export type { JoinedRoom, UserConnection, UserReport } from './user-report.ts';
export { carriedOf, type CarriedRecord } from './carried-record.ts';
export {
  ImportCheck,
  fieldsOfSchema,
  mayDeclareFallback,
  withoutRowFallback,
} from './import-check.ts';
export {
  ImportWriter,
  KEY_SUFFIX_DIGITS,
  isEvent,
  isOrderedKey,
  type ImportedRecord,
} from './import-writer.ts';
export { WholeRooms } from './whole-rooms.ts';
export * from './data/api.ts';
export { openRoomData } from './data/client.ts';
