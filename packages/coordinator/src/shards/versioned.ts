/**
 * Encodes keys and values of coordinator records in Kafka's format. Each key begins with an int16 for the kind of the
 * record. Each value begins with an int16 for its version.
 */
import { joinedCopy } from '@odradek/ports/joined';
import { write, Writer } from '@odradek/protocol';
import type { Message } from '@odradek/protocol';

/** Throws UnencodableValue if a value does not fit its type. */
export const versioned = <In>(
  schema: Message<unknown, In>,
  version: number,
  body: In,
): Uint8Array => versionedBy(version, (writer) => write(schema, version, body, writer));

export function versionedBy(version: number, writeBody: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  writer.int16(version);
  writeBody(writer);
  return joinedCopy(writer.finish());
}

export function isVersionOf({ info }: Message, version: number): boolean {
  const [min, max] = info.versions;
  return version >= min && version <= max;
}
