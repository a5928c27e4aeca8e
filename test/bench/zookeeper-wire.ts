/**
 * Encodes the few types of request that the ZooKeeper benchmark sends. The benchmark has its own encoder so that it
 * shares no code with the server under test.
 */

export const VALUE_BYTES = 100;
/** Positions in a frame, including its length field. A request and a response both begin with the request's number. */
export const XID_AT = 4;
export const ERROR_AT = 16;

const OPCODES = { create: 1, getData: 4, setData: 5, closeSession: -11 } as const;
const SESSION_TIMEOUT_MS = 30_000;
const PASSWORD_BYTES = 16;
const ALL_PERMISSIONS = 31;
const PERSISTENT = 0;
const ANY_VERSION = -1;

const int = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
};
const sized = (...parts: Buffer[]): Buffer => {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([int(bytes.length), bytes]);
};
const text = (value: string): Buffer => sized(Buffer.from(value));
const longZero = Buffer.alloc(8);
const no = Buffer.alloc(1);
const value = sized(Buffer.alloc(VALUE_BYTES, 'odradek'));

/** The sender writes the number of the request at `XID_AT`. */
const request = (name: keyof typeof OPCODES, ...fields: Buffer[]): Buffer =>
  sized(int(0), int(OPCODES[name]), ...fields);

/** The fields are the protocol version, the last zxid, the timeout, the session, its password, and "read-only". */
export const newSession = (): Buffer =>
  sized(
    int(0),
    longZero,
    int(SESSION_TIMEOUT_MS),
    longZero,
    sized(Buffer.alloc(PASSWORD_BYTES)),
    no,
  );

export const create = (path: string): Buffer => {
  const openToAll = [int(1), int(ALL_PERMISSIONS), text('world'), text('anyone')];
  return request('create', text(path), value, ...openToAll, int(PERSISTENT));
};

/** Sets no watch. */
export const getData = (path: string): Buffer => request('getData', text(path), no);

export const setData = (path: string): Buffer =>
  request('setData', text(path), value, int(ANY_VERSION));

export const closeSession = (): Buffer => request('closeSession');
