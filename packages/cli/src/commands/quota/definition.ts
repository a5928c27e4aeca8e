import type { Command } from 'commander';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { QuotaOptions } from './quota.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';

const EXAMPLES = [
  'odradek quota list',
  'odradek quota set producer_byte_rate=1048576 consumer_byte_rate=2097152 --for-user alice',
  'odradek quota set producer_byte_rate=1048576 --for-every-user',
  'odradek quota set request_percentage=50 --for-user alice --for-client-id reports',
  'odradek quota set connection_creation_rate=10 --for-every-ip',
  'odradek quota remove producer_byte_rate --for-user alice',
  'odradek quota remove --for-user alice',
];

const SET_HELP = `
Quotas of users and client ids:
  producer_byte_rate         bytes that clients may produce in a second
  consumer_byte_rate         bytes that clients may fetch in a second
  request_percentage         time that a broker may spend on the clients' requests, in percent of each second
  controller_mutation_rate   partitions that clients may create and delete in a second
Quota of addresses:
  connection_creation_rate   connections that clients may open in a second

Each broker measures usage and enforces quotas separately. If several quotas match a client, the most
specific one applies. For example, a quota set with --for-user overrides one set with --for-every-user.
`;

const REMOVE_HELP = `
Without a key, all quotas of exactly this user, client id or address are removed.
`;

export function addQuotaCommands(program: Command, world: World, action: Action): void {
  const quota = program
    .command('quota')
    .description('list, set and remove quotas, which limit what clients use')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(quota.command(name))
      .addHelpText('after', details + examplesHelp(EXAMPLES, `quota ${name.split(' ')[0]}`))
      .option('--for-user <name>', 'a user')
      .option('--for-every-user', 'the default for each user without a quota of its own')
      .option('--for-client-id <id>', 'a client id; may be combined with a user')
      .option('--for-every-client-id', 'the default for each client id without a quota of its own')
      .option('--for-ip <address>', 'an IP address')
      .option('--for-every-ip', 'the default for each IP address without a quota of its own');

  add('list')
    .alias('ls')
    .description('list quotas, all of them or those of a user, client id or address')
    .action((options: QuotaOptions) =>
      action(async () => (await import('./quota.ts')).list(world, options)),
    );

  add('set <key=value...>', SET_HELP)
    .description('set the given quotas, and leave all other quotas unchanged')
    .action((pairs: readonly string[], options: QuotaOptions) =>
      action(async () => (await import('./quota.ts')).set(world, pairs, options)),
    );

  add('remove [key...]', REMOVE_HELP)
    .description('remove quotas')
    .action((keys: readonly string[], options: QuotaOptions) =>
      action(async () => (await import('./quota.ts')).remove(world, keys, options)),
    );
}
