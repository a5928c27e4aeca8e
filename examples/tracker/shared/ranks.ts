/** A column is sorted by rank. There is a rank between any two, so a move changes only the issue that moves. */
import { generateKeyBetween } from 'fractional-indexing';

const RANDOM_BITS = 24;

/** The result is random, so that two people who choose the same place offline get different ranks. */
export function rankBetween(above: string | undefined, below: string | undefined): string {
  if (above !== undefined && above === below) return above;
  let low = generateKeyBetween(above, below);
  // At the top, step a whole number down, or each rank would be longer than the one before.
  if (above === undefined) low = generateKeyBetween(undefined, low);
  let high = generateKeyBetween(low, below);
  for (let bit = 0; bit < RANDOM_BITS; bit++)
    if (Math.random() < 0.5) low = generateKeyBetween(low, high);
    else high = generateKeyBetween(low, high);
  return low;
}

/** Nobody could put an issue next to one with an invalid rank. */
export function isRank(text: string): boolean {
  try {
    return /^[\da-z]{2,1000}$/i.test(text) && generateKeyBetween(text, null) > text;
  } catch {
    return false;
  }
}
