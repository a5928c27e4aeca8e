/** The part of a write of the app's server code that needs the room's partition. Each is submitted synchronously. */
import type { AnyTopic, User } from '../../app/rules.ts';
import { tableOfRecord } from '../../app/tables.ts';
import type { Mutation } from '../../mutations/api.ts';
import type { Call as MutationCall } from '../../mutations/call.ts';
import { splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import { admitUpdate, type Admitted } from '../admission/app-writes.ts';
import { whyPublishedTwice } from '../admission/converted-twice.ts';
import { eventKeysOf } from '../admission/event-keys.ts';
import { FOLLOWS_TABLE } from '../log/followed-rows.ts';
import type { Candidate } from '../admission/gate.ts';
import { CallRunner } from '../admission/mutations/call-runner.ts';
import { HAS_ORPHANS, tablesBelow, wouldAdopt, type Place } from '../admission/orphans.ts';
import { OnlyAtCaller, routed, type Call } from '../peers/calls/api.ts';
import { ownTopic, type InTopic } from '../peers/calls/same-topic.ts';
import { isLostCall } from '../log/bridged-calls.ts';
import { purgedAt } from '../log/erased-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { noteOf } from '../log/writes/write-records.ts';
import type { DecidedWrite, ServerWrite, Ticket, Written } from '../log/writes/server-writer.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';

/** Whom a mutation sees if the server names no user. No user's id is empty. */
const NOBODY = { id: '' };

type Change =
  | { readonly type: 'record' | 'event of table'; readonly content: Admitted }
  | { readonly type: 'mark'; readonly content: Accepted; readonly eventOffset: number }
  | { readonly type: 'update'; readonly update: Candidate }
  | {
      readonly type: 'mutation';
      readonly call: MutationCall;
      readonly user: User | undefined;
      /** Set if the app does not list it. Then it cannot be sent. */
      readonly unlisted: Mutation | undefined;
    };

export interface RoomWrite extends ServerWrite, InTopic {
  readonly bytes: number;
  readonly change: Change;
  readonly ticket?: Ticket;
}

export function ownerWrites(services: Services): Call<RoomWrite, Written> {
  const { app, logs, serverWriter, rechecks, calls } = services;
  const write = routed<RoomWrite, Written>(
    services,
    'write',
    (request, attempt) => {
      const { room, key, author, idempotencyKey, topic, ticket, bytes } = request;
      if (attempt !== undefined) ownTopic(app, request);
      rechecks.expectRecord();
      const log = logs.of(splitName(topic)[0], room);
      const { needsPrevious, scope, dependsOn, readsTables, isLost, decide } = decisionOf(
        services,
        log.partition,
        request,
      );
      const decided = {
        room,
        key,
        author,
        idempotencyKey,
        needsPrevious,
        scope,
        dependsOn,
        readsTables,
        isLost,
        decide,
      };
      return ticket === undefined
        ? serverWriter.submit(log, bytes, decided)
        : serverWriter.submitOnce(log, bytes, decided, ticket, attempt!.isRepeated);
    },
    ({ room, topic, bytes }) => ({
      to: { room },
      queue: `${splitName(topic)[0]}|${room}`,
      written: { topic: splitName(topic)[0], bytes },
    }),
  );
  return calls ? (request) => write({ ...request, ticket: serverWriter.nextTicket() }) : write;
}

type Decision = Omit<DecidedWrite, keyof ServerWrite>;

/** For a row that is published in a user's name. Undefined if its table has no children. */
function decisionOfParent(place: Place, key: string, content: Accepted): Decision | undefined {
  const children = tablesBelow(place, key);
  if (children.length === 0) return undefined;
  return {
    needsPrevious: true,
    readsTables: children.map(({ described }) => splitName(described.name)[1]),
    decide: async (row) =>
      row === undefined && (await wouldAdopt(place, children, key)) ? HAS_ORPHANS : content,
  };
}

const unlessConvertedTwice = (
  services: Services,
  table: AnyTopic,
  content: Accepted,
  decision: Decision,
): Decision => ({
  ...decision,
  needsPrevious: true,
  decide: async (row, own) =>
    (await whyPublishedTwice(services, table, content, row)) ?? decision.decide(row, own),
});

function unlessFollowed({ followedRows }: Services, topic: string, decision: Decision): Decision {
  if (!followedRows.mayExist) return decision;
  return {
    ...decision,
    needsPrevious: true,
    decide: (row, own) =>
      followedRows.has(topic, row) ? FOLLOWS_TABLE : decision.decide(row, own),
  };
}

export function decisionOf(
  services: Services,
  partition: FollowedPartition,
  write: Omit<RoomWrite, 'bytes'>,
): Decision {
  const decision = decisionOfChange(services, partition, write);
  const { whyFull } = services;
  if (whyFull === undefined || !storesValue(write.change)) return decision;
  return { ...decision, decide: (row, own) => whyFull() ?? decision.decide(row, own) };
}

/** Whether a mutation does is known only after its run. */
const storesValue = (change: Change): boolean =>
  change.type === 'update' ||
  (change.type === 'mark'
    ? change.content.mark === 'edited'
    : change.type !== 'mutation' && change.content.value !== null);

function decisionOfChange(
  services: Services,
  partition: FollowedPartition,
  { room, topic, key: rowKey, author, change }: Omit<RoomWrite, 'bytes'>,
): Decision {
  switch (change.type) {
    case 'record': {
      const isRowOfUser = author !== null && partition.hasRows && change.content.value !== null;
      const ofParent = isRowOfUser
        ? decisionOfParent({ services, room, topic }, rowKey!, change.content)
        : undefined;
      const decision = ofParent ?? { needsPrevious: false, decide: () => change.content };
      if (!partition.hasRows) return decision;
      const table = change.content.isConverted && tableOfRecord(services.app, topic, rowKey);
      const checked = table
        ? unlessConvertedTwice(services, table, change.content, decision)
        : decision;
      return unlessFollowed(services, topic, checked);
    }
    case 'update':
      return unlessFollowed(services, topic, {
        needsPrevious: true,
        decide: (row) => admitUpdate(services, change.update, row),
      });
    case 'mark':
      return {
        needsPrevious: false,
        // An edit behind the erasure of its event would stay in the files.
        decide: () =>
          partition.ask((store) =>
            purgedAt(store, room, change.eventOffset) === undefined
              ? change.content
              : { offset: -1 },
          ),
      };
    case 'event of table': {
      const [, table] = splitName(topic);
      return {
        ...{ needsPrevious: true, scope: 'room' },
        dependsOn: (changed) => tableOfKey(changed) === table,
        decide(_, { writer, sequence }) {
          const eventKeyOf = eventKeysOf(partition, room, { writer, sequence });
          const key = storedKeyOf(table, eventKeyOf(table, 0));
          return { records: [noteOf({ writer, sequence, room, author, key }, change.content)] };
        },
      };
    }
    case 'mutation': {
      const { call, user = NOBODY, unlisted } = change;
      const mutation = unlisted ?? services.app.mutations?.get(call.name);
      if (mutation?.topic.name !== topic || (mutation.args.version ?? 1) < call.version)
        throw new OnlyAtCaller(`the owner lacks this version of the mutation ${call.name}`);
      const runner = new CallRunner(services, partition, mutation, call);
      return {
        ...{ needsPrevious: true, scope: runner.scope },
        dependsOn: (key, changed) => runner.dependsOn(key, changed),
        isLost: (writer, logged) => isLostCall(services, partition, writer, logged),
        decide(_, own) {
          const { writer, sequence } = own;
          return runner.decide({
            writer,
            sequence,
            room,
            author,
            user,
            hasEnded: () => own.hasEnded,
          });
        },
      };
    }
  }
}
