import type { Command } from 'commander';
import { integer } from '../../arguments/arguments.ts';
import type { ChangeOptions, PrintConfigOptions } from './config.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';

const EXAMPLES = [
  'odradek config print --origin',
  'odradek config print --topic orders --all',
  'odradek config print --broker 1',
  'odradek config set retention.ms=3600000 --topic orders',
  'odradek config set log.retention.ms=3600000 --all-brokers',
  'odradek config set share.record.lock.duration.ms=60000 --group senders',
  'odradek config delete retention.ms --topic orders',
];

const PRINT_HELP = `
If you give none of --topic, --broker, --all-brokers and --group, this prints the settings with which the
odradek command connects to a cluster. Each setting comes from the first of these sources that has it:
a command-line option, the environment, the settings file, the default. Passwords are not printed.

Variables: ODRADEK_BROKERS, ODRADEK_TIMEOUT, ODRADEK_TLS, ODRADEK_CA, ODRADEK_USER, ODRADEK_PASSWORD,
ODRADEK_SASL_MECHANISM, and ODRADEK_COMMAND_CONFIG for the path of the settings file.

The settings file is ~/.config/odradek/command.properties, unless --command-config names another one.
It has the keys brokers and timeout, and those of Kafka's clients, such as security.protocol.
`;

const work = () => import('./config.ts');

export function addConfigCommands(program: Command, world: World, action: Action): void {
  const config = program
    .command('config')
    .description('show and change the configuration of topics, brokers and groups')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(config.command(name))
      .addHelpText('after', details + examplesHelp(EXAMPLES, `config ${name.split(' ')[0]}`))
      .option('-t, --topic <name>', 'configuration of this topic')
      .option('--broker <id>', 'configuration of this broker', integer)
      .option(
        '--all-brokers',
        'configuration that all brokers share; a value set with --broker overrides it',
      )
      .option('-g, --group <name>', 'configuration of this consumer or share group');

  add('print', PRINT_HELP)
    .description('print a configuration as key=value')
    .option('--origin', 'show where each value comes from')
    .option('--all', 'also show default values, and the values that a topic or group inherits')
    .action((options: PrintConfigOptions) =>
      action(async () => (await work()).print(world, options)),
    );

  add('set <key=value...>')
    .description('set the given configuration keys, and leave all other keys unchanged')
    .option('--dry-run', 'check the change on the broker without making it')
    .action((pairs: readonly string[], options: ChangeOptions) =>
      action(async () => (await work()).set(world, pairs, options)),
    );

  add('delete <key...>')
    .description('remove configuration keys, so that the inherited or default value applies')
    .option('--dry-run', 'check the change on the broker without making it')
    .action((keys: readonly string[], options: ChangeOptions) =>
      action(async () => (await work()).remove(world, keys, options)),
    );
}
