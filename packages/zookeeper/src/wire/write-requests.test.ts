/** Tests that the operations of a large multi share the objects that they can share. */
import { expect, it } from 'vitest';
import { create } from '../testing/test-writes.ts';
import { juteReader, JuteWriter } from './jute.ts';
import { readWrite, type Write } from './write-requests.ts';

function decodedCreate(path: string, value: string | null): Write & { readonly op: 'create' } {
  const writer = new JuteWriter();
  const { opCode, writeBody } = create(path, value);
  writeBody(writer);
  return readWrite(juteReader(writer.take()), opCode) as Write & { readonly op: 'create' };
}

it('creates no objects for an empty value and for the open ACL', () => {
  const first = decodedCreate('/a', '');
  const second = decodedCreate('/b', '');
  expect(second.value).toBe(first.value);
  expect(second.acl).toBe(first.acl);
});

it('tells null from an empty value', () => {
  expect(decodedCreate('/a', null).value).toBeNull();
  expect(decodedCreate('/a', '').value).toHaveLength(0);
});

it("reads a path that is longer than Kafka's strings", () => {
  const path = '/é'.repeat(20_000);
  expect(decodedCreate(path, '').path).toBe(path);
});
