/**
 * Creates the services that are shared by all connections of an AMQP server, such as the message router and the
 * catalogs of queues and exchanges.
 */
import { WorkSlices, type Clock, type Logger, type Random } from '@odradek/ports';
import type { Pool } from './connection/allowance.ts';
import { Conversions } from './conversions.ts';
import { QueueDesk } from './front/queue-desk.ts';
import { INCOMPLETE_BYTES, OWNED_BYTES_MAX, STATE_BYTES } from './limits.ts';
import { DeadLetterQueue } from './jms/dead-letter-queue.ts';
import { Destinations } from './jms/destinations.ts';
import { Dispatchers } from './queues/dispatchers.ts';
import { Expiry } from './queues/expiry.ts';
import { Subscriptions } from './queues/subscriptions.ts';
import { Claims } from './servers/claims.ts';
import { Liveness } from './servers/liveness.ts';
import { ServerLog } from './servers/server-log.ts';
import { Clients, KafkaClient, type Backend } from './store/clients.ts';
import { DefinitionLog } from './store/definition-log.ts';
import { ExchangeCatalog } from './store/exchange-catalog.ts';
import { Publisher } from './store/publisher.ts';
import { QueueCatalog } from './store/queue-catalog.ts';
import { Router } from './store/router.ts';
import { ArgumentWarnings } from './store/unused-arguments.ts';
import { Retention } from './upkeep/retention.ts';
import { Upkeep } from './upkeep/upkeep.ts';
import { hexOf } from './values/bytes.ts';

export interface AmqpServerOptions {
  readonly backend: Backend;
  /** The same for each start of a broker, so that the others need not wait for its earlier run. A gateway has none. */
  readonly node?: string;
  /** In a broker without a cluster, only a gateway in front of it can be another server. */
  readonly isStandalone?: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Whether a link of AMQP 1.0 creates the queue or topic of its address if it does not exist. */
  readonly mayCreate: () => boolean;
}

export interface Services extends AmqpServerOptions {
  readonly servers: ServerLog;
  readonly liveness: Liveness;
  readonly claims: Claims;
  readonly destinations: Destinations;
  readonly deadLetters: DeadLetterQueue;
  readonly work: WorkSlices;
  readonly conversions: Conversions;
  readonly pools: { readonly incomplete: Pool; readonly state: Pool };
  /** The Kafka client with the server's own rights. */
  readonly client: KafkaClient;
  readonly clients: Clients;
  readonly definitions: DefinitionLog;
  readonly router: Router;
  readonly exchanges: ExchangeCatalog;
  readonly queues: QueueCatalog;
  readonly publisher: Publisher;
  readonly desk: QueueDesk;
  readonly dispatchers: Dispatchers;
  readonly subscriptions: Subscriptions;
  readonly expiry: Expiry;
  readonly upkeep: Upkeep;
  readonly retention: Retention;
  readonly warnings: ArgumentWarnings;
  /** Returns a new name for a temporary queue. */
  newQueueName(): string;
}

export function createServices(options: AmqpServerOptions): Services {
  const { backend, clock, random, logger } = options;
  const client = new KafkaClient(backend.connectAsServer());
  const servers = new ServerLog({ client, node: options.node, random, logger });
  const liveness = new Liveness(servers, clock, logger);
  const clients = new Clients(backend, clock);
  const definitions = new DefinitionLog(
    client,
    logger,
    () => options.isStandalone === true && servers.runCount <= 1,
  );
  const router = new Router(definitions);
  const warnings = new ArgumentWarnings(logger);
  const exchanges = new ExchangeCatalog(definitions, router, warnings);
  const queues = new QueueCatalog(definitions, exchanges, client, warnings, (name): Promise<void> =>
    upkeep.orphans.meet(name),
  );
  const work = new WorkSlices(clock);
  const retention = new Retention({ client, definitions, clock, logger });
  const claims = new Claims(servers, liveness, clock);
  const destinations = new Destinations({ client, definitions, queues, claims });
  const store = {
    ...options,
    servers,
    liveness,
    claims,
    destinations,
    work,
    conversions: new Conversions(work),
    client,
    clients,
    definitions,
    router,
    exchanges,
    queues,
    retention,
  };
  const publisher: Publisher = new Publisher({
    ...store,
    catchUp: (lease, queue) => desk.ask(lease, queue, { type: 'catchUp' }),
    onStored: (queue, message) => expiry.stored(queue, message),
  });
  const deadLetters = new DeadLetterQueue({ ...store, publisher });
  const dispatchers = new Dispatchers(store);
  const desk: QueueDesk = new QueueDesk({
    ...store,
    publisher,
    deadLetters,
    pool: { bytesLeft: OWNED_BYTES_MAX },
  });
  const expiry = new Expiry({ ...store, desk });
  const upkeep: Upkeep = new Upkeep({ ...store, desk, dispatchers, expiry });
  return {
    ...store,
    pools: {
      incomplete: {
        use: 'incomplete messages and transactions',
        bytesMax: INCOMPLETE_BYTES,
        bytes: 0,
      },
      state: { use: 'channels, sessions, consumers and links', bytesMax: STATE_BYTES, bytes: 0 },
    },
    publisher,
    deadLetters,
    desk,
    dispatchers,
    subscriptions: new Subscriptions({ ...store, dispatchers, deadLetters }),
    expiry,
    upkeep,
    warnings,
    newQueueName: () => `amq.gen-${hexOf(random.bytes(12))}`,
  };
}
