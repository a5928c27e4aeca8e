/**
 * `odradek completion SHELL`: prints a completion script for the shell. Each time the user presses the Tab key, the
 * script calls `odradek complete -- WORDS` (completion.ts).
 */
import tab from '@bomb.sh/tab';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export const SHELLS = ['bash', 'zsh', 'fish', 'powershell'] as const;

/**
 * Replaces the library's script for bash, which needs the package bash-completion. This one works with Bash 3.2, the
 * version on macOS.
 */
const BASH_SCRIPT = `# bash completion for odradek
__odradek_complete() {
    local typed="\${COMP_LINE:0:$COMP_POINT}" last="\${COMP_WORDS[COMP_CWORD]}" words current line
    read -r -a words <<< "$typed"
    case "$typed" in *[[:space:]]) words+=("") ;; esac
    current="\${words[\${#words[@]}-1]}"
    # Bash splits words at = and :, and replaces only the part after the last one.
    case "$last" in [=:]) last="" ;; esac
    COMPREPLY=()
    while IFS=$'\\t' read -r line _; do
        case "$line" in
            "" | :*) ;;
            "$current"*) COMPREPLY+=("\${line#"\${current%"$last"}"}") ;;
        esac
    done <<< "$(odradek complete -- "\${words[@]:1}" 2>/dev/null)"
}
complete -o default -F __odradek_complete odradek
`;

export async function printScript(world: World, shell: string): Promise<number> {
  const known = SHELLS.find((each) => each === shell);
  if (known === undefined)
    throw new UsageError(`unknown shell ${shell}: use one of ${SHELLS.join(', ')}`);
  if (known === 'bash') await world.stdout.write(BASH_SCRIPT);
  else tab.setup('odradek', 'odradek', known);
  await flushTab(world);
  return EXIT_OK;
}

/** The library writes with console.log. An empty write to the same stream completes after its output. */
export const flushTab = ({ stdout }: World): Promise<void> => stdout.write('');
