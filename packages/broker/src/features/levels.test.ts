/** Tests how members are judged that do not say what they support. */
import { encode, nodeId, type Message, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { memberApis, type MemberApisOptions } from '../parts/cluster/member-apis.ts';
import { MetadataImage } from '../metadata/image.ts';
import type { Software } from '../metadata/nodes.ts';
import { decodeHello, encodeHello, type Hello } from '../parts/cluster/peers/hello.ts';
import type { Peers } from '../parts/cluster/peers/peers.ts';
import { BEGIN_QUORUM_EPOCH, VOTE, quorumPeers } from '../parts/cluster/peers/quorum-peers.ts';
import type { Acl } from '../security/acl.ts';
import { levelOf, statesFor, whyTooOld, type Member } from './levels.ts';
import { MetMembers } from '../parts/cluster/met-members.ts';
import { EARLY_0_1_0, OWN_SOFTWARE, RELEASE_0_1_0 } from './software.ts';
import { PeerError, RequestRefusedError } from '../membership/peer-requests.ts';

const ACLS = 'odradek.acl.version';
const TREE = 'odradek.tree.version';
const ID = nodeId(2);
const UUID = '1'.repeat(32) as Uuid;
const hello = (): Hello => ({ nodeId: ID, clusterId: null, directoryId: UUID });

const withOther = (software: Software | undefined, isAway = false): Member[] => [
  { nodeId: nodeId(1), software: OWN_SOFTWARE, isAway: false },
  { nodeId: ID, software, isAway },
];

const imageWithAcl = (): MetadataImage => {
  const image = new MetadataImage();
  image.acls.set(UUID, {} as Acl);
  return image;
};

describe('a member whose software is unknown', () => {
  it('has only what the cluster already uses', () => {
    expect(levelOf(ACLS, new MetadataImage(), withOther(undefined))).toBe(0);
    expect(levelOf(ACLS, imageWithAcl(), withOther(undefined))).toBe(1);
    expect(levelOf(ACLS, imageWithAcl(), withOther(EARLY_0_1_0))).toBe(0);
  });

  it('is shut out by an assumption only if it is away, and the use is certain', () => {
    expect(statesFor(imageWithAcl(), withOther(undefined))).toMatchObject({ [ACLS]: { level: 0 } });
    expect(statesFor(imageWithAcl(), withOther(undefined, true))).toMatchObject({
      [ACLS]: { level: 1 },
      [TREE]: { level: 0 },
    });
  });

  it('lowers no level', () => {
    const image = new MetadataImage();
    image.features = { epoch: 0, states: { [ACLS]: { level: 1 } } };
    expect(levelOf(ACLS, image, withOther(undefined))).toBe(1);
    expect(levelOf(ACLS, image, withOther(EARLY_0_1_0))).toBe(0);
  });
});

it('keeps the ACLs of version 0.1.0 from members that would ignore them', () => {
  const image = imageWithAcl();
  image.features = { epoch: 0, states: statesFor(image, withOther(RELEASE_0_1_0)) };
  expect(whyTooOld(ID, RELEASE_0_1_0, image)).toBeUndefined();
  expect(whyTooOld(ID, EARLY_0_1_0, image)).toContain(ACLS);
  expect(levelOf(ACLS, image, withOther(EARLY_0_1_0))).toBe(1);
});

it('keeps the floor of a feature that a later version has added', () => {
  const image = new MetadataImage();
  image.features = { epoch: 0, states: { 'later.version': { level: 1, floor: 1 } } };
  expect(statesFor(image, withOther(OWN_SOFTWARE))['later.version']).toEqual({
    level: 1,
    floor: 1,
  });
  expect(whyTooOld(ID, OWN_SOFTWARE, image)).toContain('later.version 1');
});

describe('the software of a member', () => {
  it('is in its hello, and must be valid there', () => {
    const decoded = (software: unknown) =>
      decodeHello(encodeHello({ ...hello(), software: software as Software }));
    expect(decoded(OWN_SOFTWARE)?.software).toEqual(OWN_SOFTWARE);
    expect(decoded({ version: '\u001b[2J', features: {} })).toBeUndefined();
    expect(decoded({ version: '1', features: { a: [0, 'all'] } })).toBeUndefined();
  });

  it.each([
    ['members use version 0 of CallZooKeeperLeaderRequest', RELEASE_0_1_0],
    ['members do not ask API 20001 of one another', EARLY_0_1_0],
  ])('follows from the refusal "%s", and from no other failure', async (reason, software) => {
    const errors = [
      new PeerError('no answer'),
      new RequestRefusedError(`node 2 refused: ${reason}`),
    ];
    const members = new MetMembers(() => {});
    const other = hello();
    members.connected(other, { ask: () => Promise.reject(errors.shift()) });
    await expect(members.identify(other)).rejects.toThrow('no answer');
    expect(members.of(ID)).toBeUndefined();
    expect(await members.identify(other)).toBe(software);
    expect(members.of(ID)).toBe(software);
  });
});

it('neither elects nor follows a member that is too old', async () => {
  const peers = { ask: () => Promise.resolve('asked') } as unknown as Peers;
  const { fetch } = quorumPeers(peers, (id) => (id === ID ? 'too old' : undefined));
  await expect(fetch(ID, {} as never)).rejects.toThrow('too old');
  expect(await fetch(nodeId(3), {} as never)).toBe('asked');

  const apis = memberApis({
    softwareOf: async () => EARLY_0_1_0,
    whyTooOld: (_, { version }) => `too old: ${version}`,
  } satisfies Partial<MemberApisOptions> as unknown as MemberApisOptions);
  for (const { request, version } of [VOTE, BEGIN_QUORUM_EPOCH]) {
    const apiKey = request.info.key!;
    const body = Uint8Array.from(
      encode(request as Message, version, { topics: [] } as never).flatMap((it) => [...it]),
    );
    await expect(apis.get(apiKey)!(hello(), { apiKey, apiVersion: version, body })).rejects.toThrow(
      'too old: 0.1.0-early',
    );
  }
});
