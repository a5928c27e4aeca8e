/** Tells the caller of a mutation what the page expects of the call. */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed } from '@odradek/client/client-errors';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import { checkOptions } from '@odradek/ports/options';
import type { Prediction, RoomCall } from '../client/api.ts';
import { HELD, type AnyTopic } from '../client/front/messages.ts';
import { heldRowsOf } from '../client/front/queries/held-rows.ts';
import type { FrontRoom } from '../client/front/room.ts';
import type { RowsStore } from '../client/front/rows.ts';
import { Waiting } from '../client/front/waiting.ts';
import { predictions } from './predictor.ts';

const NOT_LOADED = 'this device has not loaded the rows yet';

const unknown = (reason: string): Prediction<never> => ({ state: 'unknown', reason });

/** Holds the rows until the server has answered, so that the next call need not read them again. */
export async function predicted(
  room: FrontRoom,
  topic: AnyTopic,
  call: Omit<RoomCall<unknown>, 'predicted'>,
  options?: WaitOptions,
): Promise<Prediction<unknown>> {
  checkOptions('call.predicted', options, WAIT_OPTIONS);
  const all = room.rows(topic) as RowsStore<unknown>;
  const held = room.storeOf<typeof all | undefined>(topic.key, HELD, () => undefined);
  // A topic with indexes may be too large to load, so its predictions search the device.
  const rows = all.wanted ? all : (held ?? (topic.indexes ? heldRowsOf(room, topic) : all));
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
      const { isReady, completeAtMs, progress } = rows.loadingForCalls();
      // A first load may take long, and is not ready even offline.
      return answer ?? (isReady || (completeAtMs ? undefined : progress));
    }, options);
    await rows.rendered();
    const layer = rows.store.layers.get(Number(call.id.split(':')[1]));
    if (answer || !layer) return await waiting.until(() => answer, options);
    const { error, completeAtMs } = rows.loadingForCalls();
    if (completeAtMs === undefined) return unknown(error?.message ?? NOT_LOADED);
    return predictions.get(layer) ?? unknown('this page cannot run the mutation');
  } finally {
    release();
  }
}
