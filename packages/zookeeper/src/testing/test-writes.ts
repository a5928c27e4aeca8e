/**
 * Encodes ZooKeeper's write requests for tests. Each write can be sent alone or as part of a multi request, which
 * applies several operations atomically.
 */
import { utf8Encode } from '@odradek/protocol';
import type { AclEntry } from '@odradek/quorum';
import { OPEN_ACL } from '../access/acls.ts';
import { ANY_VERSION, OpCode } from '../wire/codes.ts';
import type { JuteWriter } from '../wire/jute.ts';
import { writeAcl } from '../wire/records.ts';

export interface TestWrite {
  readonly opCode: number;
  readonly writeBody: (writer: JuteWriter) => void;
}

export const Mode = {
  persistent: 0,
  ephemeral: 1,
  sequential: 2,
  ephemeralSequential: 3,
  container: 4,
  ttl: 5,
} as const;

interface CreateOptions {
  readonly mode?: number;
  readonly acl?: readonly AclEntry[];
  readonly ttlMs?: number | undefined;
}

const bytesOf = (value: string | null): Uint8Array | null =>
  value === null ? null : utf8Encode(value);

export const create = (
  path: string,
  value: string | null = '',
  { mode = Mode.persistent, acl = OPEN_ACL, ttlMs }: CreateOptions = {},
): TestWrite => ({
  opCode:
    ttlMs !== undefined
      ? OpCode.createTtl
      : mode === Mode.container
        ? OpCode.createContainer
        : OpCode.create2,
  writeBody: (writer) => {
    writer.string(path);
    writer.buffer(bytesOf(value));
    writeAcl(writer, acl);
    writer.int(mode);
    if (ttlMs !== undefined) writer.long(ttlMs);
  },
});

const versioned = (
  opCode: number,
  path: string,
  version: number,
  writeContent?: (writer: JuteWriter) => void,
): TestWrite => ({
  opCode,
  writeBody: (writer) => {
    writer.string(path);
    writeContent?.(writer);
    writer.int(version);
  },
});

export const setData = (path: string, value: string | null, version = ANY_VERSION): TestWrite =>
  versioned(OpCode.setData, path, version, (writer) => writer.buffer(bytesOf(value)));

export const setAcl = (path: string, acl: readonly AclEntry[], version = ANY_VERSION): TestWrite =>
  versioned(OpCode.setAcl, path, version, (writer) => writeAcl(writer, acl));

export const remove = (path: string, version = ANY_VERSION): TestWrite =>
  versioned(OpCode.delete, path, version);

export const check = (path: string, version = ANY_VERSION): TestWrite =>
  versioned(OpCode.check, path, version);
