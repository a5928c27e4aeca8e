/**
 * Declares, encodes and decodes protocol messages. A message is declared with its name, its versions and a function
 * that returns its fields. Declarations cost almost nothing at startup, because the codec for each version is created
 * on first use.
 */
import { Reader } from '../bytes/reader.ts';
import { UnencodableValue, Writer } from '../bytes/writer.ts';
import type { Codec } from './codec.ts';
import { compileStruct } from './compile.ts';
import type { BodyOf, InputOf, Shape } from './fields.ts';

export interface MessageInfo {
  /**
   * Undefined for messages that do not belong to an API, such as records in a log or the subscription of a group
   * member.
   */
  readonly key?: number;
  /** Kafka's name, such as "MetadataRequest". */
  readonly name: string;
  readonly versions: readonly [min: number, max: number];
  /** The first version with compact lengths and tagged fields (KIP-482). */
  readonly flexible?: number;
}

export interface Message<Out = unknown, In = never> {
  readonly info: MessageInfo;
  /** The declared fields, for documentation and for generated test data. */
  readonly shape: () => Shape;
  /** Throws RangeError for a version that the message does not have. */
  readonly codec: (version: number) => Codec<Out>;
  /** Only for type inference. It never has a value. */
  readonly types?: { readonly out: Out; readonly in: (value: In) => void };
}

/** The type of a decoded message. It has the fields of all versions; missing fields have their default values. */
export type Body<M extends Message> = M extends Message<infer Out> ? Out : never;
/** The input for encoding. Fields with a default and fields that do not exist in all versions may be left out. */
export type Input<M extends Message> = M extends Message<unknown, infer In> ? In : never;

/** Mark each call with `@__PURE__`. Then bundlers remove the messages that a program does not use. */
export function message<S extends Shape>(
  info: MessageInfo,
  shape: () => S,
): Message<BodyOf<S>, InputOf<S>> {
  const codecs: (Codec | undefined)[] = [];
  return {
    info,
    shape,
    codec(version) {
      const codec = (codecs[version] ??= compileVersion(info, shape, version));
      return codec as Codec<BodyOf<S>>;
    },
  };
}

function compileVersion(info: MessageInfo, shape: () => Shape, version: number): Codec {
  const [min, max] = info.versions;
  if (!Number.isInteger(version) || version < min || version > max) {
    throw new RangeError(`${info.name} has the versions ${min} to ${max}, but not ${version}`);
  }
  return compileStruct(shape(), { version, isFlexible: isFlexible(info, version) });
}

export function isFlexible(info: MessageInfo, version: number): boolean {
  return info.flexible !== undefined && version >= info.flexible;
}

/**
 * Reads one body. Like Kafka, it ignores bytes after the body. Byte arrays are views of `source`. Throws only
 * MalformedFrame, whatever the bytes are.
 */
export function decode<Out>(of: Message<Out>, version: number, source: Uint8Array | Reader): Out {
  const codec = of.codec(version);
  const reader = source instanceof Reader ? source : new Reader(source);
  reader.subject = `${of.info.name} v${version}`;
  return codec.read(reader);
}

/** Writes one body. Large byte arrays are referenced and not copied, so they must not change before they are sent. */
export function encode<In>(
  to: Message<unknown, In>,
  version: number,
  body: NoInfer<In>,
): Uint8Array[] {
  const writer = new Writer();
  write(to, version, body, writer);
  return writer.finish();
}

/**
 * Writes one body after the bytes that `writer` already has. If a value does not fit its type, it throws
 * UnencodableValue with the path of the value.
 */
export function write<In>(
  to: Message<unknown, In>,
  version: number,
  body: NoInfer<In>,
  writer: Writer,
): void {
  try {
    to.codec(version).write(writer, body);
  } catch (error) {
    if (error instanceof UnencodableValue) {
      error.message = `${to.info.name} v${version}: ${error.message}`;
    }
    throw error;
  }
}
