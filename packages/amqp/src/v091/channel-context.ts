/** The interface that an AMQP 0-9-1 channel offers to its method handlers. */
import type { Peer } from '../connection/peer.ts';
import type { Message } from '../message/message.ts';
import type { Table } from '../values/value.ts';
import type { ArgumentsOf, MethodName } from './methods.ts';

export interface ChannelContext {
  readonly peer: Peer;
  /** The queue that was declared last. An empty queue name in a method stands for it. */
  lastQueue: string;
  /** The queue behind the name amq.rabbitmq.reply-to, if the channel consumes from this name. */
  replyQueue: string | undefined;
  /** Sends nothing after the channel has begun to close. */
  send<N extends MethodName>(name: N, values?: Partial<ArgumentsOf<N>>): void;
  /** Follows a method that carries a message. */
  sendContent(message: Message, headers?: Table): void;
  /** Closes the channel, or the whole connection if the error requires it. */
  fail(error: unknown, cause?: MethodName): void;
}

/** RabbitMQ's name for a reply queue that needs no declaration ("direct reply-to"). */
export const DIRECT_REPLY_TO = 'amq.rabbitmq.reply-to';
