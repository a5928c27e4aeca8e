/** Tests how much work a multiRead does, because all other clients wait for it. */
import { expect, it, vi } from 'vitest';
import { MULTI_READ_ITEMS_MAX } from '../limits.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { juteReader, JuteWriter } from '../wire/jute.ts';
import { writeMultiEnd, writeMultiHeader } from '../wire/records.ts';
import type { Client, LocalParts } from './local-request.ts';
import { multiRead } from './reads.ts';

const NODE = {
  value: new Uint8Array(0),
  attributes: { acl: [] },
  childCount: MULTI_READ_ITEMS_MAX + 1,
};

function readAll(opCode: number, paths: readonly string[]) {
  const get = vi.fn<() => typeof NODE>(() => NODE);
  const mayAccess = vi.fn<() => boolean>(() => true);
  const parts = {
    quorum: { tree: { get, children: () => [] } },
    quotas: { statsAt: () => undefined },
    mayAccess,
  };
  const writer = new JuteWriter();
  for (const path of paths) {
    writeMultiHeader(writer, opCode, -1);
    writer.string(path);
    writer.boolean(false);
  }
  writeMultiEnd(writer);
  const client = { caller: { identities: [] } } as unknown as Client;
  const code = multiRead(juteReader(writer.take()), writer, client, parts as unknown as LocalParts);
  return { code, lookUps: get.mock.calls.length, checks: mayAccess.mock.calls.length };
}

it('looks up and checks each node once', () => {
  const paths = Array.from({ length: 1_000 }, (_, at) => `/${at % 10}`);
  expect(readAll(OpCode.getData, paths)).toEqual({ code: Code.ok, lookUps: 10, checks: 10 });
});

it('looks up no node after the response has reached its limit', () => {
  const paths = Array.from({ length: 1_000 }, (_, at) => `/${at}`);
  expect(readAll(OpCode.getChildren, paths)).toEqual({ code: Code.ok, lookUps: 1, checks: 1 });
});
