/**
 * Defines how the AMQP server represents a message internally, whether it comes from AMQP 1.0, from AMQP 0-9-1 or from
 * a Kafka record. The fields are named as in AMQP 1.0.
 */
import { AmqpError } from '../errors.ts';
import { PROPERTIES_MAX } from '../limits.ts';
import type { Shape } from '../values/json-form.ts';
import { numberIn, textIn, type Table, type Value } from '../values/value.ts';

/** The fields of AMQP 1.0's section `header`, in their order, each with its usual type. */
export const HEADER_FIELDS = {
  durable: 'boolean',
  priority: 'ubyte',
  ttl: 'uint',
  'first-acquirer': 'boolean',
  'delivery-count': 'uint',
} as const;

/** The same for the section `properties`. */
export const PROPERTY_FIELDS = {
  'message-id': 'string',
  'user-id': 'binary',
  to: 'string',
  subject: 'string',
  'reply-to': 'string',
  'correlation-id': 'string',
  'content-type': 'symbol',
  'content-encoding': 'symbol',
  'absolute-expiry-time': 'timestamp',
  'creation-time': 'timestamp',
  'group-id': 'string',
  'group-sequence': 'uint',
  'reply-to-group-id': 'string',
} as const;

export type Field = keyof typeof HEADER_FIELDS | keyof typeof PROPERTY_FIELDS;

export interface Body {
  /**
   * How AMQP 1.0 carries the body:
   *
   * - 'data': bytes in one data section. All bodies of AMQP 0-9-1 are of this kind.
   * - 'text' and 'binary': a string or bytes in an amqp-value section.
   * - 'value' and 'sequence': another value, or the list of an amqp-sequence section. `bytes` is JSON.
   * - 'sections': several sections or none. `bytes` is their encoding.
   */
  readonly kind: 'data' | 'text' | 'binary' | 'value' | 'sequence' | 'sections';
  /** The value of the record. Null for an amqp-value section with null. */
  readonly bytes: Uint8Array | null;
  /** The types within the JSON. */
  readonly shape?: Shape;
}

export interface Message {
  readonly fields: ReadonlyMap<Field, Value>;
  /** The application properties of AMQP 1.0, which are the headers of AMQP 0-9-1. */
  readonly properties: Table;
  readonly annotations: Table;
  readonly footer: Table;
  readonly body: Body;
  /** The structured values that have been converted for the record already (to-record.ts). */
  readonly headerValues?: ReadonlyMap<Value, HeaderValue>;
}

export type HeaderValue = readonly [Uint8Array | null, Shape];

export interface Decoded {
  readonly message: Message;
  /** The memory of its bytes and of its decoded items. */
  readonly sizeBytes: number;
}

/** The annotations for the exchange and the routing key with which a message was published. RabbitMQ uses the same. */
export const EXCHANGE = 'x-exchange';
export const ROUTING_KEY = 'x-routing-key';
/** The annotation for the header BCC. It is stored only in a queue whose dead letters are routed with these keys. */
export const BLIND_KEYS = 'x-bcc';
/** The annotation for a time to live, as text, that the 32 bits of the field `ttl` cannot hold. */
export const LONG_TTL = 'x-opt-expiration';

export function ttlMsOf({ fields, annotations }: Message): number | undefined {
  return numberIn(fields.get('ttl')) ?? (Number(textIn(annotations.get(LONG_TTL))) || undefined);
}

/** Returns a copy of the map with these changes. Undefined removes an entry. */
export function changed<K extends string>(
  map: ReadonlyMap<K, Value>,
  changes: { readonly [Name in K]?: Value | undefined },
): Map<K, Value> {
  const copy = new Map(map);
  for (const [name, value] of Object.entries(changes) as [K, Value | undefined][]) {
    if (value === undefined) copy.delete(name);
    else copy.set(name, value);
  }
  return copy;
}

/** Returns the time at which a message expires, or Infinity. `queueTtlMs` is the limit of the message's queue. */
export function expiryOf(message: Message, storedAtMs: number, queueTtlMs = Infinity): number {
  const { fields } = message;
  const ttlMs = Math.min(ttlMsOf(message) ?? Infinity, queueTtlMs);
  // JMS writes 0 for a message that does not expire.
  return Math.min(storedAtMs + ttlMs, numberIn(fields.get('absolute-expiry-time')) || Infinity);
}

/** Returns a message that a client has sent. Throws AmqpError if it has too many properties. */
export function withFewProperties(message: Message): Message {
  const { properties, annotations, footer } = message;
  if (properties.size + annotations.size + footer.size <= PROPERTIES_MAX) return message;
  throw new AmqpError('too-large', `a message may have ${PROPERTIES_MAX} properties or headers`);
}
