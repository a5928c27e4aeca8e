/**
 * Wraps a BroadcastChannel so that two browser tabs can use it like a MessagePort. The channel is private to the two
 * tabs because only they know its name. Buffers in messages are copied, since a BroadcastChannel cannot transfer them.
 */
import type { MessagePortLike } from '@odradek/transport/message-port';

export const asPort = (channel: BroadcastChannel): MessagePortLike => ({
  postMessage: (message) => channel.postMessage(message),
  start() {},
  close: () => channel.close(),
  addEventListener: (type: string, listener: (event: { readonly data: unknown }) => void) =>
    channel.addEventListener(type as 'message', listener),
});
