/** Defines the numeric constants of ZooKeeper's wire protocol, such as operation codes and error codes. */

export const OpCode = {
  error: -1,
  closeSession: -11,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  createTtl: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  /** Only Odradek has this request. It creates a node with the versions and times that it had in ZooKeeper. */
  importNode: 20_000,
} as const;

export const Code = {
  ok: 0,
  /** In a multi-operation: this operation was not tried, because an earlier one has failed. */
  runtimeInconsistency: -2,
  marshallingError: -5,
  unimplemented: -6,
  badArguments: -8,
  noNode: -101,
  noAuth: -102,
  badVersion: -103,
  noChildrenForEphemerals: -108,
  nodeExists: -110,
  notEmpty: -111,
  sessionExpired: -112,
  invalidAcl: -114,
  authFailed: -115,
  noWatcher: -121,
  reconfigDisabled: -123,
  quotaExceeded: -125,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

export const EventType = { created: 1, deleted: 2, dataChanged: 3, childrenChanged: 4 } as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/** A request has an id (xid), which its response repeats. These ids are reserved. */
export const Xid = { notification: -1, ping: -2, auth: -4 } as const;

/** In a request: the operation applies to every version of the node. */
export const ANY_VERSION = -1;

export const PASSWORD_BYTES = 16;
