/**
 * Builds the command-line parser of `odradek` with the npm package `commander`. Each subcommand has a folder in
 * commands/. Its definition.ts declares it, and its implementation is loaded only when it runs.
 */
import { Command } from 'commander';
import type { OutputConfiguration } from 'commander';
import type { Action, AddCommands } from './commands/add-commands.ts';
import { addAclCommands } from './commands/acl/definition.ts';
import { addActorCommands } from './commands/actor/definition.ts';
import { addAmqpCommand } from './commands/amqp/definition.ts';
import { addBackupCommand, addRestoreCommand } from './commands/backup/definition.ts';
import { addBenchCommands } from './commands/bench/definition.ts';
import { addClusterCommand } from './commands/cluster/definition.ts';
import { addCompletionCommands } from './commands/completion/definition.ts';
import { addConfigCommands } from './commands/config/definition.ts';
import { addDoctorCommand } from './commands/doctor/definition.ts';
import { addFilesCommands } from './commands/files/definition.ts';
import { addGatewayCommand } from './commands/gateway/definition.ts';
import { addGroupCommands } from './commands/group/definition.ts';
import { addLinkCommands } from './commands/link/definition.ts';
import { addMoveCommand } from './commands/move/definition.ts';
import { addNewCommand } from './commands/new/definition.ts';
import { addProduceCommand } from './commands/produce/definition.ts';
import { addQuotaCommands } from './commands/quota/definition.ts';
import { addRoomCommands } from './commands/room/definition.ts';
import { addTailCommand } from './commands/tail/definition.ts';
import { addTopCommand } from './commands/top/definition.ts';
import { addTopicCommands } from './commands/topic/definition.ts';
import { addTreeCommands } from './commands/tree/definition.ts';
import { addUpCommand } from './commands/up/definition.ts';
import { addUserCommands } from './commands/user/definition.ts';
import type { World } from './host/world.ts';

const HELP = `
Examples:
  odradek new chat                            write a working web app to the folder chat
  odradek up                                  start a broker on 127.0.0.1:9092, with data in ./.odradek
  odradek up --memory --port 0                start a broker with its data in memory, on a free port
  odradek up --brokers 3                      start a cluster of three brokers
  odradek topic create orders -p 3            create a topic with three partitions
  echo hello | odradek produce orders         send a record
  odradek tail orders                         print the last records, then new ones
  odradek orders                              short for \`tail orders\`, or for \`produce orders\` if stdin is a pipe

Data is printed to stdout, everything else to stderr.

Exit codes: 0 success, 1 failure, 2 invalid arguments, 130 interrupted by Ctrl-C, 143 by SIGTERM.
Commands that run until you stop them exit with 0 after Ctrl-C or SIGTERM. Examples are up, top
without --number, and tail without --until, --exit or --number.
`;

export interface ProgramOptions {
  readonly world: World;
  readonly action: Action;
  /** Receives the texts of commander itself: help and errors. */
  readonly output: OutputConfiguration;
  /** Adds only this command, if it exists. Adding all of them takes a tenth of a broker's start. */
  readonly only?: string | undefined;
}

export function createProgram({ world, action, output, only = '' }: ProgramOptions): Command {
  const program = new Command('odradek')
    .configureOutput(output)
    .description("event broker that is compatible with Apache Kafka's protocol")
    .version(world.version, '-V, --version')
    .option('--no-color', 'print no colours; same as the environment variable NO_COLOR')
    .showSuggestionAfterError()
    .showHelpAfterError('(odradek --help lists commands and options)')
    .addHelpText('after', HELP)
    .exitOverride();
  const one = COMMANDS.get(only);
  for (const add of one === undefined ? COMMANDS.values() : [one]) add(program, world, action);
  return program;
}

export const isCommand = (name: string): boolean => COMMANDS.has(name) || name === 'help';

const COMMANDS: ReadonlyMap<string, AddCommands> = new Map<string, AddCommands>([
  ['up', addUpCommand],
  ['new', addNewCommand],
  ['topic', addTopicCommands],
  ['produce', addProduceCommand],
  ['tail', addTailCommand],
  ['group', addGroupCommands],
  ['room', addRoomCommands],
  ['files', addFilesCommands],
  ['actor', addActorCommands],
  ['cluster', addClusterCommand],
  ['gateway', addGatewayCommand],
  ['amqp', addAmqpCommand],
  ['link', addLinkCommands],
  ['move', addMoveCommand],
  ['backup', addBackupCommand],
  ['restore', addRestoreCommand],
  ['user', addUserCommands],
  ['acl', addAclCommands],
  ['quota', addQuotaCommands],
  ['config', addConfigCommands],
  ['tree', addTreeCommands],
  ['bench', addBenchCommands],
  ['top', addTopCommand],
  ['doctor', addDoctorCommand],
  ['completion', addCompletionCommands],
]);
