/** The fixed limits of the AMQP server. docs/reference/amqp.md lists the limits that an application may run into. */
const MIB = 1024 * 1024;

/** The largest message that a client may send. RabbitMQ 4 has the same default. */
export const MESSAGE_BYTES_MAX = 16 * MIB;
/** The largest frame that a client may send. Larger messages need several frames. */
export const FRAME_BYTES_MAX = 128 * 1024;
/** Messages that are partly received or partly sent, and open transactions. */
export const INCOMPLETE_BYTES = { connection: 4 * MESSAGE_BYTES_MAX, server: 256 * MIB } as const;
/** The memory of channels, sessions, consumers and links, with their names and selectors. */
export const STATE_BYTES = { connection: 32 * MIB, server: 64 * MIB } as const;
/** The two limits for a server refuse only connections above this size. So large clients cannot lock out the others. */
export const MODEST_BYTES_MAX = 256 * 1024;
/** What the parts of a connection count toward STATE_BYTES. A reader of a topic has a Kafka consumer of its own. */
export const COST_BYTES = { channel: 4096, link: 1024, reader: 32 * 1024 } as const;
/** The server stops reading from a connection while this many received bytes are not yet stored (backpressure). */
export const UNSTORED_BYTES_MAX = 4 * MIB;
/** A connection gets no further messages while this many bytes are unsent. */
export const UNSENT_BYTES_MAX = MIB;
/** The highest number of a channel (AMQP 0-9-1) or of a session (AMQP 1.0). */
export const CHANNEL_MAX = 2047;
/** The number of consumers or links of one connection. */
export const LINKS_MAX = 10_000;
/** A connection is closed if it is not open after this time. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
/** After a request to close, the server waits this long for the client's answer. */
export const CLOSE_TIMEOUT_MS = 3_000;
/** The interval at which the server asks clients to send heartbeats. It waits twice as long for them. */
export const HEARTBEAT_MS = 60_000;
/** Lists, maps and selectors may be nested to this depth. */
export const DEPTH_MAX = 64;
/** The items of all lists, maps and arrays in a message that a client sends. */
export const ITEMS_MAX = 65_536;
/** The same for a stored message. Version 0.1.0 has accepted this many. */
export const STORED_ITEMS_MAX = 250_000;
/** An item of an array may have no bytes at all. A frame or a message may have this many items more than bytes. */
export const ITEMS_WITHOUT_BYTES_MAX = 1_024;
/** The properties, annotations and footers of a message that a client sends. Each becomes a header of the record. */
export const PROPERTIES_MAX = 4_096;
/** The memory of a decoded item. */
export const ITEM_BYTES = 64;
/** The parts of a message that the server converts: all but a body of bytes or text. */
export const CONVERTED_BYTES_MAX = MIB;
/** The large messages that wait for their conversion on one server. A further one is converted in a single step. */
export const UNCONVERTED_BYTES_MAX = 64 * MIB;
/** The characters of an address of AMQP 1.0. */
export const ADDRESS_LENGTH_MAX = 4_096;
/** The steps for applying one selector to one message, or for routing one message. A step compares two characters. */
export const STEPS_MAX = 2_000_000;
/** The messages of a queue that are unacknowledged, delayed, refused by selectors, or sorted by their priorities. */
export const OPEN_MESSAGES_MAX = 100_000;
/** The records that the owners of queues on one server keep in memory. Others are read again. */
export const OWNED_BYTES_MAX = 128 * MIB;
/** The bytes of the messages that the consumers of one topic or subscription hold without an acknowledgement. */
export const HELD_BYTES_MAX = 64 * MIB;
/** The topics that match the wildcards of one reader. */
export const PATTERN_TOPICS_MAX = 1_000;
/** The number of queues, exchanges, bindings and subscriptions together. */
export const DEFINITIONS_MAX = 100_000;
/** The stored size of one definition, and of all together. */
export const DEFINITION_BYTES_MAX = 256 * 1024;
export const DEFINITIONS_BYTES_MAX = 32 * MIB;
