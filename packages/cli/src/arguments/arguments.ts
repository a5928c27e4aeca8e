/**
 * Parsers for the values of command-line options, such as numbers and ports. A parser throws an error if the value is
 * invalid. The `commander` library then prints the option's name, followed by the error message.
 */
import { InvalidArgumentError } from 'commander';

const PORT_MAX = 65_535;

export function integer(text: string): number {
  if (!/^-?\d{1,15}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

export function port(text: string): number {
  const value = integer(text);
  if (value < 0 || value > PORT_MAX)
    throw new InvalidArgumentError(`Expected a port from 1 to ${PORT_MAX}, or 0 for a free port.`);
  return value;
}

export function positive(text: string): number {
  const value = integer(text);
  if (value < 1) throw new InvalidArgumentError('Expected a whole number above 0.');
  return value;
}

export const collect = (text: string, before: readonly string[] = []): readonly string[] => [
  ...before,
  text,
];

/** Parses a repeatable option with the value "key=value". */
export function collectPair(
  text: string,
  before: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected key=value.');
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

export function oneOf<const W extends string>(words: readonly W[]): (text: string) => W {
  return (text) => {
    const word = words.find((candidate) => candidate === text);
    if (word === undefined) throw new InvalidArgumentError(`Expected one of: ${words.join(', ')}.`);
    return word;
  };
}
