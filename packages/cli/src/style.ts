/**
 * Provides the colours for output to a terminal. The colours are off if NO_COLOR (https://no-color.org), --no-color or
 * TERM=dumb is set.
 */
import pc from 'picocolors';
import type { Output, World } from './world.ts';

export type Style = ReturnType<typeof pc.createColors>;

export function styleFor({ environment }: World, output: Output): Style {
  const { NO_COLOR, TERM } = environment;
  return pc.createColors(output.isTerminal && !NO_COLOR && TERM !== 'dumb');
}
