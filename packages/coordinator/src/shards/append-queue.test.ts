/** Tests the queue through which a coordinator appends records to its log. */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { AppendQueue } from './append-queue.ts';
import type { CoordinatorRecord } from '../all-kinds/records.ts';
import { VirtualClock } from '../testing/virtual-clock.ts';

function record(offset: number): CoordinatorRecord {
  const value = {
    offset,
    leaderEpoch: -1,
    metadata: '',
    commitTimestampMs: 0,
    expireTimestampMs: -1,
    topicId: ZERO_UUID,
  };
  return { type: 'offsetCommit', groupId: 'g', topic: 't', partition: 0, value };
}

/**
 * Creates an append queue whose log is a mock. The log answers an append only when the test calls a function of
 * `answers`. `transcript` lists the replayed records and the settled appends.
 */
function queueOverSlowLog(inFlightMax = 100) {
  const clock = new VirtualClock();
  const transcript: string[] = [];
  const answers: ((errorCode: ErrorCode) => void)[] = [];
  const queue = new AppendQueue<CoordinatorRecord>({
    clock,
    append: () => new Promise((resolve) => answers.push(resolve)),
    replay: (replayed) =>
      transcript.push(`replay ${(replayed.value as { offset: number }).offset}`),
    inFlightMax: () => inFlightMax,
    timeoutMs: () => 5_000,
  });
  const append = (offset: number): void =>
    queue.append([record(offset)], (errorCode) =>
      transcript.push(`${offset} settled with ${errorCode}`),
    );
  return { clock, transcript, answers, queue, append };
}

describe('the append queue', () => {
  it('replays records and settles appends in log order, even if a later answer comes first', async () => {
    const { clock, transcript, answers, append } = queueOverSlowLog();
    append(1);
    append(2);
    answers[1]!(ErrorCode.NONE);
    await clock.settle();
    expect(transcript).toEqual([]);
    answers[0]!(ErrorCode.NONE);
    await clock.settle();
    expect(transcript).toEqual(['replay 1', '1 settled with 0', 'replay 2', '2 settled with 0']);
  });

  it('does not replay records that are not in the log', async () => {
    const { clock, transcript, answers, append } = queueOverSlowLog();
    append(1);
    answers[0]!(ErrorCode.NOT_ENOUGH_REPLICAS);
    await clock.settle();
    expect(transcript).toEqual(['1 settled with 19']);
  });

  it('settles a barrier after all earlier appends', async () => {
    const { clock, transcript, answers, append, queue } = queueOverSlowLog();
    queue.barrier(() => transcript.push('nothing to wait for'));
    await clock.settle();
    append(1);
    queue.barrier(() => transcript.push('barrier'));
    append(2);
    await clock.settle();
    expect(transcript).toEqual(['nothing to wait for']);
    answers[0]!(ErrorCode.NONE);
    await clock.settle();
    expect(transcript.slice(1)).toEqual(['replay 1', '1 settled with 0', 'barrier']);
  });

  it('settles an append after its timeout, and still replays it if it is committed later', async () => {
    const { clock, transcript, answers, append } = queueOverSlowLog();
    append(1);
    await clock.advance(3_000);
    append(2);
    await clock.advance(2_000);
    expect(transcript).toEqual(['1 settled with 7']);
    answers[0]!(ErrorCode.NONE);
    await clock.advance(2_999);
    expect(transcript).toEqual(['1 settled with 7', 'replay 1']);
    await clock.advance(1);
    expect(transcript.at(-1)).toBe('2 settled with 7');
  });

  it('refuses appends above its limit and does not store them', async () => {
    const { clock, transcript, answers, append } = queueOverSlowLog(1);
    append(1);
    append(2);
    expect(answers).toHaveLength(1);
    expect(transcript).toEqual([]);
    await clock.settle();
    expect(transcript).toEqual(['2 settled with 15']);
    answers[0]!(ErrorCode.NONE);
    await clock.settle();
    expect(transcript).toEqual(['2 settled with 15', 'replay 1', '1 settled with 0']);
  });

  it('does not count barriers that have timed out towards its limit', async () => {
    const { clock, transcript, answers, append, queue } = queueOverSlowLog(2);
    append(1);
    queue.barrier((errorCode) => transcript.push(`barrier ${errorCode}`));
    await clock.advance(5_000);
    expect(transcript).toEqual(['1 settled with 7', 'barrier 7']);
    append(2);
    expect(answers).toHaveLength(2);
    for (const answer of answers) answer(ErrorCode.NONE);
    await clock.settle();
    expect(transcript.slice(2)).toEqual(['replay 1', 'replay 2', '2 settled with 0']);
  });

  it('settles everything when it is closed, and replays nothing afterwards', async () => {
    const { clock, transcript, answers, append, queue } = queueOverSlowLog();
    append(1);
    queue.close(ErrorCode.NOT_COORDINATOR);
    expect(transcript).toEqual(['1 settled with 16']);
    answers[0]!(ErrorCode.NONE);
    append(2);
    expect(answers).toHaveLength(1);
    await clock.settle();
    expect(transcript).toEqual(['1 settled with 16', '2 settled with 16']);
    expect(clock.pendingTimers).toBe(0);
  });
});
