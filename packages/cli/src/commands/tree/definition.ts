import { Option } from 'commander';
import type { Command } from 'commander';
import { collect, integer } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import type { ImportOptions } from './import.ts';
import type { CreateOptions, VersionOptions, WatchOptions } from './tree.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';

const HELP = `
Paths start with /. The tree contains the data of applications, not the metadata of the cluster.
`;
const EXAMPLES = [
  'odradek tree create /settings/colour blue --parents',
  'odradek tree get /settings/colour',
  'odradek tree list /settings',
  'odradek tree set /settings/colour green --expected-version 0',
  'odradek tree watch /settings --scope subtree',
  'odradek tree delete /settings/colour',
  'odradek tree import --from zk-1:2181,zk-2:2181 --to localhost:2181',
];

const work = () => import('./tree.ts');

export function addTreeCommands(program: Command, world: World, action: Action): void {
  const tree = program
    .command('tree')
    .description(
      'read, change and watch the coordination tree, a ZooKeeper-like store in the cluster',
    )
    .addHelpText('after', HELP + examplesHelp(EXAMPLES));
  const add = (name: string): Command =>
    withClientOptions(tree.command(name)).addHelpText(
      'after',
      examplesHelp(EXAMPLES, `tree ${name.split(' ')[0]}`),
    );
  const versioned = (command: Command): Command =>
    command.option('--expected-version <n>', 'fail if the node has another version', integer);

  add('get <path>')
    .description('print the value of a node; --json adds its version and other metadata')
    .action((path: string, options: ClientOptions) =>
      action(async () => (await work()).get(world, path, options)),
    );

  add('list [path]')
    .description('print the names of the children of a node (default: /)')
    .action((path: string | undefined, options: ClientOptions) =>
      action(async () => (await work()).list(world, path ?? '/', options)),
    );

  add('create <path> [value]')
    .description('create a node, and print its path')
    .option('--sequential', 'append a ten-digit sequence number to the path, as ZooKeeper does')
    .option('-p, --parents', 'create missing parent nodes')
    .action((path: string, value: string | undefined, options: CreateOptions) =>
      action(async () => (await work()).create(world, path, value ?? '', options)),
    );

  versioned(add('set <path> <value>'))
    .description('change the value of a node')
    .action((path: string, value: string, options: VersionOptions) =>
      action(async () => (await work()).set(world, path, value, options)),
    );

  versioned(add('delete <path>'))
    .description('delete a node without children')
    .action((path: string, options: VersionOptions) =>
      action(async () => (await work()).remove(world, path, options)),
    );

  add('watch <path>')
    .description('print changes until Ctrl-C')
    .addOption(
      new Option('--scope <scope>', 'watch the node, its list of children, or everything below it')
        .choices(['node', 'children', 'subtree'])
        .default('node'),
    )
    .action((path: string, options: WatchOptions) =>
      action(async () => (await work()).watch(world, path, options)),
    );

  tree
    .command('import [path]')
    .description('copy a node (default: /) and everything below it from a running ZooKeeper')
    .requiredOption('--from <servers>', 'the ZooKeeper, as host:port with commas between servers')
    .option(
      '--to <servers>',
      'the brokers, as host:port; use their port for ZooKeeper clients (configuration key zookeeper.port)',
      'localhost:2181',
    )
    .option(
      '--digest <user:password>',
      'log in to both ZooKeeper and the brokers; repeatable; also read from the environment variable ZOOKEEPER_DIGEST',
      collect,
    )
    .option('--json', 'print the result as one line of JSON')
    .addHelpText('after', examplesHelp(EXAMPLES, 'tree import'))
    .action((path: string | undefined, options: ImportOptions) =>
      action(async () => (await import('./import.ts')).importTree(world, path ?? '/', options)),
    );
}
