import type { Command } from 'commander';
import type { AclOptions, ChangeAclOptions } from './acl.ts';
import { collect } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption } from '../shared-options.ts';

const EXAMPLES = [
  'odradek acl list',
  'odradek acl list --topic orders --resource-pattern-type match',
  'odradek acl add --allow-principal User:alice --operation read --topic orders',
  'odradek acl add --allow-principal User:shop --producer --topic orders- --resource-pattern-type prefixed',
  'odradek acl add --allow-principal User:billing --consumer --topic orders --group billing',
  'odradek acl add --allow-principal User:ops --operation all --cluster',
  'odradek acl remove --allow-principal User:alice --operation read --topic orders',
  'odradek acl remove --topic orders',
];

const ADD_HELP = `
The options are those of Kafka's kafka-acls.sh. Operations: all, read, write, create, delete, alter,
describe, cluster-action, describe-configs, alter-configs, idempotent-write. The name * stands for all
topics, groups or transactional ids.

As soon as the first ACL exists, users need an ACL for everything that they do. This could lock you
out, so the broker accepts the first ACLs only if you can still alter the cluster afterwards. Either add
them as a super user, or begin with an ACL that allows your own user the operation alter on the cluster.
`;

const REMOVE_HELP = `
Without a principal and an operation, all ACLs of the resource are deleted.
`;

export function addAclCommands(program: Command, world: World, action: Action): void {
  const acl = program
    .command('acl')
    .description('list, add and remove ACLs, which say what users may do')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(acl.command(name))
      .addHelpText('after', details + examplesHelp(EXAMPLES, `acl ${name}`))
      .option('-t, --topic <name>', 'a topic; repeatable', collect)
      .option('-g, --group <name>', 'a consumer group; repeatable', collect)
      .option('--transactional-id <id>', 'a transactional id; repeatable', collect)
      .option('--cluster', 'the cluster')
      .option(
        '--resource-pattern-type <type>',
        'whether the resource name is a whole name ("literal", the default) or a prefix ("prefixed"). `acl list` and `acl remove` also accept "any" (ACLs of either type with exactly this name) and "match" (all ACLs that apply to the resource)',
      );
  const withEntryOptions = (command: Command): Command =>
    command
      .option('--allow-principal <principal>', 'allow this user, as User:name; repeatable', collect)
      .option('--deny-principal <principal>', 'deny this user, as User:name; repeatable', collect)
      .option('--allow-host <address>', 'allow only from this address; repeatable', collect)
      .option('--deny-host <address>', 'deny only from this address; repeatable', collect)
      .option('--operation <name>', 'an operation; repeatable (default: all)', collect)
      .option('--producer', 'the operations that a producer needs')
      .option('--consumer', 'the operations that a consumer needs; needs --topic and --group')
      .option(
        '--idempotent',
        'with --producer: include the operation idempotent-write on the cluster',
      );

  add('list')
    .alias('ls')
    .description('list ACLs, all of them or those of some resources')
    .option('--principal <principal>', 'only those of this user, as User:name; repeatable', collect)
    .action((options: AclOptions) =>
      action(async () => (await import('./acl.ts')).list(world, options)),
    );

  withEntryOptions(add('add', ADD_HELP))
    .description('create ACLs')
    .action((options: ChangeAclOptions) =>
      action(async () => (await import('./acl.ts')).add(world, options)),
    );

  withEntryOptions(add('remove', REMOVE_HELP))
    .description('delete ACLs')
    .addOption(yesOption())
    .action((options: ChangeAclOptions) =>
      action(async () => (await import('./acl.ts')).remove(world, options)),
    );
}
