import type { Command } from 'commander';
import { positive } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption } from '../shared-options.ts';
import type { AppOptions } from './operator.ts';
import type { ListOptions, RecheckOptions, RemoveOptions } from './room.ts';
import type { TailOptions } from './tail.ts';

const EXAMPLES = [
  'odradek room list',
  'odradek room list --online',
  'odradek room describe team/7',
  'odradek room tail team/7 --topic messages --follow',
  'odradek room user ann',
  'odradek room delete team/7',
  'odradek room recheck --user-id ann',
  'odradek room check ./app.js',
];

const work = () => import('./room.ts');

export function addRoomCommands(program: Command, world: World, action: Action): void {
  const room = program
    .command('room')
    .description("list, read and delete an app's rooms; one of its servers must be running")
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string): Command =>
    withClientOptions(room.command(name))
      .option('--app <name>', 'name of the app, if the cluster has several')
      .addHelpText('after', examplesHelp(EXAMPLES, `room ${name.split(' ')[0]}`));

  add('list')
    .alias('ls')
    .description('list the rooms that have records, in no particular order')
    .option('-t, --topic <topic>', 'look only at this topic')
    .option('--online', 'list the rooms that have members online, by name')
    .option(
      '-n, --limit <n>',
      'list at most this many (default: 100 on a terminal, or all)',
      positive,
    )
    .action((options: ListOptions) => action(async () => (await work()).list(world, options)));

  add('describe <room>')
    .description('show what a room has in each topic, and its members online')
    .action((name: string, options: AppOptions) =>
      action(async () => (await work()).describe(world, name, options)),
    );

  add('tail <room>')
    .description("print a room's last events, and the rows that were changed last")
    .option('-t, --topic <topic>', 'read only this topic, or TOPIC/TABLE')
    .option('-n, --last <n>', 'number of records (default: 20)', positive)
    .option('-f, --follow', 'then print new records, until Ctrl-C')
    .action((name: string, options: TailOptions) =>
      action(async () => (await import('./tail.ts')).tail(world, name, options)),
    );

  add('user <id>')
    .description(
      "show a user's connections, rooms, waiting writes and last refusals, on all servers",
    )
    .action((id: string, options: AppOptions) =>
      action(async () => (await import('./user.ts')).user(world, id, options)),
    );

  add('delete <room...>')
    .description('delete the records of rooms, on the servers and in the browsers')
    .addOption(yesOption())
    .action((names: readonly string[], options: RemoveOptions) =>
      action(async () => (await work()).remove(world, names, options)),
    );

  add('check <file>')
    .description(
      'list what the app in a file would change, and the stored records that it could not read; the exit code is 1 if there are any',
    )
    .action((file: string, options: AppOptions) =>
      action(async () => (await import('./check.ts')).check(world, file, options)),
    );

  add('recheck')
    .description("make all servers ask the app's rules again, after rights have changed")
    .option('--user-id <id>', 'only for this user of the app')
    .option('--room <room>', 'only for this room')
    .action((options: RecheckOptions) =>
      action(async () => (await work()).recheck(world, options)),
    );
}
