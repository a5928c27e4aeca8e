/** Deals with what renamed and dropped handlers have left in the state topic: hands it over, forgets it, or warns of it. */
import { storingTopicOf } from '../../app/tables.ts';
import { deleteIn } from '../erasure/delete-room.ts';
import { givenRoomOf, roomsOn, shelvesIn } from '../log/given-versions.ts';
import { DEFERRED_ROOM, FAILURES_ROOM, PROGRESS_ROOM } from '../log/handler-rows.ts';
import type { Services } from '../services.ts';
import { ProgressRow, backlogOf, type Progress } from './progress.ts';
import { countRows, readRows } from '../log/room-rows.ts';
import { endsOf, type LogEnds } from './log-ends.ts';
import { utf8Decode } from '@odradek/protocol/core';
import type { Place } from '../log/log-port.ts';

interface Left extends Place {
  readonly row: ProgressRow;
  /** Undefined if the app has dropped the topic, too. */
  readonly ends: LogEnds | undefined;
}

/** It must come before the handlers open. Resolves with the number of records and failures that nobody handles. */
export async function settleFormerHandlers(services: Services): Promise<number> {
  const { app, logs, logger } = services;
  const { handlers = [], retiredHandlers = [] } = app;
  let abandoned = 0;
  for (const [name, left] of await leftProgress(services)) {
    const heir = handlers.find(
      ({ formerly, topic }) =>
        formerly === name && left.some((it) => it.topic === storingTopicOf(topic).name),
    );
    // A handler that has moved to another topic keeps its failures.
    const hasMoved = handlers.some((handler) => handler.name === name);
    const deferred = await countRows(logs.state.partition, DEFERRED_ROOM + name);
    if (heir !== undefined) {
      for (const each of left)
        if (each.topic === storingTopicOf(heir.topic).name)
          await handOver(services, each, heir.name);
      for (const prefix of [FAILURES_ROOM, DEFERRED_ROOM])
        await copyRows(services, prefix + name, prefix + heir.name);
    }
    if (heir !== undefined || retiredHandlers.includes(name)) {
      // The progress goes last, because the next start finds the rest by it.
      if (!hasMoved) await deleteIn(services, logs.state, FAILURES_ROOM + name);
      if (!hasMoved && deferred > 0) await deleteIn(services, logs.state, DEFERRED_ROOM + name);
      for (const { row } of left) await row.remove();
      continue;
    }
    const failures = hasMoved ? 0 : await countRows(logs.state.partition, FAILURES_ROOM + name);
    let records = deferred;
    for (const { row, ends } of left) records += backlogOf(await row.read(), ends);
    if (records + failures === 0) continue;
    abandoned += records + failures;
    logger.warn(
      `a handler that the app no longer has leaves a backlog: take it over with \`formerly: '${name}'\` in a handler of the same topic, or dismiss it with \`retiredHandlers: ['${name}']\``,
      { handler: name, topic: left[0]!.topic, records, failures },
    );
  }
  return abandoned;
}

/** Deletes the versions that were kept for handlers that are retired, or have dropped `previous`. */
export async function dropUnusedShelves(services: Services): Promise<void> {
  const { state } = services.logs;
  // In this order, because a shelf is in a progress before it has entries.
  const shelves = await shelvesIn(state.partition);
  if (shelves.length === 0) return;
  const rows = await readRows(state.partition, PROGRESS_ROOM);
  const used = new Set(
    rows.map(({ value }) => (JSON.parse(utf8Decode(value!)) as Progress).shelf?.name),
  );
  for (const shelf of shelves.filter((it) => !used.has(it)))
    for await (const room of roomsOn(state.partition, shelf))
      if ((await countRows(state.partition, givenRoomOf(shelf, room))) > 0)
        await deleteIn(services, state, givenRoomOf(shelf, room));
}

async function leftProgress(services: Services): Promise<ReadonlyMap<string, readonly Left[]>> {
  const { app, logs } = services;
  const ends = new Map<string, LogEnds[]>();
  const byName = new Map<string, Left[]>();
  for (const { key } of await readRows(logs.state.partition, PROGRESS_ROOM)) {
    const [name = '', topic = '', number] = key!.split('/');
    if (app.handlers?.some((it) => it.name === name && storingTopicOf(it.topic).name === topic))
      continue;
    const partition = Number(number);
    const row = new ProgressRow(logs, name, { topic, partition });
    if (app.topics.has(topic) && !ends.has(topic)) ends.set(topic, await endsOf(logs, topic));
    const left = { topic, partition, row, ends: ends.get(topic)?.[partition] };
    byName.set(name, [...(byName.get(name) ?? []), left]);
  }
  return byName;
}

async function handOver({ logs }: Services, left: Left, heir: string): Promise<void> {
  const former = await left.row.read();
  if (former === undefined || left.ends === undefined) return;
  await new ProgressRow(logs, heir, left).change((own) =>
    own === undefined ? { ...former, start: 0 } : merged(former, own),
  );
}

/** The heir has already run. It goes back to the backlog, and then skips what it has had. Undefined if there is nothing to add. */
function merged(former: Progress, own: Progress): Progress | undefined {
  const { start = own.next } = own;
  const place = former.topicId === own.topicId ? former : { next: 0, open: [] };
  const open = place.open.filter((offset) => offset < start);
  if (place.next >= start && open.length === 0) return undefined;
  const handled = { from: start, until: own.next, except: own.open };
  const next = Math.min(place.next, start);
  return { ...own, start: 0, next, open, handled, parked: undefined, sinceMs: former.sinceMs };
}

async function copyRows({ logs }: Services, from: string, to: string): Promise<void> {
  const rows = await readRows(logs.state.partition, from);
  await Promise.all(
    rows.map(({ key, value }) =>
      logs.changeState(to, key!, (own) => (own ? undefined : utf8Decode(value!))),
    ),
  );
}
