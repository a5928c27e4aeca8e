/**
 * After each connect, asks the server whether it still has the writes that it has accepted, and has the lost ones sent
 * again. A room's new writes wait until then. So they never overtake lost ones, and never hide a loss behind them.
 *
 * All pages connect after a deploy, so a page asks slowly. It hurries once it knows of a loss, or for a sign-out.
 */
import { messageOf } from '@odradek/client/client-errors';
import { DENIED_MS, VERIFIED_MAX } from '../../wire/messages.ts';
import type { FromServer, MessageOf, Receipt } from '../../wire/messages.ts';
import type { CheckProgress, Unverified } from '../link.ts';
import { countRooms, laneKeyOf, type KeptLane, type LastReceipt } from '../storage/format.ts';
import { afterDenial, isVoided } from '../storage/kept-writes.ts';
import { Timer, retryMs } from '../timer.ts';
import type { Delays } from './delays.ts';
import type { Context } from './part.ts';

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
const FAILURES_BEFORE_REPORT = 2;

type RecoveryContext = Pick<
  Context,
  'clock' | 'random' | 'server' | 'outbox' | 'sender' | 'report'
> & {
  isOpen(room: string): boolean;
  /** What the session's status tells of the verification has changed. */
  onChange(): void;
};
type Verdict = Omit<MessageOf<FromServer, 'verified'>, 'type' | 'id'> & {
  /** The server does not have the topic. */
  readonly isUnknown?: boolean;
};

/** The work of one connection. */
interface Round {
  /** The rooms that are not verified, those of them whose writes wait, and those that are being verified. */
  readonly due: Set<string>;
  readonly urgent: Set<string>;
  readonly running: Set<string>;
  /** The rooms that have failed since the last pause. */
  readonly resting: Set<string>;
  /** How often each room has failed in a row. */
  readonly failed: Map<string, number>;
  /** The rooms that were denied and have lost writes. They are asked again at the end, when the right may be back. */
  readonly postponed: Set<string>;
  /** The rooms whose databases have to be asked about the kept calls, even if the server knows of no restart. */
  readonly withCalls: Set<string>;
  /** The rooms that have got no verdict, and whose writes need not wait for one. */
  readonly skipped: Set<string>;
  /** The receipts about which the server cannot tell, as in a deleted room. They count as lost if any write is. */
  readonly untold: Set<LastReceipt>;
  hasLoss: boolean;
  /** How many rooms were due when the postponed ones were last asked again, and whether that has changed nothing. */
  dueBefore?: number;
  isLastCall?: boolean;
  /**
   * While it is open whether there is a loss: the rooms that may tell, each with its newest write, in that order. A restore
   * loses the newest writes, so one that has survived answers for all older ones.
   */
  probes: Map<string, number>;
  isHurried?: boolean;
  failures: number;
}

const keepsFailing = ({ failed }: Round, room: string): boolean =>
  (failed.get(room) ?? 0) > FAILURES_BEFORE_REPORT;

const probeOf = ({ probes, failed }: Round): string | undefined =>
  [...probes.keys()].filter((room) => !failed.has(room)).at(-1);

export class Recovery {
  /** How many rooms are not verified since a loss was found. It outlasts the connection. */
  roomsAtRisk: number;
  readonly #context: RecoveryContext;
  readonly #delays: Delays;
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
          isPutOff = await this.#verifyLane(round, lane, asksCalls);
      for (const last of outbox.lastReceipts)
        if (last.room === room && !isPutOff) await this.#verifyLast(round, last, asksCalls);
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
      for (const last of round.untold) if (round.untold.delete(last)) void this.#giveUp(last);
    this.#tell();
    if (!round.due.has(room)) sender.retry(room);
    if (isProbe && !failed.has(room)) this.hurry(false);
    this.proceed();
    if (round.due.size === 0) this.#expire();
    else if (!this.#pacing.isSet) this.#pacing.set(PAUSE_MS, () => this.#pace());
  }

  /** Resolves with whether the room has to be asked again. */
  async #verifyLane(round: Round, lane: KeptLane, asksCalls: boolean): Promise<boolean> {
    const { outbox, report } = this.#context;
    const { probes } = round;
    const isOutOfTurn = this.roomsAtRisk === 0 && round.due.size > 1;
    const first = await this.#ask(round, lane, [lane.newest]);
    const { restartedMs = -1, voidUpToMs = -1 } = first;
    if (first.isUnknown) round.skipped.add(lane.room);
    const isInDoubt = restartedMs >= lane.oldest[2] && restartedMs !== lane.restartedMs;
    const calls = isInDoubt || asksCalls ? await this.#callsOf(lane) : undefined;
    const lostCalls = calls && (await this.#lostAmong(round, lane, calls));
    if (first.lost > 0 || lostCalls?.size) {
      this.#noteLoss(round);
      if (voidUpToMs === DENIED_MS && !round.isLastCall) {
        round.postponed.add(lane.room);
        return true;
      }
      if (isOutOfTurn) return true;
    } else if (!first.isUnknown && voidUpToMs < lane.newest[2])
      for (const [room, sequence] of probes) if (sequence < lane.newest[0]) probes.delete(room);
    // What a denied room has lost is only reported.
    if (voidUpToMs === DENIED_MS && lostCalls?.size)
      await this.#revise(round, lane, { ...first, isRecreated: true });
    else if (first.lost > 0 || isVoided(lane, voidUpToMs)) await this.#revise(round, lane, first);
    if (!lostCalls) return false;
    const key = laneKeyOf(lane);
    // The oldest kept call counts, too: the dropped ones may be of several databases, or from before `droppedCall`.
    const oldest = calls.slice(lane.droppedCall ? -2 : -1);
    // If the revision has taken the dropped receipt, it has reported the loss.
    if (outbox.lanes.get(key)?.dropped && oldest.some(([sequence]) => lostCalls.has(sequence))) {
      const reason = `the database may have lost calls for ${lane.topic} that are not kept here any more`;
      report({ errorName: 'RecordsLost', reason }, lane.room);
    }
    await outbox.reviveCalls(key, lostCalls, isInDoubt ? restartedMs : undefined);
    return false;
  }

  async #verifyLast(round: Round, last: LastReceipt, asksCalls: boolean): Promise<void> {
    const { receipt, isCall } = last;
    const first = await this.#ask(round, last, [receipt], false);
    const { restartedMs = -1, voidUpToMs = -1 } = first;
    if (first.isUnknown || (voidUpToMs >= receipt[2] && voidUpToMs !== DENIED_MS))
      return void round.untold.add(last);
    const isLost = isCall
      ? (asksCalls || restartedMs >= receipt[2]) &&
        (await this.#ask(round, last, [receipt], true)).lostCalls?.length
      : first.lost;
    if (!isLost) return;
    this.#noteLoss(round);
    await this.#giveUp(last);
  }

  #giveUp(last: LastReceipt): Promise<void> {
    const { outbox, report } = this.#context;
    const reason = `the ${last.isCall ? 'database' : 'server'} may have lost writes for ${last.topic} that are not kept here any more, also in other rooms`;
    report({ errorName: 'RecordsLost', reason }, last.room);
    return outbox.removeLastReceipt(last);
  }

  /** The receipts of the calls in a database, newest first. */
  async #callsOf(lane: KeptLane): Promise<Receipt[]> {
    const kept = await this.#context.outbox.keptIn(lane);
    const calls = kept.filter((it) => it.isOutside).map((it) => it.receipt);
    return lane.droppedCall ? [...calls, lane.droppedCall] : calls;
  }

  /** The sequences of the calls that their database lacks. */
  async #lostAmong(round: Round, lane: KeptLane, calls: readonly Receipt[]): Promise<Set<number>> {
    const lost = new Set<number>();
    for (let from = 0; from < calls.length;) {
      const { lostCalls = [] } = await this.#ask(
        round,
        lane,
        calls.slice(from, (from += VERIFIED_MAX)),
        true,
      );
      for (const sequence of lostCalls) lost.add(sequence);
    }
    return lost;
  }

  async #revise(round: Round, lane: KeptLane, first: Verdict): Promise<void> {
    const { outbox, report } = this.#context;
    const { isRecreated = false, voidUpToMs = -1 } = first;
    const kept = await outbox.keptIn(lane);
    const receipts = kept.map(({ receipt }) => receipt);
    if (lane.dropped !== undefined) receipts.push(lane.dropped);
    let lostCount = isRecreated ? receipts.length : first.lost;
    for (let asked = 1; lostCount === asked && asked < receipts.length;) {
      const some = receipts.slice(asked, (asked += VERIFIED_MAX));
      lostCount += (await this.#ask(round, lane, some)).lost;
    }
    const left = receipts.slice(lostCount).filter((receipt) => receipt[2] > voidUpToMs);
    const removed = kept.filter(({ receipt }, at) => at < lostCount || receipt[2] <= voidUpToMs);
    if (voidUpToMs === DENIED_MS && lostCount === 0)
      return outbox.revise({ ...afterDenial(lane, kept), removed, lost: [] });
    await outbox.revise({ lane, removed, lost: isRecreated ? [] : kept.slice(0, lostCount), left });
    if (!isRecreated && lostCount <= kept.length) return;
    outbox.forget(({ room, topic }) => room === lane.room && topic === lane.topic);
    const cause =
      voidUpToMs === DENIED_MS ? 'you may not read the room' : 'the topic was created again';
    const why = isRecreated ? cause : 'some are not kept here any more';
    const reason = `the server has lost records that it had accepted from here for ${lane.topic}, and they cannot be sent again: ${why}`;
    report({ errorName: 'RecordsLost', reason }, lane.room);
  }

  /** Never settles if the connection ends meanwhile. */
  #ask(
    round: Round,
    { room, topic, restartedMs }: Pick<KeptLane, 'room' | 'topic' | 'restartedMs'>,
    receipts: readonly Receipt[],
    areCalls = restartedMs === undefined ? undefined : false,
  ): Promise<Verdict> {
    return new Promise((resolve, reject) => {
      if (round !== this.#round) return;
      this.#context.server.request(
        { type: 'verify', room, topic, receipts, areCalls },
        (answer) => {
          if (answer.type === 'verified') resolve(answer);
          else if (answer.type !== 'failed') return;
          else if (answer.errorName === 'UnknownTopic') resolve({ lost: 0, isUnknown: true });
          else reject(new Error(answer.reason));
        },
      );
    });
  }
}
