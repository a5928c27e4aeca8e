/** The rights that the APIs of the core need. */
import { onTopics, inTransaction } from './common-rules.ts';
import { metadataOfTopics } from './metadata-rule.ts';
import { operationsOnCluster, operationsOnTopics } from './operations-rule.ts';
import { idempotentWrites } from './other-rules.ts';
import { inOrder } from './rule.ts';
import { inHandler, open } from './rules.ts';
import { withVisibleConfigs } from './topic-rules.ts';
import { verdictsForWriters } from './verdicts-rule.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';

const { READ, WRITE, CREATE, DESCRIBE, CLUSTER_ACTION } = Operation;
const { TOPIC } = ResourceType;

export const coreRules = {
  Produce: inOrder(inTransaction(), onTopics(WRITE, ['topicData', 'responses'])),
  Fetch: inHandler(READ, TOPIC),
  ListOffsets: inOrder(verdictsForWriters, onTopics(DESCRIBE, ['topics', 'topics'])),
  Metadata: inOrder(operationsOnCluster, metadataOfTopics, operationsOnTopics),
  ApiVersions: open,
  CreateTopics: inOrder(
    withVisibleConfigs,
    onTopics(CREATE, ['topics', 'topics'], { orOnCluster: CREATE }),
  ),
  InitProducerId: idempotentWrites,
  OffsetForLeaderEpoch: onTopics(DESCRIBE, ['topics', 'topics'], { orOnCluster: CLUSTER_ACTION }),
} as const;
