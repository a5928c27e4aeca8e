/**
 * Helpers for the commands that delete a group or reset its offsets. These commands require an empty group, so the
 * helpers fetch the group's description and check that it lists no members.
 */
import { BrokerError } from '@odradek/client';
import type { Admin, GroupDescription } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { plural } from '../../output/messages.ts';

const NAMED_MAX = 3;

export class GroupHasMembers extends Error {
  override readonly name = 'GroupHasMembers';
}

/** Throws GroupHasMembers. */
export function requireNoMembers(group: GroupDescription): void {
  if (group.members.length > 0) throw new GroupHasMembers(explain(group));
}

/** Undefined if the group does not exist. Its offsets can be set before its first member joins. */
export async function describeIfExists(
  admin: Admin,
  groupId: string,
): Promise<GroupDescription | undefined> {
  try {
    return await admin.describeGroup(groupId);
  } catch (error) {
    if (error instanceof BrokerError && error.code === ErrorCode.GROUP_ID_NOT_FOUND)
      return undefined;
    throw error;
  }
}

function explain({ groupId, state, members }: GroupDescription): string {
  const named = members
    .slice(0, NAMED_MAX)
    .map(
      ({ clientId, clientHost, memberId }) => `${clientId || memberId} at ${bareHost(clientHost)}`,
    );
  const others = members.length > NAMED_MAX ? ` and ${members.length - NAMED_MAX} more` : '';
  return `group ${groupId} is ${state} and has ${plural(members.length, 'member')} (${named.join(', ')}${others}). Stop its members first`;
}

/** Removes the slash from addresses such as "/10.0.0.1". Brokers report them in Java's format. */
export const bareHost = (host: string): string => host.replace(/^\//, '');
