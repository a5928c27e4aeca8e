/**
 * Tests which operations on the metadata tree are accepted, which are refused, and how the accepted ones change the
 * tree. The metadata tree holds the cluster's state.
 */
import { offset, utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { TREE_LIMITS, type TreeLimits } from '../limits.ts';
import { DEFAULT_ATTRIBUTES } from './attributes.ts';
import { decide, type Decision } from './decide.ts';
import { deleteAll } from './delete-all.ts';
import { sessionId, type SessionId, type TreeChange } from './node.ts';
import type { SessionOp, TreeErrorCode, TreeOp } from './operation.ts';
import { Tree } from './tree.ts';

/** A tree to which each decision is applied immediately. */
class DecidingTree {
  readonly tree = new Tree();
  readonly limits: TreeLimits;
  nextOffset = 1;

  constructor(limits: Partial<TreeLimits> = {}) {
    this.limits = { ...TREE_LIMITS, ...limits };
  }

  decide(ops: readonly (TreeOp | SessionOp)[], session?: SessionId): Decision {
    return decide(this.tree, ops, {
      nextOffset: offset(this.nextOffset),
      sessionId: session,
      limits: this.limits,
    });
  }

  do(ops: readonly (TreeOp | SessionOp)[], session?: SessionId) {
    const decision = this.decide(ops, session);
    if (decision.status === 'refused') throw new Error(decision.error.message);
    const changes: TreeChange[] = [];
    for (const record of decision.records)
      changes.push(...this.tree.apply(record, offset(this.nextOffset++)));
    return { results: decision.results, changes };
  }

  refusal(ops: readonly (TreeOp | SessionOp)[], session?: SessionId): TreeErrorCode | undefined {
    const decision = this.decide(ops, session);
    return decision.status === 'refused' ? decision.error.code : undefined;
  }

  session(timeoutMs = 6000): SessionId {
    const { results } = this.do([{ op: 'openSession', timeoutMs }]);
    return (results[0] as { session: { id: SessionId } }).session.id;
  }
}

const bytes = utf8Encode;

describe('creating', () => {
  it('sets version 0 and the offset of the record', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/topics' }]);
    subject.do([{ op: 'create', path: '/topics/words', value: bytes('w') }]);
    expect(subject.tree.get('/topics/words')).toEqual({
      value: bytes('w'),
      version: 0,
      childrenVersion: 0,
      childCount: 0,
      createdAt: 2,
      modifiedAt: 2,
      childrenChangedAt: 2,
      createdMs: 0,
      modifiedMs: 0,
      isValueNull: false,
      attributes: DEFAULT_ATTRIBUTES,
      ephemeralOwner: null,
    });
    expect(subject.tree.get('/topics')).toMatchObject({
      version: 0,
      childrenVersion: 1,
      childCount: 1,
      modifiedAt: 1,
    });
  });

  it('is refused if the node exists or its parent does not', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/a' }]);
    expect(subject.refusal([{ op: 'create', path: '/a' }])).toBe('nodeExists');
    expect(subject.refusal([{ op: 'create', path: '/' }])).toBe('nodeExists');
    expect(subject.refusal([{ op: 'create', path: '/b/c' }])).toBe('noParent');
  });

  it('numbers sequential nodes by the number of changes among the children of their parent', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/locks' }]);
    const first = subject.do([{ op: 'create', path: '/locks/lock-', sequential: true }]);
    const second = subject.do([{ op: 'create', path: '/locks/', sequential: true }]);
    expect(first.results).toMatchObject([{ path: '/locks/lock-0000000000' }]);
    expect(second.results).toMatchObject([{ path: '/locks/0000000001' }]);
    subject.do([{ op: 'delete', path: '/locks/lock-0000000000' }]);
    const third = subject.do([{ op: 'create', path: '/locks/lock-', sequential: true }]);
    expect(third.results).toMatchObject([{ path: '/locks/lock-0000000003' }]);
    expect(subject.refusal([{ op: 'create', path: '/nowhere/n-', sequential: true }])).toBe(
      'noParent',
    );
    expect(subject.refusal([{ op: 'create', path: 'n-', sequential: true }])).toBe('invalidPath');
  });
});

describe('changing and deleting', () => {
  it('compares the version with the expected one', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/a' }]);
    subject.do([{ op: 'set', path: '/a', value: bytes('1'), expectedVersion: 0 }]);
    expect(subject.tree.get('/a')).toMatchObject({ version: 1, createdAt: 1, modifiedAt: 2 });
    expect(
      subject.refusal([{ op: 'set', path: '/a', value: bytes('2'), expectedVersion: 0 }]),
    ).toBe('badVersion');
    expect(subject.refusal([{ op: 'delete', path: '/a', expectedVersion: 0 }])).toBe('badVersion');
    expect(subject.refusal([{ op: 'check', path: '/a', expectedVersion: 0 }])).toBe('badVersion');
    expect(subject.refusal([{ op: 'check', path: '/b' }])).toBe('noNode');
    expect(subject.refusal([{ op: 'set', path: '/b', value: bytes('') }])).toBe('noNode');
    expect(subject.refusal([{ op: 'delete', path: '/b' }])).toBe('noNode');
    subject.do([{ op: 'delete', path: '/a', expectedVersion: 1 }]);
    expect(subject.tree.has('/a')).toBe(false);
  });

  it('does not delete a node with children, or the root', () => {
    const subject = new DecidingTree();
    subject.do([
      { op: 'create', path: '/a' },
      { op: 'create', path: '/a/b' },
    ]);
    expect(subject.refusal([{ op: 'delete', path: '/a' }])).toBe('notEmpty');
    expect(subject.refusal([{ op: 'delete', path: '/' }])).toBe('invalidPath');
    subject.do([{ op: 'set', path: '/', value: bytes('root') }]);
    expect(subject.tree.get('/')).toMatchObject({ version: 1, value: bytes('root') });
  });

  it('deletes a whole subtree, unless a child was created meanwhile', () => {
    const subject = new DecidingTree();
    subject.do(['/t', '/t/a', '/t/a/0', '/t/a/1', '/t/ab'].map((path) => ({ op: 'create', path })));
    const ops = deleteAll(subject.tree.descend('/t/a'));
    expect(ops.map((op) => (op as { path: string }).path)).toEqual(['/t/a/1', '/t/a/0', '/t/a']);
    subject.do([{ op: 'create', path: '/t/a/2' }]);
    expect(subject.refusal(ops)).toBe('notEmpty');
    subject.do(deleteAll(subject.tree.descend('/t/a')));
    expect([...subject.tree.descend('/')].map(([path]) => path)).toEqual(['/', '/t', '/t/ab']);
  });
});

describe('a multi-operation', () => {
  it('sees the effects of its earlier operations', () => {
    const subject = new DecidingTree();
    const { results, changes } = subject.do([
      { op: 'create', path: '/a' },
      { op: 'create', path: '/a/b', value: bytes('1') },
      { op: 'set', path: '/a/b', value: bytes('2'), expectedVersion: 0 },
      { op: 'check', path: '/a/b', expectedVersion: 1 },
      { op: 'delete', path: '/a/b' },
      { op: 'delete', path: '/a' },
    ]);
    expect(results.map((it) => it.op)).toEqual([
      'create',
      'create',
      'set',
      'check',
      'delete',
      'delete',
    ]);
    expect(results[3]).toMatchObject({ node: { version: 1, createdAt: 2, modifiedAt: 3 } });
    expect(changes.map((it) => it.kind)).toEqual([
      'nodeCreated',
      'nodeCreated',
      'nodeChanged',
      'nodeDeleted',
      'nodeDeleted',
    ]);
    expect(subject.tree.nodeCount).toBe(1);
  });

  it('takes effect completely or not at all, and names the refused operation', () => {
    const subject = new DecidingTree();
    const decision = subject.decide([
      { op: 'create', path: '/a' },
      { op: 'create', path: '/b' },
      { op: 'set', path: '/c', value: bytes('') },
    ]);
    expect(decision).toEqual({
      status: 'refused',
      error: { code: 'noNode', message: '/c does not exist', opIndex: 2 },
    });
    expect(subject.tree.nodeCount).toBe(1);
  });

  it('writes a no-op record if it contains only checks', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/a' }]);
    const decision = subject.decide([{ op: 'check', path: '/a', expectedVersion: 0 }]);
    expect(decision).toMatchObject({ status: 'decided', records: [{ type: 'noOp' }] });
  });
});

describe('sessions', () => {
  it('have the offset of their record as id, and delete their ephemeral nodes when they end', () => {
    const subject = new DecidingTree();
    subject.do([{ op: 'create', path: '/live' }]);
    const session = subject.session();
    expect(session).toBe(2);
    subject.do([{ op: 'create', path: '/live/b', ephemeral: true }], session);
    subject.do(
      [
        { op: 'create', path: '/live/a', ephemeral: true },
        { op: 'create', path: '/live/stays' },
      ],
      session,
    );
    expect(subject.tree.ephemeralsOf(session)).toEqual(['/live/a', '/live/b']);
    const { changes } = subject.do([{ op: 'closeSession', sessionId: session, end: 'expired' }]);
    expect(changes).toMatchObject([
      { kind: 'nodeDeleted', path: '/live/a' },
      { kind: 'nodeDeleted', path: '/live/b' },
      { kind: 'sessionClosed', session: { id: session }, end: 'expired' },
    ]);
    expect(subject.tree.children('/live')).toEqual(['stays']);
    expect(subject.tree.get('/live')).toMatchObject({ childCount: 1, childrenVersion: 5 });
    expect(subject.refusal([{ op: 'create', path: '/live/a', ephemeral: true }], session)).toBe(
      'sessionExpired',
    );
    expect(subject.refusal([{ op: 'closeSession', sessionId: session, end: 'closed' }])).toBe(
      'sessionExpired',
    );
  });

  it('are required for ephemeral nodes, which cannot have children', () => {
    const subject = new DecidingTree();
    expect(subject.refusal([{ op: 'create', path: '/a', ephemeral: true }])).toBe('sessionExpired');
    const session = subject.session();
    expect(subject.refusal([{ op: 'create', path: '/a' }], sessionId(99))).toBe('sessionExpired');
    const under: TreeOp[] = [
      { op: 'create', path: '/a', ephemeral: true },
      { op: 'create', path: '/a/b' },
    ];
    expect(subject.refusal(under, session)).toBe('ephemeralParent');
  });

  it('have a timeout within the limits', () => {
    const subject = new DecidingTree({ sessionTimeoutMsMin: 1000, sessionTimeoutMsMax: 60_000 });
    expect(subject.tree.session(subject.session(1))!.timeoutMs).toBe(1000);
    expect(subject.tree.session(subject.session(5000.5))!.timeoutMs).toBe(5001);
    expect(subject.tree.session(subject.session(3_600_000))!.timeoutMs).toBe(60_000);
  });

  it('no longer own a node that another session has created again', () => {
    const subject = new DecidingTree();
    const [one, two] = [subject.session(), subject.session()];
    subject.do([{ op: 'create', path: '/a', ephemeral: true }], one);
    subject.do(
      [
        { op: 'delete', path: '/a' },
        { op: 'create', path: '/a', ephemeral: true },
      ],
      two,
    );
    expect(subject.tree.ephemeralsOf(one)).toEqual([]);
    subject.do([{ op: 'closeSession', sessionId: one, end: 'closed' }]);
    expect(subject.tree.get('/a')).toMatchObject({ ephemeralOwner: two });
  });
});

describe('limits', () => {
  it('are enforced', () => {
    const value = new Uint8Array(11);
    expect(
      new DecidingTree({ valueBytesMax: 10 }).refusal([{ op: 'create', path: '/a', value }]),
    ).toBe('tooLarge');
    expect(new DecidingTree({ valueBytesMax: 10 }).refusal([{ op: 'set', path: '/', value }])).toBe(
      'tooLarge',
    );
    expect(new DecidingTree({ pathLengthMax: 3 }).refusal([{ op: 'create', path: '/abc' }])).toBe(
      'invalidPath',
    );
    expect(
      new DecidingTree({ opsPerMultiMax: 1 }).refusal([
        { op: 'check', path: '/' },
        { op: 'check', path: '/' },
      ]),
    ).toBe('tooLarge');
    const two: TreeOp[] = [
      { op: 'create', path: '/a', value },
      { op: 'create', path: '/b', value },
    ];
    expect(new DecidingTree({ multiBytesMax: 20 }).refusal(two)).toBe('tooLarge');
    expect(new DecidingTree({ childrenMax: 1 }).refusal(two)).toBe('tooLarge');
    expect(new DecidingTree({ nodesMax: 2 }).refusal(two)).toBe('tooLarge');
    const open: SessionOp = { op: 'openSession', timeoutMs: 1000 };
    expect(new DecidingTree({ sessionsMax: 1 }).refusal([open, open])).toBe('tooLarge');
  });
});
