/** Asks the server about the kept writes of one lane, and revives or reports the lost ones. recovery.ts decides when. */
import { DENIED_MS, VERIFIED_MAX } from '../../wire/messages.ts';
import type { FromServer, MessageOf, Receipt } from '../../wire/messages.ts';
import { laneKeyOf, type KeptLane, type LastReceipt } from '../storage/format.ts';
import { afterDenial, isVoided } from '../storage/kept-writes.ts';
import type { Context } from './part.ts';
import type { Round } from './round.ts';

type LaneContext = Pick<Context, 'server' | 'outbox' | 'report'> & {
  /** As in `Recovery`. */
  roomsAtRisk(): number;
  /** False once the round's connection has ended. */
  isPresent(round: Round): boolean;
  noteLoss(round: Round): void;
};
type Verdict = Omit<MessageOf<FromServer, 'verified'>, 'type' | 'id'> & {
  /** The server does not have the topic. */
  readonly isUnknown?: boolean;
};

export class LaneCheck {
  readonly #context: LaneContext;

  constructor(context: LaneContext) {
    this.#context = context;
  }

  /** Resolves with whether the room has to be asked again. */
  async verifyLane(round: Round, lane: KeptLane, asksCalls: boolean): Promise<boolean> {
    const { outbox, report } = this.#context;
    const { probes } = round;
    const isOutOfTurn = this.#context.roomsAtRisk() === 0 && round.due.size > 1;
    const first = await this.#ask(round, lane, [lane.newest]);
    const { restartedMs = -1, voidUpToMs = -1 } = first;
    if (first.isUnknown) round.skipped.add(lane.room);
    const isInDoubt = restartedMs >= lane.oldest[2] && restartedMs !== lane.restartedMs;
    const calls = isInDoubt || asksCalls ? await this.#callsOf(lane) : undefined;
    const lostCalls = calls && (await this.#lostAmong(round, lane, calls));
    if (first.lost > 0 || lostCalls?.size) {
      this.#context.noteLoss(round);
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

  async verifyLast(round: Round, last: LastReceipt, asksCalls: boolean): Promise<void> {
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
    this.#context.noteLoss(round);
    await this.giveUp(last);
  }

  giveUp(last: LastReceipt): Promise<void> {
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
    lane: KeptLane | LastReceipt,
    receipts: readonly Receipt[],
    areCalls = (lane as KeptLane).restartedMs === undefined ? undefined : false,
  ): Promise<Verdict> {
    const { room, topic } = lane;
    const ignoresDeletion = 'receipt' in lane || undefined;
    return new Promise((resolve, reject) => {
      if (!this.#context.isPresent(round)) return;
      this.#context.server.request(
        { type: 'verify', room, topic, receipts, areCalls, ignoresDeletion },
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
