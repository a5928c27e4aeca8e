/**
 * Reads the certificates of all encrypted listeners, and reads them again when a file or a setting changes. This lets
 * the broker use a renewed certificate without a restart.
 */
import { stat } from 'node:fs/promises';
import type { Socket } from 'node:net';
import {
  LISTENER_PROTOCOLS,
  type Broker,
  type BrokerConfig,
  type ListenerConfig,
} from '@odradek/broker';
import type { Clock, Logger, PeerCertificate, TimerHandle } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { ServerTls } from '@odradek/transport/tls';
import { BrokerConfigError } from '../running-broker.ts';
import { brokerCertificateOf } from './peer-certificates.ts';
import { filesOf, readMaterial } from './read-material.ts';

/** How often the files and keys are checked for changes. */
const CHECK_INTERVAL_MS = 2_000;

interface Entry {
  readonly name: string;
  readonly tls: ServerTls;
  /** The keys and the files that were read last, whether they were usable or not. */
  state: string;
}

export interface ListenerCertificatesOptions {
  readonly configOf: (listenerName: string) => BrokerConfig;
  readonly listeners: readonly ListenerConfig[];
  /** The name of the listener to which other brokers connect. */
  readonly peerListener: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ListenerCertificates {
  readonly #entries: readonly Entry[];
  readonly #options: ListenerCertificatesOptions;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  private constructor(options: ListenerCertificatesOptions, entries: readonly Entry[]) {
    this.#options = options;
    this.#entries = entries;
  }

  /** @throws BrokerConfigError that says what to do when a certificate cannot be used */
  static async open(options: ListenerCertificatesOptions): Promise<ListenerCertificates> {
    const entries: Entry[] = [];
    for (const { name, protocol } of options.listeners) {
      if (!LISTENER_PROTOCOLS[protocol].isEncrypted) continue;
      const config = options.configOf(name);
      const tls = await createTls(name, config, name === options.peerListener);
      entries.push({ name, tls, state: await stateOf(config) });
    }
    return new ListenerCertificates(options, entries);
  }

  of(listenerName: string): ServerTls | undefined {
    return this.#entries.find(({ name }) => name === listenerName)?.tls;
  }

  /** The certificate of another broker, or the reason why a client must not join. Undefined without TLS. */
  ofBroker(
    socket: Socket,
    config: BrokerConfig,
    tls: ServerTls | undefined,
  ): PeerCertificate | string | undefined {
    return tls && brokerCertificateOf(socket, tls, config);
  }

  /**
   * Begins to look for changes. `settings` includes the keys from the metadata log, which are unknown when `open` runs.
   */
  watch(settings: Pick<Broker['settings'], 'ofListener'>): void {
    const next = (): void => {
      if (this.#isClosed) return;
      this.#timer = this.#options.clock.setTimeout(() => {
        void this.#refresh(settings).then(next);
      }, CHECK_INTERVAL_MS);
    };
    void this.#refresh(settings).then(next);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  async #refresh(settings: Pick<Broker['settings'], 'ofListener'>): Promise<void> {
    for (const entry of this.#entries) {
      const config = settings.ofListener(entry.name);
      const state = await stateOf(config);
      if (state === entry.state) continue;
      entry.state = state;
      const { logger } = this.#options;
      try {
        entry.tls.replace(await readMaterial(config));
        logger.info('new connections get the new certificate', { listener: entry.name });
      } catch (error) {
        logger.error('the new certificate cannot be used, and the previous one stays in use', {
          listener: entry.name,
          error,
        });
      }
    }
  }
}

async function createTls(
  name: string,
  config: BrokerConfig,
  servesPeers: boolean,
): Promise<ServerTls> {
  try {
    const material = await readMaterial(config);
    const clientAuth = config['ssl.client.auth'];
    if (clientAuth !== 'none' && (material.ca as readonly string[]).length === 0)
      throw new BrokerConfigError(
        `ssl.client.auth=${clientAuth} needs the authorities of the clients: set ssl.truststore.location`,
      );
    if (servesPeers && (material.ca as readonly string[]).length === 0)
      throw new BrokerConfigError(
        'the brokers of a cluster verify the certificates of each other on this listener: set ssl.truststore.location',
      );
    // Clients may ignore the request for a certificate. Brokers may not (peer-certificates.ts).
    return new ServerTls(material, clientAuth, { asksAlways: servesPeers });
  } catch (cause) {
    throw new BrokerConfigError(`listener ${name}: ${messageOf(cause)}`, { cause });
  }
}

/** Returns a text that changes when a key ssl.* or a file of certificates changes. */
async function stateOf(config: BrokerConfig): Promise<string> {
  const keys = Object.entries(config).filter(([key]) => key.startsWith('ssl.'));
  const files = await Promise.all(
    filesOf(config).map((path) =>
      stat(path).then(
        ({ mtimeMs, size, ino }) => [mtimeMs, size, ino],
        () => null,
      ),
    ),
  );
  return JSON.stringify([keys, files]);
}
