/** The status of a tab's bus: its client, the broker that all tabs share, its rooms and the browser's storage. */
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { BusSnapshot } from '@odradek/client';
import type { PageSnapshot } from '../rooms/page-api.ts';
import type { UserData } from '../users/user-data.ts';
import type { WorkerStatus } from '../worker/control.ts';
import type { BrokerReport } from './broker-report.ts';
import type { UplinkSnapshot } from './uplink.ts';

/** The state of a bus. It adds the state of the broker and of the storage to the client's state (`BusSnapshot`). */
export interface TabBusSnapshot extends BusSnapshot, Pick<PageSnapshot, 'closed'> {
  /** The user whose data the bus holds: the option `user`, or the user of the tokens. Undefined while none is known. */
  readonly user: string | undefined;
  /** Whether this tab's worker runs the broker. */
  readonly isLeader: boolean;
  /**
   * How safely the broker has stored a record when it acknowledges it:
   *
   * - `os`: the record survives if the browser exits.
   * - `disk`: the record also survives a power failure.
   * - `none`: the record survives neither.
   *
   * Undefined until the broker runs, and the leading tab has reported it.
   */
  readonly durability: WorkerStatus['durability'] | undefined;
  /**
   * The broker's problems, as error messages. A running broker may be unable to serve some of its data, for example
   * because a partition is offline. The messages then name that data and the cause. If no tab runs a broker and this
   * tab's worker has failed, the list contains the reason for that failure. It also says why the bus is `closed`, and
   * whether data of a user who has signed out is left.
   */
  readonly problems: readonly string[];
  readonly storage: StorageReport;
  /**
   * The records that wait for the server: `pending`, `oldestTimestampMs` and more. All fields but `sent` and `notices`
   * include the writes to rooms. Undefined without a server.
   */
  readonly outbox: UplinkSnapshot | undefined;
  /** The connection to the room server, and the writes to rooms. Undefined without a room server. */
  readonly rooms: PageSnapshot | undefined;
  /** The state of the copied topics. Undefined until a tab wants a topic and the leading tab has reported it. */
  readonly mirror: MirrorSnapshot | undefined;
}

/** The storage of the whole origin, as the browser reports it. */
export interface StorageReport {
  readonly usageBytes: number | undefined;
  readonly quotaBytes: number | undefined;
  /** Whether the browser has promised not to delete the data. */
  readonly isPersisted: boolean;
}

export function tabSnapshotOf(
  own: Pick<TabBusSnapshot, keyof BusSnapshot | 'storage' | 'rooms' | 'outbox'>,
  data: UserData,
  report: BrokerReport | undefined,
): TabBusSnapshot {
  const { user, lockout } = data.guard;
  const ofBroker =
    report?.failure === undefined ? (report?.host?.problems ?? []) : [report.failure];
  const snapshot: TabBusSnapshot = {
    ...own,
    user,
    closed: lockout?.reason,
    isLeader: report?.isLeader ?? false,
    durability: report?.host?.durability,
    problems: [...new Set(data.problemsWith([...ofBroker, ...(own.rooms?.problems ?? [])]))],
    mirror: report?.mirror,
  };
  if (lockout === undefined) return snapshot;
  // Notices name topics and records of the user.
  const counts = own.outbox && { ...own.outbox, notices: [], stalled: undefined };
  return { ...snapshot, isLeader: false, outbox: counts, mirror: undefined };
}
