/**
 * Encodes and decodes the records of the metadata log. As in Kafka, a record begins with three varints: the frame
 * version, the record type, and the version of that type. The fields of the record follow, encoded like the fields of a
 * request.
 */
import { joined } from '@odradek/ports/joined';
import { decode, MalformedFrame, Reader, write, Writer } from '@odradek/protocol';
import { QuorumError } from '../errors.ts';
import { decodeAttributes, DEFAULT_ATTRIBUTES, encodeAttributes } from './attributes.ts';
import { sessionId, type SessionEnd } from './node.ts';
import {
  aclChanged,
  NO_SESSION,
  nodeChanged,
  nodeCreated,
  nodeDeleted,
  noOp,
  NOT_IMPORTED,
  sessionClosed,
  sessionOpened,
} from './record-schemas.ts';
import type { TreeRecord } from './record.ts';

/** Kafka uses the frame version 1. So neither system accepts the metadata log of the other system. */
const FRAME_VERSION = 0x6f;

/** Stored numbers. Never reuse a number for another type. */
const TypeId = {
  nodeCreated: 1,
  nodeChanged: 2,
  nodeDeleted: 3,
  sessionOpened: 4,
  sessionClosed: 5,
  noOp: 6,
  aclChanged: 7,
} as const;

/** The version of all record types. `readRecord` rejects every other one. */
const VERSION = 0;

const USUAL_RECORD_BYTES = 256;
/** The writer grows if it needs more. The records of a large multi-operation are far smaller than usual ones. */
const FIRST_BUFFER_BYTES_MAX = 256 * 1024;

const ENDS: readonly SessionEnd[] = ['closed', 'expired'];

export const encodeRecord = (record: TreeRecord): Uint8Array => encodeRecords([record])[0]!;

/** The results share one buffer, because allocating a buffer takes longer than encoding a record. */
export function encodeRecords(records: readonly TreeRecord[]): Uint8Array[] {
  const writer = new Writer(Math.min(records.length * USUAL_RECORD_BYTES, FIRST_BUFFER_BYTES_MAX));
  const ends = records.map((record) => (writeRecord(record, writer), writer.length));
  const bytes = joined(writer.finish());
  return ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end));
}

function writeRecord(record: TreeRecord, writer: Writer): void {
  writer.unsignedVarint(FRAME_VERSION);
  writer.unsignedVarint(TypeId[record.type]);
  writer.unsignedVarint(VERSION);
  switch (record.type) {
    case 'nodeCreated': {
      const { path, value, isValueNull = false, imported } = record;
      const ephemeralOwner = record.ephemeralOwner ?? NO_SESSION;
      const attributes = encodeAttributes(record.attributes ?? DEFAULT_ATTRIBUTES);
      write(
        nodeCreated,
        VERSION,
        { path, value, ephemeralOwner, isValueNull, attributes, ...imported },
        writer,
      );
      break;
    }
    case 'nodeChanged':
      write(nodeChanged, VERSION, record, writer);
      break;
    case 'aclChanged':
      write(
        aclChanged,
        VERSION,
        { path: record.path, attributes: encodeAttributes(record.attributes) },
        writer,
      );
      break;
    case 'nodeDeleted':
      write(nodeDeleted, VERSION, { path: record.path }, writer);
      break;
    case 'sessionOpened':
      write(sessionOpened, VERSION, record, writer);
      break;
    case 'sessionClosed':
      write(
        sessionClosed,
        VERSION,
        { sessionId: record.sessionId, end: ENDS.indexOf(record.end) },
        writer,
      );
      break;
    case 'noOp':
      write(noOp, VERSION, {}, writer);
  }
}

/**
 * The returned record shares no memory with `source`. `subject` names the record in error messages. Throws
 * QuorumError.
 */
export function decodeRecord(source: Uint8Array, subject: string): TreeRecord {
  try {
    return readRecord(new Reader(source), subject);
  } catch (cause) {
    if (!(cause instanceof MalformedFrame)) throw cause;
    throw new QuorumError('corrupt', `${subject} is not a valid record: ${cause.message}`, {
      cause,
    });
  }
}

/**
 * Throws for an unknown type or version, and the member of the quorum stops. If the member skipped the record, its
 * metadata would differ from the metadata of the other members.
 */
function readRecord(reader: Reader, subject: string): TreeRecord {
  const frameVersion = reader.unsignedVarint();
  const type = reader.unsignedVarint();
  const version = reader.unsignedVarint();
  if (frameVersion !== FRAME_VERSION || version !== VERSION)
    throw unknown(subject, frameVersion, type, version);
  const record = readBody(reader, type);
  if (record === undefined) throw unknown(subject, frameVersion, type, version);
  if (reader.bytesLeft > 0) reader.fail(`there are ${reader.bytesLeft} bytes after the record`);
  return record;
}

function readBody(reader: Reader, type: number): TreeRecord | undefined {
  switch (type) {
    case TypeId.nodeCreated: {
      const { path, value, ephemeralOwner, isValueNull, attributes, ...imported } = decode(
        nodeCreated,
        VERSION,
        reader,
      );
      const owner = ephemeralOwner === NO_SESSION ? null : sessionId(ephemeralOwner);
      return {
        type: 'nodeCreated',
        path,
        value: value.slice(),
        ephemeralOwner: owner,
        ...(isValueNull && { isValueNull }),
        ...(attributes.length > 0 && { attributes: decodeAttributes(attributes) }),
        ...(imported.version !== NOT_IMPORTED && { imported }),
      };
    }
    case TypeId.nodeChanged: {
      const { path, value, isValueNull } = decode(nodeChanged, VERSION, reader);
      return {
        type: 'nodeChanged',
        path,
        value: value.slice(),
        ...(isValueNull && { isValueNull }),
      };
    }
    case TypeId.aclChanged: {
      const { path, attributes } = decode(aclChanged, VERSION, reader);
      return { type: 'aclChanged', path, attributes: decodeAttributes(attributes) };
    }
    case TypeId.nodeDeleted:
      return { type: 'nodeDeleted', path: decode(nodeDeleted, VERSION, reader).path };
    case TypeId.sessionOpened: {
      const { timeoutMs, password } = decode(sessionOpened, VERSION, reader);
      return {
        type: 'sessionOpened',
        timeoutMs,
        ...(password.length > 0 && { password: password.slice() }),
      };
    }
    case TypeId.sessionClosed: {
      const body = decode(sessionClosed, VERSION, reader);
      const end = ENDS[body.end] ?? reader.fail(`unknown kind ${body.end} of a session's end`);
      return { type: 'sessionClosed', sessionId: sessionId(body.sessionId), end };
    }
    case TypeId.noOp:
      decode(noOp, VERSION, reader);
      return { type: 'noOp' };
    default:
      return undefined;
  }
}

const unknown = (
  subject: string,
  frameVersion: number,
  type: number,
  version: number,
): QuorumError =>
  new QuorumError(
    'unknownRecord',
    `${subject} is of type ${type}, version ${version} (frame ${frameVersion}), which this version of Odradek does not support. ` +
      'A newer version of Odradek or another system has written the metadata log: start the program that has written it.',
  );
