import type { Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { MetadataImage } from '../../metadata/image.ts';
import { encodeNode } from '../../metadata/nodes.ts';
import { aclPath } from '../../metadata/paths.ts';
import { Settings } from '../../config/settings.ts';
import { ManualClock } from '@odradek/ports/testing';
import { collectingLogger } from '../../testing/collecting-logger.ts';
import { AccessControl } from './access/access-control.ts';
import {
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../security/acl.ts';
import { memberAdmission } from './member-admission.ts';
import { oauthExchange } from './sasl/oauthbearer.ts';
import type { Admission } from '../../membership/peer-requests.ts';

const LIFETIME_MS = 60_000;

const setUp = (sessionMsMax = 0) => {
  const clock = new ManualClock();
  const logger = collectingLogger();
  const image = new MetadataImage();
  const settings = new Settings(
    [{ key: 'super.users', value: 'User:carol', origin: 'test' }],
    image,
  );
  const access = new AccessControl({ image, settings, clock, logger });
  const exp = (clock.wallTimeMs() + LIFETIME_MS) / 1000;
  const begin = () =>
    oauthExchange({
      subjectClaim: 'sub',
      scopeClaim: 'scope',
      async verify(token) {
        if (token === 'forged') throw new Error('signature verification failed');
        return { sub: token, exp };
      },
    });
  const admit = memberAdmission({ mechanism: { begin, sessionMsMax }, access, clock });
  return { admit, access, clock, logger, image };
};
const FROM = '10.0.0.7:51234';

describe('the admission of a broker in a page', () => {
  it('admits a super user until the token expires', async () => {
    const { admit, logger } = setUp();
    expect(await admit('carol', FROM)).toMatchObject({ isAdmitted: true, sessionMs: LIFETIME_MS });
    expect(logger.lines).toEqual([]);
  });

  it('ends the session earlier with connections.max.reauth.ms', async () => {
    expect(await setUp(1_000).admit('carol', FROM)).toMatchObject({
      isAdmitted: true,
      sessionMs: 1_000,
    });
  });

  it('ends when the user loses the right, but not when one ACL replaces another', async () => {
    const { admit, image } = setUp();
    const value = encodeNode({
      resourceType: ResourceType.CLUSTER,
      resourceName: CLUSTER_NAME,
      patternType: PatternType.LITERAL,
      principal: 'User:bob',
      host: '*',
      operation: Operation.CLUSTER_ACTION,
      permission: Permission.ALLOW,
    });
    const [first, second] = ['1', '2'].map((it) => aclPath(it.repeat(32) as Uuid)) as [
      string,
      string,
    ];
    image.apply([{ path: first, value }]);
    const reasons: string[] = [];
    const admission = await admit('bob', FROM);
    if (admission.isAdmitted) admission.onWithdrawn?.((reason) => reasons.push(reason));
    image.apply([
      { path: first, value: null },
      { path: second, value },
    ]);
    expect(reasons).toEqual([]);
    image.apply([{ path: second, value: null }]);
    expect(reasons).toEqual([expect.stringContaining('User:bob needs the right CLUSTER_ACTION')]);
  });

  it.each([
    ['no token', undefined, /pass the option `credentials`/],
    ['a forged token', 'forged', /invalid or has expired/],
    // There are no ACLs here. Clients may do everything then, but joining the cluster still needs the right.
    ['a user without the right', 'bob', /User:bob needs the right CLUSTER_ACTION on CLUSTER/],
  ])('refuses %s with a reason, and writes an audit line', async (_, token, reason) => {
    const { admit, logger } = setUp();
    const admission = (await admit(token, FROM)) as Admission & { readonly reason: string };
    expect(admission.isAdmitted).toBe(false);
    expect(admission.reason).toMatch(reason);
    expect(logger.lines).toEqual(['warn: access denied']);
  });

  it('refuses every token if OAUTHBEARER is not enabled on the listener', async () => {
    const { access, clock } = setUp();
    const admit = memberAdmission({ mechanism: undefined, access, clock });
    expect(await admit('carol', FROM)).toMatchObject({ isAdmitted: false });
  });
});
