import type { Command } from 'commander';
import { port } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { DoctorOptions } from './doctor.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';

const HELP = `
Ports and the data folder are checked only if a broker address is on this machine. The exit code is 1
if a check fails. Warnings do not change it.

Examples:
  odradek doctor
  odradek doctor --brokers broker-1.example:9092
`;

export function addDoctorCommand(program: Command, world: World, action: Action): void {
  withClientOptions(program.command('doctor'))
    .description('check this machine and the connection to the cluster, and suggest fixes')
    .option(
      '-d, --data-dir <folder>',
      'data folder of the broker (default: ODRADEK_DATA_DIR, or ./.odradek)',
    )
    .option('--http-port <n>', 'port of the broker for HTTP and WebSocket', port, 9094)
    .addHelpText('after', HELP)
    .action((options: DoctorOptions) =>
      action(async () => (await import('./doctor.ts')).doctor(world, options)),
    );
}
