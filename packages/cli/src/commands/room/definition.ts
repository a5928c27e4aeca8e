import type { Command } from 'commander';
import { collect, collectPair, oneOf, positive } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption } from '../shared-options.ts';
import type { AppOptions } from './operator.ts';
import type { ListOptions, RecheckOptions, RemoveOptions } from './room.ts';
import type { TailOptions } from './tail.ts';
import type { ExportOptions } from './transfer/export.ts';
import type { ImportOptions } from './transfer/import-options.ts';

const EXAMPLES = [
  'odradek room list',
  'odradek room list --online',
  'odradek room describe team/7',
  'odradek room tail team/7 --topic messages --follow',
  'odradek room user ann',
  'odradek room export team/7 > team.jsonl',
  'odradek room import team.jsonl --app-file app.js',
  'odradek room import tasks.csv --app-file app.js --room team/7 --topic tasks --dry-run',
  'odradek room delete team/7',
  'odradek room recheck --user-id ann',
  'odradek room check ./app.js',
];

const STORE = "the servers' store of files (default: ODRADEK_FILES_STORE, or their folder)";

const work = () => import('./room.ts');

export function addRoomCommands(program: Command, world: World, action: Action): void {
  const room = program
    .command('room')
    .description("list, read, export, import and delete an app's rooms; a server of it must run")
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

  add('export [room...]')
    .description('print the rows and events of rooms as JSON lines, for `room import`')
    .option('--all', 'export all rooms')
    .option('-t, --topic <topic>', 'export only this topic, or TOPIC/TABLE')
    .option('--files <folder>', 'write the files to which the records refer into this folder')
    .option('--store <location>', STORE)
    .action((names: readonly string[], options: ExportOptions) =>
      action(async () => (await import('./transfer/export.ts')).exportRooms(world, names, options)),
    );

  withImportOptions(add('import <file>'))
    .description(
      'write an export, JSON or CSV into rooms, if all of it fits the schemas; the file - is stdin',
    )
    .action((file: string, options: ImportOptions) =>
      action(async () => (await import('./transfer/import.ts')).importRooms(world, file, options)),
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

const withImportOptions = (command: Command): Command =>
  command
    .requiredOption('--app-file <file>', 'module that exports the app, for its schemas')
    .option('--dry-run', 'check the file and print what would be written')
    .option('--room <room>', 'write into this room, also an export of another one')
    .option('-t, --topic <topic>', 'topic, or TOPIC/TABLE, for a file that is no export')
    .option('--files <folder>', 'folder with the files of an export')
    .option('--allow-missing-files', 'also write records whose files are missing')
    .option('--store <location>', STORE)
    .option('--key-field <field>', 'field with the key (default for rows: id, key or _id)')
    .option('--room-field <field>', 'field with the room')
    .option('--author-field <field>', "field with the author's id")
    .option('--time-field <field>', 'field with the time (default: the time of the import)')
    .option('--rename <old=new>', 'rename a field; can be repeated', collectPair)
    .option('--ignore <field>', 'leave a field out of the values; can be repeated', collect)
    .option(
      '--format <format>',
      'json, csv, or postgres for the text format of COPY (default: by the content)',
      oneOf(['json', 'csv', 'postgres']),
    )
    .option('--rows-at <path>', 'JSON: the object whose fields are the rows, such as / or /tasks')
    .option('--columns <names>', 'the columns of a file without a header, with commas between them')
    .option('--encoding <name>', 'such as windows-1252 (default: UTF-8, or UTF-16 with its mark)')
    .option('--delimiter <character>', 'CSV: a character, or tab (default: by the content)')
    .option('--header-line <n>', 'CSV: line of the header (default: by the content)', positive)
    .option('--decimal <mark>', 'CSV: point or comma, for 1.234', oneOf(['point', 'comma']))
    .option('--percent <as>', 'CSV: fraction or number, for 50%', oneOf(['fraction', 'number']))
    .option(
      '--empty <as>',
      'CSV: missing, null, text or false, for an empty cell',
      oneOf(['missing', 'null', 'text', 'false']),
    )
    .option('--allow-fallbacks', "let a schema's fallback replace a value that does not fit")
    .option(
      '--maybe-edited <action>',
      'skip or add, for a line that may be an edited event which release 0.3.0 has imported',
      oneOf(['skip', 'add']),
    )
    .option('--date-order <order>', 'dmy or mdy, for 01/02/2026', oneOf(['dmy', 'mdy']))
    .option('--time-zone <zone>', 'for times without one, such as UTC or Europe/Prague');
