import type { Command } from 'commander';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import type { PromoteOptions } from './promote.ts';
import type { CreateOptions } from './link.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption, type DeleteOptions } from '../shared-options.ts';

const EXAMPLES = [
  "odradek link create orders --from kafka-1:9092,kafka-2:9092 --topics 'orders.*' --groups '*'",
  'odradek link create all --from kafka-1:9093 --topics "*" --source-config client.properties',
  'odradek link list',
  'odradek link describe orders',
  'odradek link promote orders',
  'odradek link promote orders --force',
  'odradek link delete orders',
];

const CREATE_HELP = `
The copies have the same records at the same offsets. Clients can read them, and cannot write to them
until the link is promoted. In names, * stands for any characters.
`;

const PROMOTE_HELP = `
Stop the producers of the other cluster first. The command waits until all their records are copied.
If that is impossible, for example because the other cluster is lost, use --force. The command then
promotes the link with the records that were copied, and reports what may be missing.
`;

const DELETE_HELP = `
The copies stay, and clients still cannot write to them. If you later create a link to the same
source cluster, it continues to update these copies.
`;

export function addLinkCommands(program: Command, world: World, action: Action): void {
  const link = program
    .command('link')
    .description(
      'manage links, which copy topics from another cluster to yours, so that clients can switch to the copies',
    )
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(link.command(name)).addHelpText(
      'after',
      details + examplesHelp(EXAMPLES, `link ${name.split(' ')[0]}`),
    );

  add('create <name>', CREATE_HELP)
    .description('start to copy topics')
    .requiredOption('--from <address,...>', 'brokers of the other cluster')
    .requiredOption('--topics <name,...>', 'topics to copy')
    .option('--groups <name,...>', 'consumer groups whose committed offsets are copied, too')
    .option(
      '--source-config <file>',
      'Kafka properties file with settings for logging in to the other cluster, such as security.protocol',
    )
    .action((name: string, options: CreateOptions) =>
      action(async () => (await import('./link.ts')).create(world, name, options)),
    );

  add('list')
    .alias('ls')
    .description('list links with their states')
    .action((options: ClientOptions) =>
      action(async () => (await import('./link.ts')).list(world, options)),
    );

  add('describe <name>')
    .description('show the state of a link, and the lag of each topic')
    .action((name: string, options: ClientOptions) =>
      action(async () => (await import('./link.ts')).describe(world, name, options)),
    );

  add('promote <name>', PROMOTE_HELP)
    .description('end the copying, so that clients may write to the copies')
    .option('--force', 'promote the link even if not all records can be copied')
    .action((name: string, options: PromoteOptions) =>
      action(async () => (await import('./promote.ts')).promote(world, name, options)),
    );

  add('delete <name...>', DELETE_HELP)
    .description('delete links; the copied topics remain, and stay read-only')
    .addOption(yesOption())
    .action((names: readonly string[], options: DeleteOptions) =>
      action(async () => (await import('./link.ts')).remove(world, names, options)),
    );
}
