/**
 * Executes write requests from ZooKeeper clients, and encodes the responses. This code runs on the leader of the
 * metadata quorum.
 */
import type { Reader } from '@odradek/protocol';
import type {
  OpResult,
  SessionId,
  TreeError,
  TreeErrorCode,
  TreeLimits,
  TreeOp,
  TreeView,
} from '@odradek/quorum';
import { TREE_LIMITS } from '@odradek/quorum';
import { aclBytes } from '../access/acls.ts';
import type { Caller } from '../access/caller.ts';
import { REQUEST_ACL_BYTES_MAX } from '../limits.ts';
import type { ZooKeeperOptions } from '../options.ts';
import { toClient } from '../paths.ts';
import type { Quota, Quotas } from '../quotas.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { JuteWriter } from '../wire/jute.ts';
import { readMulti, writeMultiEnd, writeMultiHeader, writeStat } from '../wire/records.ts';
import { ShortLivedCopies } from '../wire/short-lived.ts';
import { readWrite, type Write } from '../wire/write-requests.ts';
import { answerOf, REJECTED, type Answer } from './calls.ts';
import { toTreeOp } from './tree-ops.ts';
import { WriteGuard, type GuardParts } from './write-guard.ts';

export interface Executed {
  readonly answer: Answer;
  /** Only a commit proves that this node was still the leader. */
  readonly isCommitted: boolean;
}

const CODES: Readonly<Record<Exclude<TreeErrorCode, 'denied' | 'overloaded'>, Code>> = {
  nodeExists: Code.nodeExists,
  noNode: Code.noNode,
  noParent: Code.noNode,
  badVersion: Code.badVersion,
  notEmpty: Code.notEmpty,
  ephemeralParent: Code.noChildrenForEphemerals,
  invalidPath: Code.badArguments,
  sessionExpired: Code.sessionExpired,
  tooLarge: Code.quotaExceeded,
};

/** Takes the place of an invalid operation. The guard refuses the write before the tree executes it. */
const PLACEHOLDER: TreeOp = { op: 'check', path: '/' };
const WARNING_INTERVAL_MS = 60_000;

export class Writes {
  readonly #options: ZooKeeperOptions;
  readonly #guardParts: GuardParts;
  readonly #limits: TreeLimits;
  readonly #writer = new JuteWriter(new ShortLivedCopies());
  readonly #warnedAtMs = new WeakMap<object, number>();

  constructor(options: ZooKeeperOptions, quotas: Quotas) {
    this.#options = options;
    // As in ZooKeeper, only the size of the request limits its values and the number of its operations.
    const valueBytesMax = options.settings.requestBytesMax;
    this.#limits = { ...TREE_LIMITS, valueBytesMax, opsPerMultiMax: Infinity };
    const onExceeded = (quota: Quota, kind: 'hard' | 'soft'): void => this.#warn(quota, kind);
    this.#guardParts = { mayAccess: options.mayAccess, quotas, onExceeded };
  }

  /** Proposes the write before it returns, so writes keep their order. Throws MalformedFrame. */
  execute(opCode: number, reader: Reader, sessionId: SessionId, caller: Caller): Promise<Executed> {
    const isMulti = opCode === OpCode.multi;
    const writes = isMulti ? readMulti(reader, readWrite) : [readWrite(reader, opCode)];
    return this.#propose(writes, isMulti, sessionId, caller);
  }

  async #propose(
    writes: readonly Write[],
    isMulti: boolean,
    sessionId: SessionId,
    caller: Caller,
  ): Promise<Executed> {
    const { quorum } = this.#options;
    const ops = this.#opsOf(writes, caller);
    const writeGuard = new WriteGuard(caller, this.#guardParts);
    let denial: Code = Code.ok;
    const guard = (tree: TreeView, index: number): string | undefined => {
      const op = ops[index]!;
      denial = typeof op === 'number' ? op : writeGuard.check(tree, op);
      return denial === Code.ok ? undefined : 'the write is not allowed';
    };
    try {
      const proposing = quorum.propose(
        ops.map((op) => (typeof op === 'number' ? PLACEHOLDER : op)),
        { sessionId, guard, limits: this.#limits },
      );
      if (denial !== Code.ok) writeGuard.release();
      const outcome = await proposing;
      if (outcome.status === 'committed')
        return { answer: this.#committed(writes, outcome.results, isMulti), isCommitted: true };
      if (outcome.status === 'notLeader') return { answer: answerOf(REJECTED), isCommitted: false };
      const answer = this.#refused(outcome.error, denial, isMulti ? writes.length : undefined);
      return { answer, isCommitted: false };
    } finally {
      writeGuard.release();
    }
  }

  /** A short ACL with the scheme "auth" can stand for a long one. The operations after the limit are not converted. */
  #opsOf(writes: readonly Write[], caller: Caller): readonly (TreeOp | Code)[] {
    let bytesLeft = REQUEST_ACL_BYTES_MAX;
    return writes.map((write) => {
      const op = bytesLeft < 0 ? Code.quotaExceeded : toTreeOp(write, caller);
      if (typeof op === 'number') bytesLeft = -1;
      else if (op.op === 'setAcl') bytesLeft -= aclBytes(op.acl);
      else if (op.op === 'create') bytesLeft -= aclBytes(op.attributes?.acl ?? []);
      return bytesLeft < 0 && typeof op !== 'number' ? Code.quotaExceeded : op;
    });
  }

  #committed(writes: readonly Write[], results: readonly OpResult[], isMulti: boolean): Answer {
    const writer = this.#writer;
    writes.forEach(({ op, opCode }, index) => {
      const result = results[index] as OpResult & { readonly op: 'create' };
      const hasStat = op === 'create' ? opCode !== OpCode.create : op === 'set' || op === 'setAcl';
      if (isMulti)
        writeMultiHeader(writer, op === 'create' && hasStat ? OpCode.create2 : opCode, Code.ok);
      if (op === 'create') writer.string(toClient(result.path)!);
      if (hasStat) writeStat(writer, result.node);
    });
    if (isMulti) writeMultiEnd(writer);
    return answerOf(Code.ok, writer.take());
  }

  /** The response to a refused multi-operation has no error itself, but an error for each operation. */
  #refused(error: TreeError, denial: Code, multiLength: number | undefined): Answer {
    if (error.code === 'overloaded') return answerOf(REJECTED);
    if (error.code === 'tooLarge') this.#warnOnce(this, `a write was refused: ${error.message}`);
    const code = error.code === 'denied' ? denial : CODES[error.code];
    if (multiLength === undefined || code === Code.sessionExpired) return answerOf(code);
    const writer = this.#writer;
    for (let index = 0; index < multiLength; index++) {
      const other = index < error.opIndex ? Code.ok : Code.runtimeInconsistency;
      const own = index === error.opIndex ? code : other;
      writeMultiHeader(writer, OpCode.error, own);
      writer.int(own);
    }
    writeMultiEnd(writer);
    return answerOf(Code.ok, writer.take());
  }

  #warn(quota: Quota, kind: 'hard' | 'soft'): void {
    const { path, used } = quota;
    const usage = `${path} has ${used.nodes} nodes and ${used.bytes} bytes`;
    const remedy = path === '/' ? 'zookeeper.max.nodes or zookeeper.max.bytes' : 'its quota';
    const what = kind === 'hard' ? 'a write was refused' : 'a write exceeds a soft quota';
    this.#warnOnce(quota, `${what}: ${usage}. Delete nodes, or raise ${remedy}`);
  }

  /** Logs at most one warning a minute about the same subject. */
  #warnOnce(subject: object, text: string): void {
    const { clock, logger } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#warnedAtMs.get(subject) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs.set(subject, nowMs);
    logger.warn(text);
  }
}
