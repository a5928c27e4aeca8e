/** Builds the configuration of a share group from the group's own settings and the broker's settings. */
import type { ShareGroupConfig } from '@odradek/coordinator/share-groups';
import type { Settings } from '../../../config/settings.ts';

export const shareGroupConfigOf = (settings: Settings, groupId: string): ShareGroupConfig => {
  const group = settings.group(groupId);
  return {
    sessionTimeoutMs: group['share.session.timeout.ms'],
    heartbeatIntervalMs: group['share.heartbeat.interval.ms'],
    assignmentIntervalMs: group['share.assignment.interval.ms'],
    membersMax: settings.broker['group.share.max.size'],
  };
};
