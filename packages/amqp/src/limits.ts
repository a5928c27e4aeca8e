/** The fixed limits of the AMQP server. docs/amqp.md lists the limits that an application may run into. */
const MIB = 1024 * 1024;

/** The largest message that a client may send. RabbitMQ 4 has the same default. */
export const MESSAGE_BYTES_MAX = 16 * MIB;
/** The largest frame that a client may send. Larger messages need several frames. */
export const FRAME_BYTES_MAX = 128 * 1024;
/** The first frames of messages whose last frame has not arrived, over all channels or links of a connection. */
export const INCOMPLETE_BYTES_MAX = 4 * MESSAGE_BYTES_MAX;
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
/** The items of all lists and maps in one message. A decoded item needs much more memory than its encoding. */
export const ITEMS_MAX = 250_000;
/** The bytes of the messages that the consumers of one queue or subscription hold without an acknowledgement. */
export const HELD_BYTES_MAX = 64 * MIB;
/** The number of queues, exchanges, bindings and subscriptions together. */
export const DEFINITIONS_MAX = 100_000;
