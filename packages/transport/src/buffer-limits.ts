/**
 * Limits for a connection's send buffer, which holds the bytes that have not been sent yet. The limits are the same for
 * all kinds of connections.
 */

/** The high-water mark of unsent bytes: `send` returns false from here on. `onDrain` is called at half of it. */
export const sendHighWaterBytes = 1024 * 1024;

/** `onSent` is called for chunks of at least this size. For smaller chunks the call costs more than it saves. */
export const reportedBytesMin = 64 * 1024;
