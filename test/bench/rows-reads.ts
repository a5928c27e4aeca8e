/** What the scenarios that read rows have in common. */
import type { Usage } from './usage.ts';

export const TURNS = 20;
export const WARMUP_TURNS = 5;

export interface Costs {
  readonly side: string;
  readonly costs: Usage[];
}

export async function expectRows(count: number, reading: Promise<number>): Promise<void> {
  const got = await reading;
  if (got !== count) throw new Error(`${got} rows have come instead of ${count}`);
}

/** The turns are short, so that a busy moment of the machine hits all sides. */
export async function inTurns<Side extends { readonly side: string }>(
  sides: readonly Side[],
  measure: (side: Side, turn: number) => Promise<Usage>,
): Promise<Costs[]> {
  const all = sides.map(({ side }): Costs => ({ side, costs: [] }));
  for (let turn = 0; turn < WARMUP_TURNS + TURNS; turn++)
    for (const [at, side] of sides.entries()) {
      const cost = await measure(side, turn);
      if (turn >= WARMUP_TURNS) all[at]!.costs.push(cost);
    }
  return all;
}
