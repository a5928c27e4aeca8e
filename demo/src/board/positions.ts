/**
 * Calculates the positions of cards in a column of the demo's board. A position is a string, and the cards are sorted
 * by these strings. For any two different positions, there is a string that sorts between them. So when a card is
 * moved, only that card gets a new position.
 */
import { generateKeyBetween } from 'fractional-indexing';

/**
 * The number of random steps that choose a position within a gap. Two people who move a card into the same gap at the
 * same time almost never choose the same position.
 */
const RANDOM_STEPS = 12;

/**
 * Returns the position for a card at `index` among the other cards. `positions` are the positions of these other cards,
 * from top to bottom.
 */
export function positionAt(
  positions: readonly string[],
  index: number,
  random: () => number,
): string {
  let above = positions[index - 1] ?? null;
  // There is no space between cards with the same position, so those are skipped.
  let below = positions.slice(index).find((position) => position !== above);
  if (above !== null && below !== undefined && below < above) below = undefined;
  let position = generateKeyBetween(above, below ?? null);
  if (below === undefined) return position;
  for (let step = 0; step < RANDOM_STEPS; step += 1) {
    if (random() < 0.5) above = position;
    else below = position;
    position = generateKeyBetween(above, below);
  }
  return position;
}

/** Whether `text` is a position, so that other positions can be created before and after it. */
export function isPosition(text: unknown): text is string {
  if (typeof text !== 'string' || text.length > POSITION_LENGTH_MAX) return false;
  try {
    generateKeyBetween(text, null);
    generateKeyBetween(null, text);
    return true;
  } catch {
    return false;
  }
}

const POSITION_LENGTH_MAX = 400;
