/**
 * Compiles the declaration of a protocol message into a codec, which encodes and decodes one version of that message.
 * Everything that depends on the version (which fields exist and how lengths are encoded) is decided once here, instead
 * of on every call of the codec.
 */
import { OBJECT_SLOTS } from '../bytes/reader.ts';
import { UnencodableValue } from '../bytes/writer.ts';
import type { Codec } from './codec.ts';
import { defaultOf, defaultTest, isOmissible } from './defaults.ts';
import type { Field, Kind, Shape } from './fields.ts';
import { scalarCodec, writeLength } from './scalars.ts';
import { readTagged, type TaggedField, writeTagged } from './tagged.ts';

export interface Encoding {
  readonly version: number;
  /** Compact lengths, and tagged fields at the end of each struct (KIP-482). */
  readonly isFlexible: boolean;
}

/**
 * The codec also contains the minimum size of a value in the frame, and the memory that the decoded value needs (in
 * slots, see Reader). So the reader can refuse an array that is too long before it allocates memory.
 *
 * Source code generated at runtime would be two to four times as fast as this codec. But web pages with a content
 * security policy do not allow it.
 */
export function compileStruct(shape: Shape, encoding: Encoding): Codec<Record<string, unknown>> {
  const { isFlexible } = encoding;
  const fields = Object.entries(shape);
  const names = fields.map(([name]) => name);
  // Undefined for fields that do not exist at this position in this version.
  const codecs = fields.map(([, field]) =>
    isPresent(field, encoding) && field.options.tag === undefined
      ? compileField(field, encoding)
      : undefined,
  );
  const defaults = fields.map(([, field]) => defaultOf(field));
  // Undefined for mandatory fields, so that the codec refuses a missing value.
  const fallbacks = fields.map(([, field]) => (isOmissible(field) ? defaultOf(field) : undefined));
  const tagged = compileTagged(shape, encoding);

  return {
    bytesMin: codecs.reduce((total, codec) => total + (codec?.bytesMin ?? 0), isFlexible ? 1 : 0),
    slots: codecs.reduce(
      (total, codec) => total + (codec?.slots ?? 0),
      OBJECT_SLOTS + names.length,
    ),
    read(reader) {
      // Bodies of all versions have the same fields in the same order, so they share one hidden class. This is faster
      // than cloning an empty body (measured).
      const body: Record<string, unknown> = {};
      for (let i = 0; i < names.length; i++) {
        const codec = codecs[i];
        body[names[i]!] = codec === undefined ? defaults[i] : codec.read(reader);
      }
      if (isFlexible) readTagged(reader, tagged, body);
      return body;
    },
    write(writer, value) {
      if (typeof value !== 'object' || value === null) {
        throw new UnencodableValue(`expected a struct, but found ${String(value)}`);
      }
      const body = value as Record<string, unknown>;
      let i = 0;
      try {
        for (; i < names.length; i++) {
          const codec = codecs[i];
          if (codec === undefined) continue;
          const field = body[names[i]!];
          codec.write(writer, field === undefined ? fallbacks[i] : field);
        }
      } catch (error) {
        throw within(names[i]!, error);
      }
      if (isFlexible) writeTagged(writer, tagged, body);
    },
  };
}

function compileTagged(shape: Shape, encoding: Encoding): readonly TaggedField[] {
  if (!encoding.isFlexible) return [];
  const fields: TaggedField[] = [];
  for (const [name, field] of Object.entries(shape)) {
    const { tag } = field.options;
    if (tag === undefined || !isPresent(field, encoding)) continue;
    fields.push({ name, tag, codec: compileField(field, encoding), isDefault: defaultTest(field) });
  }
  return fields.sort((a, b) => a.tag - b.tag);
}

function compileField(field: Field, encoding: Encoding): Codec {
  return compileKind(field.kind, encoding, isNullable(field, encoding));
}

function compileKind(kind: Kind, encoding: Encoding, nullable: boolean): Codec {
  switch (kind.type) {
    case 'array':
      return arrayCodec(compileKind(kind.element, encoding, false), encoding.isFlexible, nullable);
    case 'struct': {
      const codec = compileStruct(kind.shape, encoding);
      return nullable ? nullableStructCodec(codec) : codec;
    }
    default:
      return scalarCodec(kind.type, encoding.isFlexible, nullable);
  }
}

function arrayCodec(element: Codec, isFlexible: boolean, nullable: boolean): Codec {
  const elementSlots = 1 + element.slots;
  const { bytesMin } = element;
  const empty = Object.freeze([]);
  return {
    bytesMin: isFlexible ? 1 : 4,
    slots: 0,
    read(reader) {
      const count = isFlexible
        ? reader.compactArrayLength(bytesMin, elementSlots)
        : reader.arrayLength(bytesMin, elementSlots);
      if (count === 0) return empty;
      if (count < 0) return nullable ? null : reader.fail('an array cannot be null here');
      const elements = new Array<unknown>(count);
      for (let i = 0; i < count; i++) elements[i] = element.read(reader);
      return elements;
    },
    write(writer, value) {
      if (value === null && nullable) return writeLength(writer, isFlexible, -1);
      if (!Array.isArray(value)) {
        throw new UnencodableValue(`expected an array, but found ${String(value)}`);
      }
      writeLength(writer, isFlexible, value.length);
      let i = 0;
      try {
        for (; i < value.length; i++) element.write(writer, value[i]);
      } catch (error) {
        throw within(String(i), error);
      }
    },
  };
}

/** One byte marks whether the struct exists: 1, or -1 for null. Compact encodings use it, too. */
function nullableStructCodec(codec: Codec): Codec {
  return {
    bytesMin: 1,
    slots: 0,
    read(reader) {
      if (reader.int8() < 0) return null;
      reader.charge(codec.slots);
      return codec.read(reader);
    },
    write(writer, value) {
      writer.int8(value === null ? -1 : 1);
      if (value !== null) codec.write(writer, value);
    },
  };
}

function isPresent({ options }: Field, { version }: Encoding): boolean {
  return version >= (options.since ?? 0) && version <= (options.until ?? Infinity);
}

function isNullable({ options }: Field, { version }: Encoding): boolean {
  return (
    options.nullable === true || (options.nullable !== undefined && version >= options.nullable)
  );
}

/** Adds the path of the value to the error message, such as "topics: 3: name: a string cannot be null here". */
function within(path: string, error: unknown): unknown {
  if (error instanceof UnencodableValue) error.message = `${path}: ${error.message}`;
  return error;
}
