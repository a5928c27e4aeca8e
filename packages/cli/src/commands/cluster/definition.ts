import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { integer, positive } from '../../arguments/arguments.ts';
import type { ElectOptions } from './elect.ts';
import type { ReassignOptions } from './reassign.ts';
import type { VoterOptions } from './voters.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';

const EXAMPLES = [
  'odradek cluster',
  'odradek cluster reassign --topic orders --to 1,2,3',
  'odradek cluster reassign --replicas 3',
  'odradek cluster reassign --remove-broker 4 --dry-run',
  'odradek cluster reassign --list',
  'odradek cluster elect --topic orders',
  'odradek cluster add-controller 4',
  'odradek cluster remove-controller 3',
  'odradek cluster unregister 3',
];

export function addClusterCommand(program: Command, world: World, action: Action): void {
  const cluster = withClientOptions(program.command('cluster'))
    .description(
      'show brokers, metadata quorum, features and under-replicated partitions; move partitions, elect leaders, change voters',
    )
    .addHelpText('after', examplesHelp(EXAMPLES))
    .action((options: ClientOptions) =>
      action(async () => (await import('./cluster.ts')).cluster(world, options)),
    );
  // `cluster` and its subcommands share --brokers and --json. commander assigns them to `cluster`, so the subcommands
  // read them with optsWithGlobals().
  const add = (name: string): Command =>
    withClientOptions(cluster.command(name)).addHelpText(
      'after',
      examplesHelp(EXAMPLES, `cluster ${name}`),
    );

  addReassign(add('reassign'), world, action);
  addElect(add('elect'), world, action);
  addVoterCommands(add, world, action);

  add('unregister')
    .description("remove a lost broker from the cluster's metadata")
    .argument('<id>', 'node id', integer)
    .action((nodeId: number, _: ClientOptions, command: Command) =>
      action(async () =>
        (await import('./elect.ts')).unregister(world, nodeId, command.optsWithGlobals()),
      ),
    );
}

const addReassign = (command: Command, world: World, action: Action): Command =>
  command
    .description('move partitions to other brokers; clients can use them meanwhile')
    .option('-t, --topic <name>', 'only this topic; required with --to (default: all topics)')
    .option('-p, --partition <n>', 'one partition of the topic (default: all)', integer)
    .option(
      '--to <ids>',
      'brokers for the replicas, preferred leader first. The list is rotated for each partition to spread the leaders: with "1,2,3", the second partition gets "2,3,1" and the third "3,1,2"',
      brokerIds,
    )
    .option('--replicas <n>', 'add replicas to the partitions that have fewer than this', positive)
    .option('--remove-broker <id>', 'move all replicas of this broker to other brokers', integer)
    .option('--list', 'show the moves in progress')
    .option('--cancel', 'cancel the moves in progress')
    .option('--dry-run', 'show the moves without starting them')
    .action((_: ReassignOptions, self: Command) =>
      action(async () => (await import('./reassign.ts')).reassign(world, self.optsWithGlobals())),
    );

const addElect = (command: Command, world: World, action: Action): Command =>
  command
    .description('elect leaders of partitions')
    .option(
      '--preferred',
      'elect the first replica of each partition if it is in sync (the default)',
    )
    .option(
      '--unclean',
      'elect any replica where a partition has no leader; records that this replica does not have are lost',
    )
    .option('-t, --topic <name>', 'only this topic (default: all topics)')
    .action((_: ElectOptions, self: Command) =>
      action(async () => (await import('./elect.ts')).elect(world, self.optsWithGlobals())),
    );

function addVoterCommands(add: (name: string) => Command, world: World, action: Action): void {
  const addOne = (name: string, change: 'addVoter' | 'removeVoter', description: string): void =>
    void add(name)
      .description(description)
      .argument('<id>', 'node id', integer)
      .option(
        '-D, --directory-id <id>',
        'directory id of the node; needed only if the quorum lists this node id with several directory ids',
      )
      .action((nodeId: number, _: VoterOptions, self: Command) =>
        action(async () =>
          (await import('./voters.ts'))[change](world, nodeId, self.optsWithGlobals()),
        ),
      );
  addOne('add-controller', 'addVoter', 'make a running broker a voter of the metadata quorum');
  addOne(
    'remove-controller',
    'removeVoter',
    'remove a voter from the metadata quorum, whether it runs or not',
  );
}

function brokerIds(text: string): readonly number[] {
  if (!/^\d+(,\d+)*$/.test(text))
    throw new InvalidArgumentError('Expected a list of node ids, such as 1,2,3.');
  const ids = text.split(',').map(integer);
  if (new Set(ids).size < ids.length)
    throw new InvalidArgumentError('The list contains a node id twice.');
  return ids;
}
