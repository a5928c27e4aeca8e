export type { OutsideCall, OutsideFunction } from '../../mutations/api.ts';
export type { AcceptedCall, CallRecords } from '../../mutations/call-records.ts';
export { failureOf, refusalIn } from '../../mutations/draft.ts';
export type {
  Confinement,
  CreatedRows,
  GuardedOutsideCall,
  OrphanCheck,
  ReuseCheck,
  RowChange,
  ShownValue,
  WrittenValue,
} from '../../mutations/outside-call.ts';
export type {
  DatabaseCopies,
  ErasedInDatabase,
  FollowedDatabase,
  LeftInDatabase,
} from '../log/followed-rows.ts';
export type { FoundLoss } from '../log/lost-calls.ts';
export { guardedTablesOf } from '../admission/outside-reuses.ts';
export { storedResult } from '../admission/mutations/result.ts';
export * from '../failure-policy.ts';
export { Turns } from '../users/turns.ts';
export { Changes, Late, inTime, retryPauseMs } from '../waiting.ts';
export type * from './api.ts';
export { isEventTable, topicOrTable } from '../../app/tables.ts';
export { joinName, keyInTable, splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
