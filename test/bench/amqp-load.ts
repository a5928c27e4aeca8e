/**
 * Measures AMQP throughput: sends persistent messages through a durable queue with amqplib, and prints the number of
 * messages received per second. The producer uses publisher confirms, and the consumer acknowledges each message.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'amqplib';

export interface AmqpTask {
  readonly url: string;
  readonly queue: string;
  readonly queueType: 'classic' | 'quorum';
  readonly messageBytes: number;
  readonly warmupMs: number;
  readonly windowMs: number;
}

const UNCONFIRMED_MAX = 1_000;
const PREFETCH = 1_000;
/** The producer stays at most this many messages ahead of the consumer, so that it cannot starve the consumer. */
const BACKLOG_MAX = 5_000;

const { url, queue, queueType, messageBytes, warmupMs, windowMs } = JSON.parse(
  process.argv[2]!,
) as AmqpTask;
const [one, two] = [await connect(url, { noDelay: true }), await connect(url, { noDelay: true })];
const [producer, consumer] = [await one.createConfirmChannel(), await two.createChannel()];
await producer.assertQueue(queue, { durable: true, arguments: { 'x-queue-type': queueType } });
await consumer.prefetch(PREFETCH);

const body = Buffer.alloc(messageBytes, 'odradek');
let [sent, confirmed, received] = [0, 0, 0];
let isOver = false;

function fill(): void {
  if (isOver) return;
  for (; sent - confirmed < UNCONFIRMED_MAX && sent - received < BACKLOG_MAX; sent++)
    producer.sendToQueue(queue, body, { persistent: true }, (error: unknown) => {
      if (error) throw error;
      confirmed += 1;
      fill();
    });
}

await consumer.consume(queue, (message) => {
  received += 1;
  consumer.ack(message!);
  fill();
});
fill();
await sleep(warmupMs);
const [receivedBefore, startedAtMs] = [received, performance.now()];
await sleep(windowMs);
const perSecond = Math.round(
  ((received - receivedBefore) * 1000) / (performance.now() - startedAtMs),
);
isOver = true;
// A server that loses a message never gets past this point.
const isComplete = (): boolean => received >= sent && confirmed >= sent;
while (!isComplete()) await sleep(10);
await consumer.close();
await producer.deleteQueue(queue);
await Promise.all([one.close(), two.close()]);
process.stdout.write(JSON.stringify({ perSecond }));
