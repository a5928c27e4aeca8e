import type { Command } from 'commander';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';

const HELP = `
A store is a folder or an address of S3. Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
Servers may run meanwhile. Run the command again to copy what is new (docs/operating/files.md).

Examples:
  odradek files copy .odradek/~files 's3://photos?region=eu-central-1'
`;

export function addFilesCommands(program: Command, world: World, action: Action): void {
  program
    .command('files')
    .description('copy the files of rooms to another store')
    .addHelpText('after', HELP)
    .command('copy <from> <to>')
    .description('copy what one store of files has and another lacks, and verify the copies')
    .addHelpText('after', HELP)
    .action((from: string, to: string) =>
      action(async () => (await import('./copy.ts')).copy(world, from, to)),
    );
}
