import type { Command } from 'commander';
import { collect, integer, oneOf } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { DescribeOptions } from './describe.ts';
import type { ResetOptions } from './reset.ts';
import type { ListOptions, OffsetsOptions } from './group.ts';
import { POSITIONS, parsePosition } from '../../arguments/positions.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption, type DeleteOptions } from '../shared-options.ts';

const EXAMPLES = [
  'odradek group list',
  'odradek group list --type share',
  'odradek group describe billing',
  'odradek group describe billing --members',
  'odradek group describe --all-groups --state',
  'odradek group describe senders --deliveries',
  'odradek group describe senders --given-up',
  'odradek group offsets billing --delete orders:0,2',
  'odradek group reset billing --to earliest --all-topics',
  'odradek group reset billing --to 2h --topic orders --execute',
  'odradek group reset billing --shift-by -100 --topic orders:0,2 --execute',
  'odradek group reset senders --queue --to earliest --topic emails --execute',
  'odradek group delete billing',
];

const GROUP_TYPES = ['classic', 'consumer', 'share'] as const;

const collectType = (text: string, before: ListOptions['type'] = []): ListOptions['type'] => [
  ...before,
  oneOf(GROUP_TYPES)(text),
];

const DESCRIBE_HELP = `
The lag of a queue (a share group) is the number of records that it has yet to acknowledge or archive.

--deliveries leaves out the records before the group's start offset, and those that members hold at the
moment. If the brokers enforce ACLs, this option requires permission for the operation ClusterAction.

--given-up lists the last 20 entries for each partition and reason. Its totals count all records.
`;

const RESET_HELP = `
If the new offset is outside of the log, the nearest end of the log is used.
`;

export function addGroupCommands(program: Command, world: World, action: Action): void {
  const group = program
    .command('group')
    .description(
      'list, describe, reset and delete groups: consumer groups and share groups (queues)',
    )
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(group.command(name)).addHelpText(
      'after',
      details + examplesHelp(EXAMPLES, `group ${name.split(' ')[0]}`),
    );

  add('list')
    .alias('ls')
    .description('list groups with their states and types')
    .option(
      '--type <type>',
      `only groups of this type: ${GROUP_TYPES.join(', ')}; repeatable`,
      collectType,
    )
    .option(
      '--state <state>',
      'only groups in this state, such as Stable or Empty; repeatable',
      collect,
    )
    .action((options: ListOptions) =>
      action(async () => (await import('./group.ts')).list(world, options)),
    );

  add('describe [group...]', DESCRIBE_HELP)
    .description("show offsets and lag of each partition, in the columns of Kafka's tools")
    .option('--all-groups', 'describe all groups')
    .option('--members', 'show the members and their partitions instead')
    .option('--state', 'show the state, the coordinator and the assignor instead')
    .option(
      '--deliveries',
      'instead of offsets, show the delivery state of records in a queue: available (will be delivered again), acknowledged, archiving (waits for the dead-letter topic), or archived (no more attempts)',
    )
    .option(
      '--given-up',
      'instead of offsets, show the records that a queue has given up: at the delivery limit, rejected, or deleted before they were processed',
    )
    .action((names: readonly string[], options: DescribeOptions) =>
      action(async () => (await import('./describe.ts')).describe(world, names, options)),
    );

  add('offsets <group>')
    .description('list the offsets of a group, or delete some of them')
    .option(
      '--delete <topic[:partition,...]>',
      'delete the offsets of a topic, or of some of its partitions; repeatable',
      collect,
    )
    .action((name: string, options: OffsetsOptions) =>
      action(async () => (await import('./group.ts')).offsets(world, name, options)),
    );

  add('reset <group>', RESET_HELP)
    .description('change the offsets at which a group continues; the group must have no members')
    .option('--to <position>', `new position: ${POSITIONS}`, parsePosition)
    .option('--shift-by <n>', 'move forward by this many records, or back if negative', integer)
    .option(
      '-t, --topic <topic[:partition,...]>',
      'reset this topic, or some of its partitions; repeatable',
      collect,
    )
    .option('--all-topics', 'reset all topics for which the group has offsets')
    .option(
      '--queue',
      'if the group does not exist yet, create it as a share group instead of a consumer group',
    )
    .option('--execute', 'commit the new offsets')
    .option('--dry-run', 'only show the new offsets (the default)')
    .action((name: string, options: ResetOptions) =>
      action(async () => (await import('./reset.ts')).reset(world, name, options)),
    );

  add('delete <group...>')
    .description('delete groups without members, and their offsets')
    .addOption(yesOption())
    .action((names: readonly string[], options: DeleteOptions) =>
      action(async () => (await import('./group.ts')).remove(world, names, options)),
    );
}
