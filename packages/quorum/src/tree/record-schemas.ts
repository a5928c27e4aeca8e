/**
 * Defines the fields of each type of record in the metadata log. Fields with a `tag` are Kafka's tagged fields: they
 * are stored only if their value differs from the default.
 */
import { message } from '@odradek/protocol';
import { boolean, bytes, int32, int64, int8, string } from '@odradek/protocol/schema';

export const NO_SESSION = -1;
export const NOT_IMPORTED = -1;

export const nodeCreated = /*@__PURE__*/ message(
  { name: 'NodeCreatedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    path: string(),
    value: bytes(),
    ephemeralOwner: int64({ tag: 0, default: NO_SESSION }),
    isValueNull: boolean({ tag: 1, default: false }),
    attributes: bytes({ tag: 2 }),
    /** The last four fields are set only for a node that is imported from ZooKeeper. */
    version: int64({ tag: 3, default: NOT_IMPORTED }),
    childrenVersion: int64({ tag: 4, default: 0 }),
    createdMs: int64({ tag: 5, default: 0 }),
    modifiedMs: int64({ tag: 6, default: 0 }),
  }),
);
export const nodeChanged = /*@__PURE__*/ message(
  { name: 'NodeChangedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    path: string(),
    value: bytes(),
    isValueNull: boolean({ tag: 0, default: false }),
  }),
);
export const aclChanged = /*@__PURE__*/ message(
  { name: 'AclChangedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    path: string(),
    attributes: bytes(),
  }),
);
export const nodeDeleted = /*@__PURE__*/ message(
  { name: 'NodeDeletedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    path: string(),
  }),
);
export const sessionOpened = /*@__PURE__*/ message(
  { name: 'SessionOpenedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    timeoutMs: int32(),
    password: bytes({ tag: 0 }),
  }),
);
export const sessionClosed = /*@__PURE__*/ message(
  { name: 'SessionClosedRecord', versions: [0, 0], flexible: 0 },
  () => ({
    sessionId: int64(),
    end: int8(),
  }),
);
export const noOp = /*@__PURE__*/ message(
  { name: 'NoOpRecord', versions: [0, 0], flexible: 0 },
  () => ({}),
);
