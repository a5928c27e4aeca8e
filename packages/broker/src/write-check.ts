/** Finds out whether a broker could store a write now. It does nothing until somebody asks. */
import { messageOf } from '@odradek/ports/errors';
import type { Broker } from './broker.ts';
import type { BrokerServices } from './services.ts';

/** About two batches of the default maximum size, which a log also needs to open again. */
const USABLE_BYTES_MIN = 2 * 1024 * 1024;
const DISK_PATIENCE_MS = 2000;
const PARTITIONS_MAX = 20;

export class WriteCheck {
  readonly #broker: Broker;
  #services: BrokerServices | undefined;
  /** Set while the disk is asked. Those who come meanwhile share the result. */
  #disk: Promise<readonly string[]> | undefined;

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** What concerns any write through this broker. Never rejects. */
  async ofBroker(): Promise<readonly string[]> {
    const services = this.#running();
    if (services === undefined) return [`the broker is ${this.#broker.state}`];
    const isFenced = services.image.brokers.get(services.nodeId)?.fenced === true;
    const whyReadOnly = services.whyReadOnly?.();
    const ofDisk = whyReadOnly ? [whyReadOnly] : await (this.#disk ??= this.#askDisk(services));
    return isFenced ? ['the cluster has fenced this broker', ...ofDisk] : ofDisk;
  }

  /** What concerns the partitions that this broker leads, or would have to. */
  ofPartitions(): readonly string[] {
    const services = this.#running();
    if (services === undefined) return [];
    const { quorum, replicas, image, nodeId } = services;
    // Without a controller, the broker does not learn which replicas are in sync.
    const problems = quorum.snapshot.leaderId === null ? ['the cluster has no controller'] : [];
    for (const { topic, partition, reason } of replicas.offline()) {
      const leader = image.partition(topic, partition)?.leader ?? -1;
      if (leader < 0 || leader === nodeId)
        problems.push(`partition ${topic}-${partition} is offline: ${reason}`);
    }
    for (const { topic, partition, replica } of replicas.all()) {
      const { leadership } = replica;
      if (leadership?.isUnderMinIsr)
        problems.push(
          `${topic}-${partition} has ${leadership.isr.committed.length} of the ${leadership.minIsr} replicas in sync that a write needs`,
        );
    }
    return problems.slice(0, PARTITIONS_MAX);
  }

  #running(): BrokerServices | undefined {
    if (!this.#broker.isReady) return undefined;
    return (this.#services ??= this.#broker.attach((services) => ({
      services,
      stop() {},
    })).services);
  }

  #askDisk({ clock, dataSpace }: BrokerServices): Promise<readonly string[]> {
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => resolve(['the disk does not answer']), DISK_PATIENCE_MS);
      void dataSpace()
        .then(
          (space) =>
            (space?.usableBytes ?? Infinity) < USABLE_BYTES_MIN ? ['the disk is full'] : [],
          (error: unknown) => [`the disk does not answer: ${messageOf(error)}`],
        )
        .then((problems) => {
          clock.clearTimeout(timer);
          this.#disk = undefined;
          resolve(problems);
        });
    });
  }
}
