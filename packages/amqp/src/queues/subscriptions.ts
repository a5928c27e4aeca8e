/**
 * Creates and deletes JMS durable subscriptions. Each subscription is a Kafka consumer group, so it keeps its offsets
 * while no consumer is connected. The AMQP server also stores a definition of the subscription, with its topic and its
 * selector (a JMS message filter).
 */
import { ErrorCode } from '@odradek/protocol';
import { AmqpError, ignoring } from '../errors.ts';
import type { Lease } from '../store/clients.ts';
import type { DefinitionLog } from '../store/definition-log.ts';
import type { Subscription } from '../store/definitions.ts';
import { InTurn } from '../store/in-turn.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Dispatchers } from './dispatchers.ts';

export class Subscriptions {
  readonly #definitions: DefinitionLog;
  readonly #dispatchers: Dispatchers;
  readonly #turns = new InTurn();

  constructor(definitions: DefinitionLog, dispatchers: Dispatchers) {
    this.#definitions = definitions;
    this.#dispatchers = dispatchers;
  }

  async find(name: string): Promise<Subscription | undefined> {
    await this.#definitions.sync();
    return this.#definitions.get('subscription', name);
  }

  /** As JMS requires, another topic or selector replaces the subscription with a new one. */
  open(lease: Lease, wanted: Subscription, { isShared = false }): Promise<Dispatcher> {
    const { name, topic, selector } = wanted;
    return this.#turns.run(name, async () => {
      const found = await this.find(name);
      const isSame = found?.topic === topic && found.selector === selector;
      if (found !== undefined && !(isSame && isShared)) this.#assertUnused(found);
      if (!isSame) {
        if (found !== undefined) await this.#delete(lease, found);
        const { admin } = lease.client;
        await admin.setGroupOffsets(name, await admin.listOffsets(topic, 'latest'));
        await this.#definitions.write([wanted]);
      }
      return this.#dispatchers.ofConsumerGroup(lease, topic, name);
    });
  }

  /** Throws AmqpError if the subscription has consumers. */
  delete(lease: Lease, subscription: Subscription): Promise<void> {
    return this.#turns.run(subscription.name, () => this.#delete(lease, subscription));
  }

  async #delete({ client }: Lease, subscription: Subscription): Promise<void> {
    const { name, topic } = subscription;
    this.#assertUnused(subscription);
    for (const dispatcher of this.#dispatchers.of(topic, name)) void dispatcher.close(undefined);
    await this.#dispatchers.whenClosed(topic, name);
    await client.admin.deleteGroup(name).catch(ignoring(ErrorCode.GROUP_ID_NOT_FOUND));
    await this.#definitions.write([], [subscription]);
  }

  #assertUnused({ name, topic }: Subscription): void {
    if (this.#dispatchers.consumerCount(topic, name) > 0)
      throw new AmqpError(
        'resource-locked',
        `the subscription ${name} has a consumer: close it first`,
      );
  }
}
