/** Measures how many messages pass through a durable AMQP queue in a second. */
import { join } from 'node:path';
import type { AmqpTask } from './amqp-load.ts';
import { measureInTurns, type Context, type Measurement, type Side } from './measurement.ts';
import { freePort } from './processes.ts';
import { odradek, runProgram } from './programs.ts';
import { startRabbitMq } from './rabbitmq.ts';

const MESSAGE_BYTES = 1024;
/** Node and Erlang both compile the code that they run most. Each measurement also creates its queue. */
const WARMUP_MS = 3_000;

export const amqp = async (context: Context): Promise<Measurement[]> => {
  const rabbit = context.peers.has('rabbitmq') ? await startRabbitMq(context) : undefined;
  const port = await freePort();
  const broker = await odradek(context, undefined, ['--set', `amqp.port=${port}`]);
  try {
    return await measureInTurns(context, 'AMQP: 1 KiB through a durable queue', 'messages/s', [
      ...(rabbit === undefined
        ? []
        : [
            sideOf(context, 'rabbitmq classic queue', rabbit.url, 'classic'),
            sideOf(context, 'rabbitmq quorum queue', rabbit.url, 'quorum'),
          ]),
      sideOf(context, 'odradek', `amqp://127.0.0.1:${port}`, 'classic'),
      { side: 'raw grouped append', measure: () => rawAppend(context) },
    ]);
  } finally {
    await broker.stop();
    await rabbit?.stop();
  }
};

let queues = 0;
const sideOf = (
  context: Context,
  side: string,
  url: string,
  queueType: AmqpTask['queueType'],
): Side => ({
  side,
  async measure() {
    const task: AmqpTask = {
      url,
      queue: `queue-${queues++}`,
      queueType,
      messageBytes: MESSAGE_BYTES,
      warmupMs: WARMUP_MS,
      windowMs: context.windowMs,
    };
    return (
      await runProgram<{ perSecond: number }>(context, 'amqp-load', [JSON.stringify(task)], 1)
    ).perSecond;
  },
});

/** The limit of the disk, with one flush for each MiB. */
const rawAppend = async (context: Context): Promise<number> => {
  const args = [join(context.folder, 'raw-grouped'), '64', `${context.windowMs}`];
  const { mibPerSecond } = await runProgram<{ mibPerSecond: number }>(
    context,
    'raw-append',
    args,
    0,
  );
  return Math.round((mibPerSecond * 2 ** 20) / MESSAGE_BYTES);
};
