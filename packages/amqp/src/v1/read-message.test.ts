/** Tests the limits for the parts of a message that the server has to convert. */
import { expect, it } from 'vitest';
import { CONVERTED_BYTES_MAX as LIMIT, PROPERTIES_MAX } from '../limits.ts';
import { atOnce } from '../values/pace.ts';
import { described, list, mapOf, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';
import { readMessage } from './read-message.ts';
import { Section } from './sections.ts';

const read = (section: number, value: Value) =>
  atOnce(readMessage(encodeValue(described(section, value)))).message;

it('passes on a long body of bytes or text', () => {
  expect(read(Section.DATA, new Uint8Array(2 * LIMIT)).body.bytes).toHaveLength(2 * LIMIT);
  expect(read(Section.VALUE, '\0'.repeat(2 * LIMIT)).body.bytes).toHaveLength(2 * LIMIT);
});

it('limits a structured body, and counts the escapes that its JSON would need', () => {
  expect(read(Section.VALUE, list(['a'.repeat(LIMIT - 100)])).body.kind).toBe('value');
  for (const item of [new Uint8Array(LIMIT), '\0'.repeat(LIMIT / 4)])
    expect(() => read(Section.VALUE, list([item]))).toThrow('send the body as bytes or text');
});

it('limits the number of properties', () => {
  const withProperties = (length: number) =>
    read(
      Section.APPLICATION_PROPERTIES,
      mapOf(Array.from({ length }, (_, at) => [String(at), true])),
    );
  expect(withProperties(PROPERTIES_MAX).properties.size).toBe(PROPERTIES_MAX);
  expect(() => withProperties(PROPERTIES_MAX + 1)).toThrow('4096 properties');
});
