/** Answers a query of the app's server code, with all rows or with what one user sees of them. */
import { ancestryOf } from '../../app/ancestry.ts';
import type { AnyTopic, User } from '../../app/rules.ts';
import { RoomError } from '../../client/errors.ts';
import type { Selection } from '../../queries/selection.ts';
import { splitName } from '../../queries/tables.ts';
import type { Position } from '../../records/room-record.ts';
import { retired } from '../../store/table/buffered-table.ts';
import { kindOfTopic } from '../admission/actor-version.ts';
import { viewOf, type View } from '../admission/views.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { ROUND_SILENCE_MS_MAX } from '../log/open-rounds.ts';
import { whenIndexed } from '../log/select-rows.ts';
import { SelectionRead, type Selected } from '../log/selection-read.ts';
import { RuleFailed } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { whyUnreadable } from '../users/rule-evaluator.ts';
import { shownTo } from './actor-records.ts';
import { childChanges } from './child-changes.ts';
import { warnOfAbsentTypes } from './held-types.ts';
import { adviseIndex } from './index-advice.ts';
import { positionOf } from './queries/made-records.ts';

export interface SelectRequest {
  readonly room: string;
  /** A topic of rows, or a table. */
  readonly table: AnyTopic;
  readonly selection: Selection;
  readonly user: User | undefined;
  /** More of either are 'TooLarge'. */
  readonly rowsMax: number;
  readonly bytesMax: number;
  /** Is called if the answer may lack rows because they have a later version than the app. */
  readonly onNewerRow?: (() => void) | undefined;
}

type Answer = Selected & { readonly position: Position };

/** The answer has all that was acknowledged before the call. */
export async function selectOnce(services: Services, request: SelectRequest): Promise<Answer> {
  const { room, table, selection, user, rowsMax } = request;
  const { partition } = services.logs.of(splitName(table.name)[0], room);
  if (user) await checkRight(services, user, room);
  const answer = await partition.whenSynced(() => readInSteps(services, partition, request));
  // Once more, so that nothing is included that was written after the user has lost the right.
  if (user) await checkRight(services, user, room);
  if (answer.last !== undefined && selection.limit > rowsMax)
    throw tooLarge(request, `${rowsMax} rows`);
  warnOfAbsentTypes(services, partition, room, table, selection);
  return answer;
}

export async function checkRight(services: Services, user: User, room: string): Promise<void> {
  let reason: string | undefined;
  try {
    reason = await whyUnreadable({ services, who: user.id }, { user: () => user }, room);
  } catch (error) {
    if (!(error instanceof RuleFailed)) throw error;
    const failure = { errorName: 'RuleFailed', reason: 'the read rule has failed, or is too slow' };
    throw Object.assign(new RoomError(failure, room), { cause: error.cause });
  }
  if (reason !== undefined) throw new RoomError({ errorName: 'NotAllowed', reason }, room);
}

async function readInSteps(
  services: Services,
  partition: FollowedPartition,
  request: SelectRequest,
): Promise<Answer> {
  const { room, table, user, rowsMax, bytesMax, onNewerRow } = request;
  const selection = { ...request.selection, limit: Math.min(request.selection.limit, rowsMax) };
  await whenIndexed(partition, room, selection);
  const store = await partition.ask((it) => it);
  const view = viewFor(services, { ...request, onNewerRow: () => read.onNewerRow() });
  const ancestry = user && ancestryOf(services.app, services.app.rulesOf(room)?.view, table.name);
  const changes =
    ancestry && childChanges({ services, partition, store, room }, ancestry, selection, user);
  const read: SelectionRead = new SelectionRead(store, {
    room,
    table,
    selection,
    view,
    changes,
    onNewerRow,
  });
  const account = user && services.accounts.enter(user.id);
  const isWhole = (): boolean => !partition.router.rounds.isOpen(room);
  const step = (): (Answer & { readonly isWhole: boolean }) | undefined => {
    const selected = read.step();
    account?.allowance.take('scannedRowsPerSecond', read.cost);
    if (read.bytes > bytesMax) throw tooLarge(request, `${bytesMax} bytes`);
    if (read.excess) throw new RoomError({ errorName: 'TooLarge', reason: read.excess }, room);
    return selected && { ...selected, position: positionOf(partition), isWhole: isWhole() };
  };
  const untilMs = services.clock.monotonicMs() + ROUND_SILENCE_MS_MAX;
  try {
    for (;;) {
      const owedMs = account?.allowance.waitMs('scannedRowsPerSecond');
      if (owedMs) await partition.changes.pause(Math.ceil(owedMs));
      const answer = await partition.ask((now) =>
        now === store ? store.step(step) : Promise.reject(retired()),
      );
      if (answer === undefined) continue;
      if (answer.isWhole || !(await waitForRound(services, request, untilMs))) return answer;
    }
  } finally {
    read.close();
    if (read.isWasteful) adviseIndex(services, table, selection);
    if (account) services.accounts.leave(account);
  }
}

/** Resolves with true when the room's open round has ended. If that has not happened by `untilMs`, it warns instead. */
export async function waitForRound(
  { logs, clock, warnings }: Services,
  { room, table }: Pick<SelectRequest, 'room' | 'table'>,
  untilMs: number,
): Promise<boolean> {
  const { changes, router } = logs.of(splitName(table.name)[0], room).partition;
  const waitMs = untilMs - clock.monotonicMs();
  if (waitMs > 0 && (await changes.until(() => !router.rounds.isOpen(room), waitMs))) return true;
  const message = 'a bridge is within a long transaction: a query has only a part of it';
  warnings.warn(message, { topic: table.name, room });
  return false;
}

/** Undefined if the user gets all records as they are. */
export function viewFor(
  services: Services,
  { room, table, user, onNewerRow }: Pick<SelectRequest, 'room' | 'table' | 'user' | 'onNewerRow'>,
): View | undefined {
  if (user === undefined) return undefined;
  const [topic, name] = splitName(table.name);
  const kind = kindOfTopic(services.app, topic);
  return kind
    ? shownTo(services, kind, topic, user)
    : viewOf(services, user, room, topic, name, onNewerRow);
}

/** Server code may decide by a result, so it gets none that could lack a row. */
export const newerRowsError = ({ room, table }: Pick<SelectRequest, 'room' | 'table'>): RoomError =>
  new RoomError(
    {
      errorName: 'ServerOutdated',
      reason: `the result for ${table.name} depends on a row of a newer version of the app, which this server cannot read`,
    },
    room,
  );

const tooLarge = ({ room, table }: SelectRequest, most: string): RoomError =>
  new RoomError(
    { errorName: 'TooLarge', reason: `at most ${most} of ${table.name} can be read at once` },
    room,
  );
