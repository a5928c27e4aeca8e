/** Tells the caller of a mutation what the page expects of the call. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed } from '@odradek/client/client-errors';
import type { Prediction, RoomCall } from '../client/api.ts';
import type { RowsStore } from '../client/front/rows.ts';
import { Waiting } from '../client/front/waiting.ts';
import { predictions } from './predictor.ts';

const unknown = (reason: string): Prediction<never> => ({ state: 'unknown', reason });

/** Holds the rows until the server has answered, so that the next call need not read them again. */
export async function predicted(
  rows: RowsStore<unknown>,
  call: Omit<RoomCall<unknown>, 'predicted'>,
  options?: WaitOptions,
): Promise<Prediction<unknown>> {
  let answer: Prediction<unknown> | undefined;
  const waiting = new Waiting();
  const release = rows.subscribe(() => waiting.check());
  const releaseRows = rows.hold();
  void call
    .settled()
    .then(
      (it) => (answer = it.state === 'sent' ? { state: 'accepted', value: it.value } : it),
      (error: Error) => (answer = unknown(error.message)),
    )
    .then(() => {
      waiting.check();
      releaseRows();
    });
  try {
    await waiting.until(() => {
      if (!rows.wanted) throw new ClientClosed('the room was left');
      const { isReady, completeAtMs, progress } = rows.getLoading();
      // A first load may take long, and is not ready even offline.
      return answer ?? (isReady || (completeAtMs ? undefined : progress));
    }, options);
    await rows.rendered();
    const layer = rows.store.layers.get(Number(call.id.split(':')[1]));
    if (answer || !layer) return await waiting.until(() => answer, options);
    const { error, completeAtMs } = rows.getLoading();
    if (completeAtMs === undefined)
      return unknown(error?.message ?? 'this device has not loaded the rows yet');
    return predictions.get(layer) ?? unknown('this page cannot run the mutation');
  } finally {
    release();
  }
}
