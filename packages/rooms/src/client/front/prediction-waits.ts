/** Under a view, a call is stored only when its prediction has told its rows, or has had its time. */
import type { Clock } from '@odradek/ports';
import { Timer } from '../timer.ts';
import type { Lane, Lanes } from './lanes.ts';
import type { NoteStage } from './seen-rows.ts';

const PREDICTION_MS = 50;

export async function predicted(clock: Clock, lanes: Lanes, call: Lane): Promise<NoteStage> {
  const timer = new Timer(clock);
  const stage = await new Promise<NoteStage>((resolve) => {
    timer.set(PREDICTION_MS, () => resolve('late'));
    lanes.rendered(call).then(
      () => resolve('predicted'),
      () => resolve('late'),
    );
  });
  timer.clear();
  return stage;
}

/** A late prediction may still change those behind it. */
export const stageOf = async (
  ...stages: (Promise<NoteStage | void> | undefined)[]
): Promise<NoteStage> => ((await Promise.all(stages)).includes('late') ? 'late' : 'predicted');
