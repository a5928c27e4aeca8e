/**
 * After each connect, asks the server whether it still has the writes that it has accepted, and has the lost ones sent
 * again. A room's new writes wait until then. So they never overtake lost ones, and never hide a loss behind them.
 *
 * All pages connect after a deploy, so a page asks slowly. It hurries once it knows of a loss, or for a sign-out.
 */
import { messageOf } from '@odradek/client/client-errors';
import type { CheckProgress, Unverified } from '../link.ts';
import { countRooms } from '../storage/format.ts';
import { Timer, retryMs } from '../timer.ts';
import type { Delays } from './delays.ts';
import { LaneCheck } from './lane-check.ts';
import type { Context } from './part.ts';
import { FAILURES_BEFORE_REPORT, keepsFailing, probeOf, type Round } from './round.ts';

export const KEPT_MS = 7 * 86_400_000;
/** Rooms that have nothing to write come after the joined ones, and one after the other. */
const FIRST_MS = 1_000;
const PAUSE_MS = 100;
/** For so long, `flush` and a sign-out wait to learn whether there is a loss. */
const PROBE_MS = 5_000;
/** After so long without an answer, the next room is asked. */
const OVERDUE_MS = 5_000;
/** The time that a resent write gets to bring a right back. */
const RIGHTS_MS = 1_000;
const AT_ONCE_MAX = 8;
/** So many more in a hurry. A server takes 64 questions at once, and those of other parts count, too. */
const HURRIED_MAX = 48;

type RecoveryContext = Pick<
  Context,
  'clock' | 'random' | 'server' | 'outbox' | 'sender' | 'report'
> & {
  isOpen(room: string): boolean;
  /** What the session's status tells of the verification has changed. */
  onChange(): void;
};

export class Recovery {
  /** How many rooms are not verified since a loss was found. It outlasts the connection. */
  roomsAtRisk: number;
  readonly #context: RecoveryContext;
  readonly #delays: Delays;
  readonly #lanes: LaneCheck;
  readonly #pacing: Timer;
  readonly #resting: Timer;
  readonly #probing: Timer;
  readonly #postponing: Timer;
  readonly #overdue: Timer;
  readonly #doubting: Timer;
  #round: Round | undefined;
  #told: string;

  constructor(context: RecoveryContext, delays: Delays) {
    const { clock, outbox } = context;
    this.#delays = delays;
    this.#context = context;
    this.#lanes = new LaneCheck({
      ...context,
      roomsAtRisk: () => this.roomsAtRisk,
      isPresent: (round) => round === this.#round,
      noteLoss: (round) => this.#noteLoss(round),
    });
    this.#pacing = new Timer(clock);
    this.#resting = new Timer(clock);
    this.#probing = new Timer(clock);
    this.#postponing = new Timer(clock);
    this.#overdue = new Timer(clock);
    this.#doubting = new Timer(clock);
    this.roomsAtRisk = outbox.hasLoss ? countRooms(outbox.lanes.values()) : 0;
    this.#told = this.#news;
  }

  get unverified(): Unverified {
    const { server, outbox } = this.#context;
    const round = this.#round;
    if (round === undefined) {
      if (this.roomsAtRisk > 0) return 'lost';
      // The fronts hear of a connection before its round begins.
      return server.welcome?.verifies && outbox.lanes.size > 0 ? 'newest' : undefined;
    }
    if (this.roomsAtRisk > 0)
      for (const room of round.due) if (!keepsFailing(round, room)) return 'lost';
    if (round.probes.size > 0) return 'newest';
    return round.due.size > 0 ? 'older' : undefined;
  }

  get progress(): CheckProgress | undefined {
    const { server, outbox } = this.#context;
    if (!server.welcome?.verifies) return undefined;
    if (!this.#round) return { due: countRooms(outbox.lanes.values()), skipped: 0 };
    const { due, skipped } = this.#round;
    return { due: due.size, skipped: [...skipped].filter((room) => !due.has(room)).length };
  }

  start(): void {
    const { server } = this.#context;
    if (server.welcome!.verifies !== true) {
      this.roomsAtRisk = 0;
      this.#tell();
      return this.#expire();
    }
    this.#round = {
      due: new Set(),
      urgent: new Set(),
      running: new Set(),
      resting: new Set(),
      failed: new Map(),
      postponed: new Set(),
      withCalls: new Set(),
      skipped: new Set(),
      untold: new Set(),
      hasLoss: this.roomsAtRisk > 0,
      probes: new Map(),
      failures: 0,
    };
    this.repeat();
  }

  /** Verifies all rooms. */
  repeat(): void {
    const { outbox } = this.#context;
    const round = this.#round;
    if (round === undefined) return;
    const probes = new Map<string, number>();
    const add = (room: string, sequence: number): void => {
      round.due.add(room);
      probes.delete(room);
      if (this.roomsAtRisk === 0) probes.set(room, sequence);
    };
    for (const { room } of outbox.lastReceipts) round.due.add(room);
    const lanes = [...outbox.lanes.values()].sort((one, other) => one.newest[0] - other.newest[0]);
    for (const { room, newest } of lanes) add(room, newest[0]);
    for (const room of outbox.unsavedRooms()) add(room, Infinity);
    round.probes = probes;
    round.skipped.clear();
    round.isLastCall = false;
    this.#probing.set(PROBE_MS, () => {
      probes.clear();
      this.#tell();
    });
    if (round.due.size > 0)
      this.#pacing.set(FIRST_MS, () => {
        if (probes.size === 0 || [...round.due].some(this.#context.isOpen)) this.#pace();
        this.hurry(false);
      });
    this.#tell();
  }

  /** Verifies the room of the newest write at once, or all rooms. */
  hurry(isForAll: boolean): void {
    const round = this.#round;
    if (!round?.due.size) return;
    round.isHurried ||= isForAll;
    this.#tell();
    const probe = probeOf(round);
    if (probe !== undefined) round.urgent.add(probe);
    this.proceed();
  }

  /** For a sign-out, which cannot wait until a bridge has noticed that a database was restored. */
  doubtCalls(): void {
    const { lanes, lastReceipts } = this.#context.outbox;
    const withCalls = [...lanes.values()].filter((it) => it.hasCalls);
    for (const { room } of [...withCalls, ...lastReceipts.filter((it) => it.isCall)]) {
      this.#round?.due.add(room);
      this.#round?.withCalls.add(room);
      this.#round?.skipped.delete(room);
    }
    // If the user stays, a database that is down must not hold up the other writes of these rooms.
    this.#doubting.set(PROBE_MS, () => {
      for (const room of this.#round?.withCalls ?? []) this.#round!.skipped.add(room);
      this.#round?.withCalls.clear();
    });
    this.#tell();
    this.hurry(true);
  }

  stop(): void {
    this.#round = undefined;
    this.#pacing.clear();
    this.#resting.clear();
    this.#postponing.clear();
    this.#doubting.clear();
    this.#tell();
  }

  isVerified(room: string): boolean {
    return !this.#round?.due.has(room);
  }

  /** Whether the writes of a room have to wait. Then it is verified at once. */
  holds(room: string): boolean {
    if (!this.#round?.due.has(room)) return false;
    this.#round.urgent.add(room);
    this.proceed();
    return true;
  }

  /** The room was deleted or denied, so its writes may not be wanted any more. */
  doubt(room: string): void {
    const { outbox } = this.#context;
    const isKept = [...outbox.lanes.values()].some((lane) => lane.room === room);
    if (!isKept && !outbox.unsavedRooms().has(room)) return;
    this.#round?.due.add(room);
    this.holds(room);
    this.#tell();
  }

  /** To be called when the outbox has stored outcomes. */
  proceed(): void {
    const round = this.#round;
    if (round === undefined) return;
    const { urgent, running, resting } = round;
    this.#awaitRights(round);
    const hurriedMax = round.isHurried || this.roomsAtRisk > 0 ? HURRIED_MAX : 0;
    if (urgent.size + hurriedMax === 0) return;
    const unsaved = this.#context.outbox.unsavedRooms();
    const begin = (rooms: Iterable<string>, runningMax: number): void => {
      for (const room of rooms) {
        if (running.size >= runningMax) return;
        if (![running, resting, unsaved].some((busy) => busy.has(room)))
          void this.#verifyRoom(round, room);
      }
    };
    begin(urgent, AT_ONCE_MAX + hurriedMax);
    // Rooms that have failed keep their places, so that a server in trouble is not asked about all others.
    const runningMax = hurriedMax - resting.size;
    if (running.size >= runningMax) return;
    // The oldest go first, because the rules may need them for later writes.
    const waiting = this.#waiting(round);
    begin([...waiting.filter(this.#context.isOpen), ...waiting], runningMax);
  }

  #waiting({ due, urgent, running, postponed }: Round): string[] {
    return [...due].filter(
      (room) => !urgent.has(room) && !running.has(room) && !postponed.has(room),
    );
  }

  /** Asks the postponed rooms again when all other lost writes are answered. Their own may bring further rights back. */
  #awaitRights(round: Round): void {
    const { due, postponed } = round;
    const isTime =
      postponed.size > 0 &&
      [...due].every((room) => postponed.has(room) || keepsFailing(round, room)) &&
      [...this.#context.outbox.pending.values()].every((it) => !it.acceptedMs || due.has(it.room));
    if (!isTime) this.#postponing.clear();
    else if (!this.#postponing.isSet)
      this.#postponing.set(RIGHTS_MS, () => {
        round.isLastCall = due.size === round.dueBefore;
        round.dueBefore = due.size;
        for (const room of postponed) round.urgent.add(room);
        postponed.clear();
        this.proceed();
      });
  }

  get #news(): string {
    // Only a sign-out needs to hear of each room.
    const due = this.#round?.isHurried && this.#round.due.size;
    return `${this.unverified}${this.roomsAtRisk} ${due || 0}`;
  }

  #tell(): void {
    const round = this.#round;
    if (round && this.roomsAtRisk > 0) this.roomsAtRisk = round.due.size;
    if (!round?.probes.size) this.#probing.clear();
    if (!round?.running.size) this.#overdue.clear();
    this.#context.outbox.noteLoss(this.roomsAtRisk > 0);
    const before = this.#told;
    this.#told = this.#news;
    if (this.#told !== before) this.#context.onChange();
  }

  #noteLoss(round: Round): void {
    if (round !== this.#round) return;
    this.roomsAtRisk = round.due.size;
    round.hasLoss = true;
    round.probes.clear();
    this.#tell();
    this.proceed();
  }

  #expire(): void {
    const { outbox, clock } = this.#context;
    if (outbox.lanes.size + outbox.lastReceipts.length > 0)
      outbox.expire(clock.wallTimeMs() - KEPT_MS);
  }

  #pace(): void {
    const waiting = this.#waiting(this.#round!);
    const next = waiting.find(this.#context.isOpen) ?? waiting.at(this.roomsAtRisk > 0 ? 0 : -1);
    if (next !== undefined) this.holds(next);
  }

  /** A server does not answer about an open room while its read rule fails. That must not hold up the other rooms, or `flush`. */
  #watch(round: Round): void {
    this.#overdue.set(OVERDUE_MS, () => {
      this.#watch(round);
      for (const room of round.running)
        if (this.#delays.get(room)?.errorName === 'RuleFailed') round.failed.set(room, Infinity);
      this.#tell();
      this.#pace();
      this.proceed();
    });
  }

  async #verifyRoom(round: Round, room: string): Promise<void> {
    const { outbox, sender, random, report } = this.#context;
    const { probes, failed } = round;
    const isProbe = room === probeOf(round);
    round.running.add(room);
    this.#watch(round);
    try {
      const asksCalls = round.withCalls.has(room);
      let isPutOff = false;
      for (const lane of [...outbox.lanes.values()])
        if (lane.room === room && !isPutOff)
          isPutOff = await this.#lanes.verifyLane(round, lane, asksCalls);
      for (const last of outbox.lastReceipts)
        if (last.room === room && !isPutOff) await this.#lanes.verifyLast(round, last, asksCalls);
      isPutOff ||= !asksCalls && round.withCalls.has(room);
      // An answer from before `repeat` does not verify its room.
      if (probes === round.probes) {
        round.urgent.delete(room);
        if (!isPutOff) round.due.delete(room);
      }
      if (!isPutOff) for (const rooms of [round.postponed, round.withCalls]) rooms.delete(room);
      probes.delete(room);
      failed.delete(room);
      this.#delays.end(room);
    } catch (error) {
      if (round !== this.#round) return;
      failed.set(room, (failed.get(room) ?? 0) + 1);
      round.resting.add(room);
      round.urgent.add(room);
      const reason = `earlier writes cannot be verified, so new ones wait: ${messageOf(error)}`;
      const delay = { room, errorName: 'Unavailable', reason };
      this.#delays.set(delay);
      if (round.failures >= FAILURES_BEFORE_REPORT) report(delay, room);
      if (!this.#resting.isSet)
        this.#resting.set(retryMs(random, round.failures++), () => {
          round.resting.clear();
          this.proceed();
        });
    }
    if (round !== this.#round) return;
    round.running.delete(room);
    round.isHurried &&= round.due.size > 0;
    if (round.due.size === 0 && round.hasLoss)
      for (const last of round.untold) if (round.untold.delete(last)) void this.#lanes.giveUp(last);
    this.#tell();
    if (!round.due.has(room)) sender.retry(room);
    if (isProbe && !failed.has(room)) this.hurry(false);
    this.proceed();
    if (round.due.size === 0) this.#expire();
    else if (!this.#pacing.isSet) this.#pacing.set(PAUSE_MS, () => this.#pace());
  }
}
