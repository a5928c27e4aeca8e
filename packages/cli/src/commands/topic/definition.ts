import type { Command } from 'commander';
import { collect, collectPair, positive } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { DescribeOptions } from './describe.ts';
import type { AlterOptions, CreateOptions, ListOptions } from './topic.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption, type DeleteOptions } from '../shared-options.ts';

const EXAMPLES = [
  'odradek topic create orders --partitions 3 --replication-factor 3',
  'odradek topic create users --config cleanup.policy=compact',
  'odradek topic list',
  'odradek topic describe orders',
  'odradek topic alter orders --partitions 6 --config retention.ms=3600000',
  'odradek topic delete orders',
];

const work = () => import('./topic.ts');

export function addTopicCommands(program: Command, world: World, action: Action): void {
  const topic = program
    .command('topic')
    .description('create, list, describe, alter and delete topics')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string): Command =>
    withClientOptions(topic.command(name)).addHelpText(
      'after',
      examplesHelp(EXAMPLES, `topic ${name.split(' ')[0]}`),
    );

  add('create <topic...>')
    .description('create topics')
    .option(
      '-p, --partitions <n>',
      "number of partitions (default: the broker's num.partitions)",
      positive,
    )
    .option(
      '-r, --replication-factor <n>',
      "replicas of each partition (default: the broker's default.replication.factor)",
      positive,
    )
    .option(
      '-c, --config <key=value>',
      'set a configuration key, such as cleanup.policy=compact; repeatable',
      collectPair,
    )
    .option('--if-not-exists', 'succeed if the topic exists already')
    .action((names: readonly string[], options: CreateOptions) =>
      action(async () => (await work()).create(world, names, options)),
    );

  add('list')
    .alias('ls')
    .description('list topics')
    .option('--internal', 'include internal topics, such as __consumer_offsets')
    .action((options: ListOptions) => action(async () => (await work()).list(world, options)));

  add('describe <topic...>')
    .description(
      "show a topic's configuration, and the leader, replicas and offsets of its partitions",
    )
    .option('--all-configs', 'show all configuration keys, and the source of each value')
    .action((names: readonly string[], options: DescribeOptions) =>
      action(async () => (await import('./describe.ts')).describe(world, names, options)),
    );

  add('alter <topic>')
    .description('add partitions, or change the configuration')
    .option('-p, --partitions <n>', 'new number of partitions; it can only grow', positive)
    .option('-c, --config <key=value>', 'set a configuration key; repeatable', collectPair)
    .option(
      '-u, --unset <key>',
      "remove a configuration key, so that the broker's value applies; repeatable",
      collect,
    )
    .option('--dry-run', 'check the change on the broker without making it')
    .action((name: string, options: AlterOptions) =>
      action(async () => (await work()).alter(world, name, options)),
    );

  add('delete <topic...>')
    .description('delete topics with all their records')
    .addOption(yesOption())
    .action((names: readonly string[], options: DeleteOptions) =>
      action(async () => (await work()).remove(world, names, options)),
    );
}
