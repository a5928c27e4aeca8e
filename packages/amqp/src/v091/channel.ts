/**
 * One AMQP 0-9-1 channel. It reassembles published messages from their frames, and runs the client's commands
 * ("methods" in AMQP terms) in order.
 */
import { Assembly } from '../connection/assembly.ts';
import { Commands } from '../connection/commands.ts';
import type { Peer } from '../connection/peer.ts';
import { AmqpError, asAmqpError, malformed } from '../errors.ts';
import { MESSAGE_BYTES_MAX } from '../limits.ts';
import type { Message } from '../message/message.ts';
import { ItemBudget } from '../values/item-budget.ts';
import type { Table } from '../values/value.ts';
import type { ChannelContext } from './channel-context.ts';
import { Consumers } from './consumers.ts';
import { bodySizeOf, decodeContent, readContent, writeContent } from './content.ts';
import { declare, isDeclaration } from './declarations.ts';
import { FrameType, closeArguments, endsConnection, readMethod, writeMethod } from './frames.ts';
import type { Frame } from './frames.ts';
import type { ArgumentsOf, Method, MethodName, MethodOf } from './methods.ts';
import { Publishing } from './publishing.ts';
import { Transaction } from './transaction.ts';

/** A message whose frames are arriving. */
interface Incomplete {
  readonly method: MethodOf<'basic.publish'>;
  /** The method as it has arrived, for a transaction. */
  readonly encoded: Uint8Array;
  header: Uint8Array | undefined;
  missingBytes: number;
}

const NO_BYTES = new Uint8Array(0);

export class Channel implements ChannelContext {
  readonly peer: Peer;
  lastQueue = '';
  replyQueue: string | undefined;
  readonly #number: number;
  readonly #frameBytesMax: number;
  readonly #onEnded: () => void;
  readonly #commands: Commands;
  readonly #publishing: Publishing = new Publishing(this);
  readonly #consumers: Consumers = new Consumers(this);
  readonly #body: Assembly;
  #transaction: Transaction | undefined;
  #incomplete: Incomplete | undefined;
  /** The method that runs now, for the error message if it fails. */
  #current: MethodName | undefined;
  #isClosing = false;

  constructor(peer: Peer, number: number, frameBytesMax: number, onEnded: () => void) {
    this.peer = peer;
    this.#number = number;
    this.#frameBytesMax = frameBytesMax;
    this.#onEnded = onEnded;
    this.#body = new Assembly(peer.incomplete);
    this.#commands = new Commands(peer.socket, peer.services.work, (error) =>
      this.fail(error, this.#current),
    );
  }

  receive({ type, payload }: Frame): void {
    if (type !== FrameType.METHOD) return this.#receiveContent(type, payload);
    if (this.#incomplete !== undefined) throw malformed('a method interrupts a message');
    const items = ItemBudget.forInput(payload);
    const method = readMethod(payload, items);
    if (method.name === 'basic.publish')
      this.#incomplete = { method, encoded: payload, header: undefined, missingBytes: 0 };
    // The client may open a new channel with this number right after this frame.
    else if (method.name === 'channel.close-ok' && this.#isClosing) this.#onEnded();
    else if (method.name === 'channel.close') this.#commands.run(() => this.#close(), 0);
    else
      this.#run(method.name, payload.length + items.memoryBytes, () =>
        this.#handle(method, payload),
      );
  }

  send<N extends MethodName>(name: N, values?: Partial<ArgumentsOf<N>>): void {
    if (!this.#isClosing) writeMethod(this.peer.socket.output, this.#number, name, values);
  }

  sendContent(message: Message, headers?: Table): void {
    if (this.#isClosing) return;
    writeContent(this.peer.socket.output, this.#number, this.#frameBytesMax, message, headers);
  }

  fail(thrown: unknown, cause?: MethodName): void {
    if (this.#isClosing) return;
    const error = asAmqpError(thrown);
    if (endsConnection(error)) return this.peer.fail(error);
    this.peer.logger.info(`channel ${this.#number} closed: ${error.message}`);
    this.send('channel.close', closeArguments(error, cause));
    this.silence();
  }

  wake(): void {
    this.#consumers.wake();
  }

  /** From now on the channel sends nothing, and ignores all methods except those that close it. */
  silence(): void {
    this.#isClosing = true;
    this.#transaction?.rollBack();
    void this.#consumers.close();
  }

  /** Runs the methods that have arrived. Then the unacknowledged messages go back to their queues. */
  async release(): Promise<void> {
    this.#consumers.setActive(false);
    await this.#commands.idle();
    this.silence();
    await this.#consumers.close();
  }

  #run(name: MethodName, sizeBytes: number, work: () => void | Promise<void>): void {
    this.#commands.run(() => {
      this.#current = name;
      return this.#isClosing ? undefined : work();
    }, sizeBytes);
  }

  #receiveContent(type: number, payload: Uint8Array): void {
    const incomplete = this.#incomplete;
    const expected = incomplete?.header === undefined ? FrameType.HEADER : FrameType.BODY;
    if (incomplete === undefined || type !== expected)
      throw malformed('a content frame does not follow basic.publish and its header');
    if (type === FrameType.BODY) incomplete.missingBytes -= payload.length;
    else {
      this.peer.incomplete.take(payload.length);
      incomplete.header = payload;
      incomplete.missingBytes = bodySizeOf(payload);
      if (incomplete.missingBytes > MESSAGE_BYTES_MAX) {
        const text = `a message has ${incomplete.missingBytes} bytes, but may have at most ${MESSAGE_BYTES_MAX}`;
        this.fail(new AmqpError('too-large', text), 'basic.publish');
      }
    }
    if (incomplete.missingBytes < 0) throw malformed('a body is longer than its header says');
    const part = type === FrameType.BODY && !this.#isClosing ? payload : NO_BYTES;
    if (incomplete.missingBytes === 0) this.#completed(incomplete, this.#body.finish(part));
    else if (part.length > 0) this.#body.add(part);
  }

  #completed({ method, encoded, header }: Incomplete, body: Uint8Array): void {
    this.#incomplete = undefined;
    this.peer.incomplete.give(header!.length);
    const barrier = this.peer.services.definitions.barrier();
    const publish = (): void | Promise<void> => this.#publish(method, header!, body);
    this.#run(method.name, encoded.length + header!.length + body.length, () => {
      if (this.#transaction === undefined) return barrier()?.then(publish) ?? publish();
      // An invalid header is reported now, and not at the commit.
      readContent(header!, body);
      this.#transaction.addPublish(encoded, header!, body);
    });
  }

  #publish(
    method: MethodOf<'basic.publish'>,
    header: Uint8Array,
    body: Uint8Array,
  ): void | Promise<void> {
    return this.peer.convertIncoming({
      sizeBytes: header.length + body.length,
      begin: () => decodeContent(header, body),
      use: ({ message, sizeBytes }) => this.#publishing.publish(method, message, sizeBytes),
    });
  }

  #handle(method: Method, encoded: Uint8Array): void | Promise<void> {
    const consumers = this.#consumers;
    if (isDeclaration(method))
      return this.#publishing.allStored().then(() => declare(this, method));
    switch (method.name) {
      case 'basic.ack':
      case 'basic.nack':
      case 'basic.reject':
        return this.#transaction === undefined
          ? consumers.settle(method)
          : this.#transaction.addAcknowledgement(encoded);
      case 'basic.qos':
        return consumers.setPrefetch(method);
      case 'basic.consume':
        return consumers.consume(method);
      case 'basic.cancel':
        return consumers.cancel(method);
      case 'basic.get':
        return this.#publishing.allStored().then(() => consumers.get(method));
      case 'basic.recover':
        this.send('basic.recover-ok');
        return consumers.requeueAll();
      case 'channel.flow':
        this.send('channel.flow-ok', method);
        return consumers.setActive(method.active);
      case 'confirm.select':
        if (this.#transaction !== undefined) throw notBoth();
        return this.#publishing.selectConfirms(method);
      case 'tx.select':
        if (this.#publishing.confirms) throw notBoth();
        this.#publishing.isTransacted = true;
        this.#transaction ??= new Transaction(this.peer);
        return this.send('tx.select-ok');
      case 'tx.commit':
      case 'tx.rollback':
        return this.#endTransaction(method.name);
      default:
        throw new AmqpError('not-allowed', `${method.name} is not allowed on an open channel`);
    }
  }

  async #endTransaction(name: 'tx.commit' | 'tx.rollback'): Promise<void> {
    if (this.#transaction === undefined)
      throw new AmqpError('precondition-failed', 'the channel has no transaction: send tx.select');
    if (name === 'tx.commit') await this.peer.services.definitions.barrier()();
    if (name === 'tx.rollback') this.#transaction.rollBack();
    else
      await this.#transaction.commit({
        publish: (method, header, body) => this.#publish(method, header, body),
        settle: (method) => this.#consumers.settle(method),
        allStored: () => this.#publishing.allStored(),
        hasFailed: () => this.#isClosing,
      });
    this.send(`${name}-ok`);
  }

  async #close(): Promise<void> {
    this.#consumers.setActive(false);
    await this.#publishing.allStored();
    this.silence();
    await this.#consumers.close();
    writeMethod(this.peer.socket.output, this.#number, 'channel.close-ok');
    this.#onEnded();
  }
}

const notBoth = (): AmqpError =>
  new AmqpError('precondition-failed', 'a channel cannot have both confirms and transactions');
