/**
 * `odradek cluster add-controller` and `remove-controller` change the voters of the metadata quorum, one at a time. A
 * voter is identified by its node id and its directory id. The user normally gives only the node id, and the commands
 * ask the quorum for the directory id.
 */
import { Admin, type QuorumMember } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { writeJson } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface VoterOptions extends ClientOptions {
  readonly directoryId?: string;
}

export const addVoter = (world: World, nodeId: number, options: VoterOptions): Promise<number> =>
  change(world, nodeId, options, 'observer', (admin, { directoryId }) =>
    admin.addVoter(nodeId, directoryId),
  );

export const removeVoter = (world: World, nodeId: number, options: VoterOptions): Promise<number> =>
  change(world, nodeId, options, 'voter', (admin, { directoryId }) =>
    admin.removeVoter(nodeId, directoryId),
  );

function change(
  world: World,
  nodeId: number,
  { json, directoryId, ...connect }: VoterOptions,
  wanted: 'observer' | 'voter',
  make: (admin: Admin, member: QuorumMember) => Promise<void>,
): Promise<number> {
  return withCluster(world, connect, async (cluster) => {
    const admin = new Admin(cluster);
    await make(admin, memberNamed(await membersOf(admin), nodeId, directoryId, wanted));
    const voters = (await membersOf(admin)).filter(isVoter).map((it) => it.nodeId);
    if (json) await writeJson(world, [{ voters }]);
    else await printMessage(world, `${plural(voters.length, 'voter')}: ${voters.join(', ')}`);
    return EXIT_OK;
  });
}

const membersOf = async (admin: Admin): Promise<readonly QuorumMember[]> =>
  (await admin.describeQuorum())?.members ?? [];

const isVoter = ({ role }: QuorumMember): boolean => role !== 'observer';

function memberNamed(
  members: readonly QuorumMember[],
  nodeId: number,
  directoryId: string | undefined,
  wanted: 'observer' | 'voter',
): QuorumMember {
  const known = members.filter(
    (it) => it.nodeId === nodeId && (directoryId ?? it.directoryId) === it.directoryId,
  );
  const found = known.filter((it) => isVoter(it) === (wanted === 'voter'));
  const [only, another] = found;
  if (another !== undefined)
    throw new UsageError(
      `the quorum has several directory ids for node ${nodeId}. Choose one with --directory-id (${found.map((it) => it.directoryId).join(', ')})`,
    );
  if (only !== undefined) return only;
  if (known.length > 0)
    throw new UsageError(
      wanted === 'voter' ? `node ${nodeId} is not a voter` : `node ${nodeId} is already a voter`,
    );
  throw new UsageError(
    wanted === 'voter'
      ? `the quorum has no voter ${nodeId}`
      : `the quorum has no node ${nodeId}. Start it first, with process.roles=broker`,
  );
}
