/**
 * Starts RabbitMQ from Debian's package rabbitmq-server, with its default settings. RabbitMQ stores its files in the
 * benchmark's working folder.
 */
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context } from './measurement.ts';
import { freePort, spawnPinned, start } from './processes.ts';

const PROGRAM = '/usr/lib/rabbitmq/bin/rabbitmq-server';

export interface RabbitMq {
  readonly url: string;
  stop(): Promise<void>;
}

export const startRabbitMq = async (context: Context): Promise<RabbitMq> => {
  if (!existsSync(PROGRAM))
    throw new Error('--peer rabbitmq needs RabbitMQ: apt-get install rabbitmq-server');
  const folder = mkdtempSync(join(context.folder, 'rabbitmq-'));
  const [port, nodePort, namesPort] = [await freePort(), await freePort(), await freePort()];
  const config = join(folder, 'rabbitmq.conf');
  writeFileSync(config, `listeners.tcp.1 = 127.0.0.1:${port}\n`);
  // Erlang would otherwise start its name server by itself, and leave it running.
  const names = spawnPinned('any', 'epmd', ['-address', '127.0.0.1', '-port', String(namesPort)]);
  const env = {
    HOME: folder,
    ERL_EPMD_PORT: String(namesPort),
    RABBITMQ_NODENAME: 'bench@localhost',
    RABBITMQ_DIST_PORT: String(nodePort),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:
      '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_CONFIG_FILE: config,
    RABBITMQ_MNESIA_BASE: join(folder, 'data'),
    RABBITMQ_LOG_BASE: join(folder, 'logs'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
  };
  const server = await start(context.serverCore, PROGRAM, [], {
    env,
    readyFrom: (line) => (line.includes('completed with') ? true : undefined),
  }).catch(async (error: unknown) => {
    await names.stop();
    throw error;
  });
  return { url: `amqp://127.0.0.1:${port}`, stop: () => server.stop().then(() => names.stop()) };
};
