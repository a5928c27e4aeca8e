import type { Command } from 'commander';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';

const HELP = `
The script also completes the names of topics and groups. It gets them from the broker given with -b in
the command that you are typing, or in ODRADEK_BROKERS. It waits at most half a second for the answer.

Examples:
  source <(odradek completion bash)                     in ~/.bashrc
  source <(odradek completion zsh)                      in ~/.zshrc, after compinit
  odradek completion fish | source                      in ~/.config/fish/config.fish
  odradek completion powershell | Out-String | iex      in $PROFILE
`;

export function addCompletionCommands(program: Command, world: World, action: Action): void {
  program
    .command('completion')
    .description('print the completion script of a shell')
    .argument('<shell>', 'bash, zsh, fish or powershell')
    .addHelpText('after', HELP)
    .action((shell: string) =>
      action(async () => (await import('./script.ts')).printScript(world, shell)),
    );
}
