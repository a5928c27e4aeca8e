/**
 * Serves the address /management, at which RabbitMQ's AMQP 1.0 clients declare queues, exchanges and bindings. An AMQP
 * 1.0 link carries messages in only one direction, so a client attaches two links with the same name: one for its
 * requests and one for the responses.
 */
import { utf8Encode } from '@odradek/protocol';
import type { Peer } from '../connection/peer.ts';
import { AmqpError } from '../errors.ts';
import type { Field, Message } from '../message/message.ts';
import { atOnce } from '../values/pace.ts';
import { NO_VALUES, described, tableIn, textIn, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';
import { idleLink } from './idle-link.ts';
import type { Destination } from './destination.ts';
import { LinkCredit } from './link-credit.ts';
import type { Link, SessionContext } from './link.ts';
import { answerRequest } from './management-requests.ts';
import { Section } from './sections.ts';
import { valueOf, writeMessage } from './write-message.ts';

/** The answers that may wait for credit. */
const UNSENT_MAX = 1_000;
/** Counted for each waiting answer in addition to its bytes. */
const ANSWER_OVERHEAD_BYTES = 1_024;

export class Management {
  readonly #peer: Peer;
  /** The function that sends an answer, by the name of the links. */
  readonly #replies = new Map<string, (answer: Message) => void>();

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  destination(linkName: string): Destination {
    const accept = async ({ fields, body }: Message) => {
      const reply = this.#replies.get(linkName);
      if (reply === undefined)
        throw new AmqpError(
          'precondition-failed',
          'attach a link with the same name for the answers first',
        );
      const [method = '', path = ''] = [textIn(fields.get('subject')), textIn(fields.get('to'))];
      const [status, value] = await answerRequest(this.#peer, method, path, tableIn(valueOf(body)));
      reply({
        fields: new Map<Field, Value>([
          ['subject', String(status)],
          ['correlation-id', fields.get('message-id') ?? null],
        ]),
        properties: new Map([['http:response', '1.1']]),
        annotations: NO_VALUES,
        footer: NO_VALUES,
        body:
          typeof value === 'string'
            ? { kind: 'text', bytes: utf8Encode(value) }
            : { kind: 'sections', bytes: encodeValue(described(Section.VALUE, value)) },
      });
      return { stored: Promise.resolve(true) };
    };
    return { accept };
  }

  replyLink(session: SessionContext, handle: number, linkName: string): Link {
    const { transfers } = session;
    const credit = new LinkCredit(session, handle);
    const { incomplete } = this.#peer;
    const unsent: Uint8Array[] = [];
    const wake = (): void => {
      while (unsent.length > 0 && credit.left > 0 && transfers.canSend) {
        credit.use();
        const bytes = unsent.shift()!;
        incomplete.give(bytes.length + ANSWER_OVERHEAD_BYTES);
        transfers.send(handle, bytes);
      }
      if (credit.isDraining && !transfers.isInMessage) credit.finishDraining();
    };
    this.#replies.set(linkName, (answer) => {
      if (unsent.length === UNSENT_MAX)
        throw new AmqpError('limit-exceeded', 'too many answers wait: give their link credit');
      const bytes = atOnce(writeMessage(answer));
      incomplete.take(bytes.length + ANSWER_OVERHEAD_BYTES);
      unsent.push(bytes);
      wake();
    });
    return {
      ...idleLink,
      wake,
      flow(frame) {
        credit.flow(frame);
        wake();
      },
      stop: async () => {
        this.#replies.delete(linkName);
        for (const { length } of unsent.splice(0)) incomplete.give(length + ANSWER_OVERHEAD_BYTES);
        transfers.abandon(handle, { type: 'released' });
      },
    };
  }
}
