import { Option } from 'commander';
import type { Command } from 'commander';
import type { AmqpOptions } from '../amqp.ts';
import { collect, oneOf, port } from '../arguments.ts';
import { withConnectOptions } from '../connect-options.ts';
import { LOG_LEVELS } from '../up-options.ts';
import type { World } from '../world.ts';
import type { Action } from './add-commands.ts';

const HELP = `
Serves clients of AMQP 1.0 and AMQP 0-9-1 in front of Apache Kafka 4.2 or newer, or of Odradek. It stores
nothing. An Odradek broker can also serve them itself: odradek up --set amqp.port=5672

The options for a login, such as --user, are for the connection to the cluster. On a listener with SASL,
the gateway logs in to the cluster with the name and the password of each client (docs/amqp.md).

Examples:
  odradek amqp --brokers kafka-1:9092,kafka-2:9092
  odradek amqp --command-config client.properties --set listeners=SASL_SSL://:5671 --set ssl.keystore.location=key.pem
`;

export function addAmqpCommand(program: Command, world: World, action: Action): void {
  withConnectOptions(program.command('amqp'))
    .description('serve AMQP and JMS clients in front of another Kafka cluster')
    .option('-p, --port <n>', 'port for AMQP; 0 takes a free port (default: 5672)', port)
    .option(
      '--host <address>',
      'address to listen on; 0.0.0.0 for all interfaces (default: 127.0.0.1)',
    )
    .option('-c, --config <file>', 'configuration file of the gateway; repeatable', collect)
    .option('-s, --set <key=value>', 'set one configuration key; repeatable', collect)
    .addOption(
      new Option(
        '--log-level <level>',
        `lowest level of messages to log: ${LOG_LEVELS.join(', ')} (default: ODRADEK_LOG_LEVEL, or info)`,
      ).argParser(oneOf(LOG_LEVELS)),
    )
    .option('-q, --quiet', 'print no addresses, and log only warnings and errors')
    .option('--json', 'print the addresses as one line of JSON')
    .addHelpText('after', HELP)
    .action((options: AmqpOptions) =>
      action(async () => (await import('../amqp.ts')).amqp(options, world)),
    );
}
