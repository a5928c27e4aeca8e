/** `odradek amqp`: starts a server that lets AMQP clients use a Kafka cluster. The server runs until it is stopped. */
import { applyListenerFlags, readConfigEntries, startAmqpGateway } from '@odradek/node';
import { openCluster, readAccess } from '../../connection/connect.ts';
import { createLogger, untilStopped, type LogOptions } from '../../host/serving.ts';
import { OWN_VARIABLES, type ConnectOptions } from '../../connection/settings.ts';
import type { World } from '../../host/world.ts';

export interface AmqpOptions extends ConnectOptions, LogOptions {
  readonly host?: string;
  readonly port?: number;
  readonly config?: readonly string[];
  readonly set?: readonly string[];
  readonly json?: boolean;
}

const DEFAULTS = Object.entries({
  listeners: 'PLAINTEXT://127.0.0.1:5672',
  'sasl.enabled.mechanisms': 'PLAIN',
  'odradek.gateway.forward.logins': 'true',
}).map(([key, value]) => ({ key, value, origin: 'default' }));

export async function amqp(options: AmqpOptions, world: World): Promise<number> {
  const access = await readAccess(world, options);
  const entries = await readConfigEntries({
    files: options.config ?? [],
    environment: world.environment,
    environmentExceptions: OWN_VARIABLES,
    flags: [],
    set: options.set ?? [],
  });
  // The logins of clients use the same mechanism as the gateway's own login.
  const own = access.sasl?.mechanism;
  const mechanism = own === undefined || own === 'oauthbearer' ? 'plain' : own;
  const running = await startAmqpGateway({
    entries: applyListenerFlags([...DEFAULTS, ...entries], {
      host: options.host,
      port: options.port,
    }),
    logger: createLogger(options, world),
    connect: (login) =>
      openCluster(
        { ...access, sasl: login ? { mechanism, ...login } : access.sasl },
        'odradek-amqp',
      ),
  });
  const stopped = untilStopped(running, world).finally(world.tuneHeapGrowth());
  stopped.catch(() => {});
  const addresses = running.addresses.map(({ host, port }) => `${host}:${port}`);
  if (options.json)
    await world.stdout.write(`${JSON.stringify({ amqp: addresses[0], pid: process.pid })}\n`);
  else if (!options.quiet) {
    const lines = addresses.map((it) => `  AMQP       ${it}\n`).join('');
    await world.stdout.write(`\nodradek ${world.version}: the AMQP gateway listens\n\n${lines}\n`);
  }
  return stopped;
}
