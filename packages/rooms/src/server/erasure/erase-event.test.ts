import { topic } from '@odradek/client';
import { expect, it } from 'vitest';
import { defineApp } from '../../app/define-app.ts';
import { FIRST_OFFSET_HEADER, PROOF_HEADER, RESTORED_HEADER } from '../../records/keys.ts';
import { changeMark } from '../log/change-marks.ts';
import { traceIn } from '../log/erased-events.ts';
import { ERASED_ERROR, FAILURES_ROOM, parseFailure } from '../log/handler-rows.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import { MemoryLogs } from '../memory-logs.testing.ts';
import { eraseEvent } from './erase-event.ts';

const app = defineApp({
  topics: [topic('notes', { keep: 'forever' })],
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});
const NOT_FOUND = { isFound: false, isErased: false };
const ERASED = { isFound: true, isErased: true };

async function start() {
  const logs = await MemoryLogs.open(app);
  const partition = logs.partition('notes');
  const begun: object[] = [];
  const unfinished = {
    during(erasure: object, work: () => unknown) {
      begun.push(erasure);
      return work();
    },
  };
  return {
    ...{ logs, partition, begun },
    erase: (offset: number, timestampMs?: number) =>
      eraseEvent(logs.services(), unfinished as never, { partition } as never, 'a', {
        offset,
        timestampMs,
      }),
    edit: (event: LogRecord) => partition.put(changeMark(event, event)),
    remove: (event: LogRecord) => partition.put(changeMark(event, { value: null, headers: [] })),
    /** The records from an offset on: a purge as the offset that it erases, any other as its mark. */
    since: (offset: number) =>
      partition.log.slice(offset).map((it) => traceIn(it)?.offset ?? it.mark),
    fail(key: string, fields: object): void {
      const value = JSON.stringify({ room: 'a', topic: 'notes', error: 'text', ...fields });
      logs.partition('state').put({ room: `${FAILURES_ROOM}mail`, key, value, author: null });
    },
  };
}

it('removes an event, purges its edits and then itself, and notes its time', async () => {
  const { logs, partition, erase, edit, since, begun } = await start();
  const [event, other] = [partition.put(), partition.put()];
  for (const edited of [event, other, event]) edit(edited);
  partition.put({ mark: 'early', headers: [textHeader(PROOF_HEADER, 'x:0:bob|w')] });
  partition.lose(2);
  expect(await erase(0)).toEqual(ERASED);
  expect([since(6), logs.steps]).toEqual([['removed', 4, 5, 0], ['files notes']]);
  const { timestampMs } = event;
  expect(begun).toEqual([{ type: 'event', topic: 'notes', room: 'a', offset: 0, timestampMs }]);
});

it('can be repeated when the brokers have erased the records, and removes nothing twice', async () => {
  const { partition, erase, edit, since } = await start();
  edit(partition.put());
  await erase(0);
  partition.lose(0);
  partition.lose(1);
  expect([await erase(0), since(5)]).toEqual([ERASED, [1, 0]]);
});

it('finds a removed event, but no mark, no earlier event and none of a deleted room', async () => {
  const { partition, erase, remove } = await start();
  const event = partition.put();
  remove(event);
  expect([await erase(1), await erase(0, event.timestampMs - 1)]).toEqual([NOT_FOUND, NOT_FOUND]);
  expect(await erase(0, event.timestampMs)).toEqual(ERASED);
  partition.put({ key: '', value: null, mark: 'deleted' });
  expect(await erase(0)).toEqual(NOT_FOUND);
});

it('finds a removed event by the position that it had before a restore', async () => {
  const { partition, erase, remove, since } = await start();
  partition.put();
  const headers = [textHeader(FIRST_OFFSET_HEADER, '0'), textHeader(RESTORED_HEADER, '5')];
  remove(partition.put({ headers }));
  expect([await erase(0, 5), since(3)]).toEqual([ERASED, [1]]);
});

it('takes the errors about the event and its edits, and no others', async () => {
  const { logs, partition, erase, edit, fail } = await start();
  edit(partition.put());
  fail('event', { offset: 0 });
  fail('edit', { offset: 1 });
  fail('other event', { offset: 9 });
  fail('other room', { offset: 0, room: 'b' });
  fail('other topic', { offset: 0, topic: 'mails' });
  expect(await erase(0)).toEqual(ERASED);
  const rewritten = logs.partition('state').log.slice(5, -1);
  expect(rewritten.map(({ key, value }) => [key, parseFailure(value!).error])).toEqual([
    ['event', ERASED_ERROR],
    ['edit', ERASED_ERROR],
  ]);
  expect(logs.steps).toEqual(['files notes', 'files state', 'store state']);
});

it.each([{ features: ['author', 'row'] }, { refusing: ['notes'] }, { refusing: ['state'] }])(
  'says that something stays in the files of a cluster with %j',
  async (cluster) => {
    const { logs, partition, erase, fail } = await start();
    Object.assign(logs, cluster);
    partition.put();
    fail('event', { offset: 0 });
    expect(await erase(0)).toEqual({ isFound: true, isErased: false });
  },
);
