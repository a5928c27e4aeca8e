/**
 * Provides the colours for terminal output. Colours are disabled by the option --no-color, by the environment variable
 * NO_COLOR (https://no-color.org), or by TERM=dumb.
 */
import pc from 'picocolors';
import { withOwnColors } from './terminal.ts';
import type { Output, World } from '../host/world.ts';

type Paint = (text: string) => string;

export type Style = Readonly<Record<'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan', Paint>>;

export function hasColors({ environment }: World, output: Output): boolean {
  const { NO_COLOR, TERM } = environment;
  return output.isTerminal && !NO_COLOR && TERM !== 'dumb';
}

export function styleFor(world: World, output: Output): Style {
  const { bold, dim, red, green, yellow, cyan } = pc.createColors(hasColors(world, output));
  return {
    bold: own(bold),
    dim: own(dim),
    red: own(red),
    green: own(green),
    yellow: own(yellow),
    cyan: own(cyan),
  };
}

/** Marks only the sequences around the text, which may come from anybody. */
const own =
  (paint: Paint): Paint =>
  (text) => {
    const [before = '', after = ''] = paint(' ').split(' ').map(withOwnColors);
    return `${before}${text}${after}`;
  };
