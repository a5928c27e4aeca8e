/**
 * Answers a database that is about to commit a user's mutation: would the rows that it has created take over orphans
 * (orphans.ts)? The transaction can write to any room and topic, so the question goes to the server that has the room.
 */
import { withVersion } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { ChildTable } from '../../app/ancestry.ts';
import { RoomError } from '../../client/errors.ts';
import type { CreatedRows, OrphanCheck } from '../../mutations/outside-call.ts';
import { indexKeyOfRow } from '../../queries/row-keys.ts';
import { isWithin } from '../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { problemOfRoom } from '../../records/keys.ts';
import { whenIndexed } from '../log/select-rows.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { ReadRows } from './mutations/read-rows.ts';
import { HAS_ORPHANS, hasChildIn, tablesBelow } from './orphans.ts';
import { selectionOfChildren } from './parent-rows.ts';
import { MAY_NOT_WRITE, refused } from './validate-form.ts';

const questions = /*@__PURE__*/ new WeakMap<Services, Call<CreatedRows, boolean>>();

/** Must be called before the server is ready, so that its peers can ask it. */
export function answerAboutOrphans(services: Services): void {
  const answer = (created: CreatedRows): Promise<boolean> => findsOrphans(services, created);
  questions.set(services, atRoom(services, 'orphans of created rows', answer));
}

/** For the call of a user. Undefined if the app has no `childOf`. */
export function orphanCheckOf(services: Services, isOfPage: boolean): OrphanCheck | undefined {
  const { links = [] } = services.app;
  if (links.length === 0) return undefined;
  return {
    parents: links.map(({ parent }) => parent),
    children: links.map(({ child }) => child),
    canHaveChildren: ({ room, topic, key }) =>
      problemOfRoom(room) === undefined && tablesBelow({ services, room, topic }, key).length > 0,
    childrenOf: ({ room, topic, key }) =>
      tablesBelow({ services, room, topic }, key).map(({ described }) => described.name),
    async refusalOf(created) {
      if (!(await questions.get(services)!(created))) return undefined;
      return isOfPage ? refused('NotAllowed', MAY_NOT_WRITE) : HAS_ORPHANS;
    },
  };
}

/** It does not matter whether the room has a row with such a key, because that row's deletion may be on its way. */
async function findsOrphans(services: Services, created: CreatedRows): Promise<boolean> {
  const { room, topic, keys, written, coming } = created;
  const { partition } = services.logs.of(topic, room);
  const skipped = new Set([...written, ...coming.map(({ key }) => key)]);
  const indexKeys = new Map<string, (string | undefined)[]>();

  async function hasOrphansIn(child: ChildTable, key: string): Promise<boolean> {
    const { described } = child;
    const selection = selectionOfChildren(child, key);
    if (!indexKeys.has(described.name)) {
      const all = coming.flatMap(({ key: own, value, version }) => {
        if (value === null || tableOfKey(own) !== selection.table) return [];
        const row = { value: utf8Encode(value), headers: withVersion([], version) };
        return [indexKeyOfRow(described, selection, keyInTable(own), row)];
      });
      indexKeys.set(described.name, all);
    }
    if (indexKeys.get(described.name)!.some((it) => isWithin(selection.ranges, it))) return true;
    try {
      await whenIndexed(partition, room, selection);
      const read = new ReadRows(services.app, partition, room);
      return await hasChildIn({ services, room, topic }, read, child, key, skipped);
    } catch (error) {
      // The children are too many to look through, or their index cannot work. To wait would not help.
      if (error instanceof RoomError) return true;
      throw error;
    }
  }

  await partition.sync();
  for (const key of keys)
    for (const child of tablesBelow({ services, room, topic }, key)) {
      if (!(await hasOrphansIn(child, key))) continue;
      const message =
        'a user may not create a row whose key still has children: delete those first';
      services.warnings.warn(message, { topic: child.described.name, room, key: keyInTable(key) });
      return true;
    }
  return false;
}
