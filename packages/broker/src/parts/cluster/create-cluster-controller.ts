/**
 * Creates the `ClusterController`, which fences brokers, elects leaders and changes the replicas of partitions. Its
 * settings come from the broker's configuration.
 */
import type { Clock, Random } from '@odradek/ports';
import type { QuorumMember } from '@odradek/quorum';
import {
  ClusterController,
  type ClusterControllerOptions,
} from './controller/cluster-controller.ts';
import type { Member } from '../../features/levels.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Settings } from '../../config/settings.ts';

export const createClusterController = (
  quorum: QuorumMember,
  image: MetadataImage,
  settings: Settings,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  members: () => readonly Member[],
  askLogInfo?: ClusterControllerOptions['askLogInfo'],
): ClusterController =>
  new ClusterController({
    quorum,
    image,
    policy: {
      minInsyncReplicas: (topic) => settings.topic(topic)['min.insync.replicas'],
      isUncleanElectionEnabled: (topic) => settings.topic(topic)['unclean.leader.election.enable'],
    },
    clock,
    random,
    members,
    heartbeatTimes: () => ({
      sessionTimeoutMs: settings.broker['broker.session.timeout.ms'],
      linkLossTimeoutMs: settings.broker['odradek.broker.link.loss.timeout.ms'],
    }),
    metadataOffset: () => quorum.snapshot.appliedOffset,
    ...(askLogInfo && { askLogInfo }),
  });
