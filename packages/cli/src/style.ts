/**
 * Provides the colours for terminal output. Colours are disabled by the option --no-color, by the environment variable
 * NO_COLOR (https://no-color.org), or by TERM=dumb.
 */
import pc from 'picocolors';
import type { Output, World } from './world.ts';

export type Style = ReturnType<typeof pc.createColors>;

export function styleFor({ environment }: World, output: Output): Style {
  const { NO_COLOR, TERM } = environment;
  return pc.createColors(output.isTerminal && !NO_COLOR && TERM !== 'dumb');
}
