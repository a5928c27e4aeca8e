/** The records of a topic as the events of a machine. */
import type { Bus, ConsumeOptions, Message, Topic } from '@odradek/client';
import { consumeOptions } from '@odradek/client/consume-options';
import { runningWorkOf } from '@odradek/client/internals';
import type { AbortSignalLike } from '@odradek/ports';
import type { AnyEventObject, PromiseActorLogic } from 'xstate';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { feed } from './feed.ts';

/** The options of `bus.consume` that apply to one message after the other. */
export type TopicReading = Omit<ConsumeOptions, 'concurrency' | 'batchRecordsMax' | 'signal'>;

/** The options of `fromTopic`. */
export interface FromTopicOptions<K, V> extends TopicReading {
  /** Makes the event, or skips the record with undefined. By default it is the message, with the topic's name as `type`. */
  readonly event?: (message: Message<K, V>) => AnyEventObject | undefined;
}

const fromTopicOptions = (): OptionTable<FromTopicOptions<unknown, unknown>> => ({
  ...consumeOptions(),
  event: 'function',
});

/** The input of `fromTopic`. Its options replace those of the logic. */
export interface FromTopicInput extends TopicReading {
  readonly bus: Pick<Bus, 'cluster' | 'consume'>;
  /** Ends the reading. */
  readonly signal?: AbortSignalLike;
}

/**
 * Returns actor logic to `invoke`, which sends the records of a topic to the machine as events. A record waits until the
 * machine can take its event. Only then does it count as processed for a group.
 *
 * A failure reaches `onError`, and so does an event that no state takes. `onDone` means that the bus is closed, or that
 * `signal` is aborted. A durable actor cannot invoke it.
 *
 * @param from - a result of `topic()`, or the name of a topic with JSON values
 */
export function fromTopic<K, V>(
  from: Topic<never, never, K, V> | string,
  options: FromTopicOptions<K, V> = {},
): PromiseActorLogic<void, FromTopicInput> {
  checkOptions('fromTopic', options, fromTopicOptions());
  const type = typeof from === 'string' ? from : from.name;
  const { event = (message) => ({ ...message, type }), ...defaults } = options;
  const name = `fromTopic(${type})`;
  return feed<FromTopicInput>(name, async (input, stopped, offer) => {
    if (typeof input?.bus?.consume !== 'function')
      throw new TypeError(`${name} needs a bus with topics: invoke it with the input \`{ bus }\``);
    const { bus, ...reading } = { ...defaults, ...input };
    // So `bus.close` need not wait for a machine that is busy.
    await runningWorkOf(bus.cluster).during(name, stopped, async (signal) => {
      for await (const message of bus.consume(from, { ...reading, signal }))
        if (!(await offer(event(message), signal))) break;
    });
  });
}
