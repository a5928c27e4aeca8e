/** Decides how the metadata changes when a feature is first used, when an operator sets levels, and when members change. */
import { ErrorCode } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import { decided, refuse, type Decision } from '../controller/outcome.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { encodeNode, type FeatureState } from '../metadata/nodes.ts';
import { brokerPath } from '../metadata/paths.ts';
import {
  describeLacking,
  featureOps,
  isInUse,
  levelOf,
  membersBelow,
  statesFor,
  whyOff,
} from './levels.ts';
import type { Member } from './levels.ts';
import { FEATURES, featureNamed, type Feature } from './table.ts';

/** Kafka's codes. */
export const UpdateType = { UPGRADE: 1, SAFE_DOWNGRADE: 2, UNSAFE_DOWNGRADE: 3 } as const;

export interface LevelUpdate {
  readonly name: string;
  readonly level: number;
  readonly type: number;
}

/**
 * Stores the levels that the members allow. Also stores the software of brokers that have registered none, so that a
 * later controller knows it while they are away.
 */
export const decideAlignment = (
  image: MetadataImage,
  members: readonly Member[],
): readonly TreeOp[] => [
  ...featureOps(image, statesFor(image, members)),
  ...members.flatMap(({ nodeId, software }): TreeOp[] => {
    const broker = image.brokers.get(nodeId);
    return broker === undefined || broker.software !== undefined || software === undefined
      ? []
      : [{ op: 'set', path: brokerPath(nodeId), value: encodeNode({ ...broker, software }) }];
  }),
];

/** Sets the floors before the first use, so that no earlier broker can join between the check and the use. */
export function decideFirstUse(
  features: readonly Feature[],
  image: MetadataImage,
  members: readonly Member[],
): Decision<readonly TreeOp[]> {
  const states = { ...statesFor(image, members) };
  for (const feature of features) {
    const reason = whyOff(feature, image, members);
    if (reason !== undefined) return refuse(ErrorCode.UNSUPPORTED_VERSION, reason);
    states[feature.name] = { level: feature.level, floor: feature.level };
  }
  return decided(featureOps(image, states));
}

/** If one update is refused, nothing changes. */
export function decideUpdates(
  updates: readonly LevelUpdate[],
  image: MetadataImage,
  members: readonly Member[],
): Decision<readonly TreeOp[]> {
  if (new Set(updates.map((it) => it.name)).size < updates.length)
    return refuse(ErrorCode.INVALID_REQUEST, 'the request contains a feature more than once');
  const states = { ...statesFor(image, members) };
  for (const update of updates) {
    const state = decideUpdate(update, image, members);
    if (typeof state === 'string') return refuse(ErrorCode.INVALID_UPDATE_VERSION, state);
    states[update.name] = state;
  }
  return decided(featureOps(image, states));
}

/** Returns the new state, or the reason for a refusal. */
function decideUpdate(
  { name, level, type }: LevelUpdate,
  image: MetadataImage,
  members: readonly Member[],
): FeatureState | string {
  const feature = featureNamed(name);
  if (feature === undefined)
    return `there is no feature ${name.slice(0, 100)}: the features are ${FEATURES.map((it) => it.name).join(', ')}`;
  if (type < UpdateType.UPGRADE || type > UpdateType.UNSAFE_DOWNGRADE)
    return `there is no type of update ${type}`;
  if (level < 0 || level > feature.level) return `${name} has the levels 0 to ${feature.level}`;
  const current = levelOf(name, image, members);
  if (level > current) {
    if (type !== UpdateType.UPGRADE)
      return `${name} has level ${current}: a downgrade cannot raise it`;
    const lacking = membersBelow(name, level, image, members);
    if (lacking.length > 0)
      return `not all brokers support ${name} ${level}: ${describeLacking(lacking)}`;
  }
  if (level < current) {
    if (type === UpdateType.UPGRADE)
      return `${name} has level ${current}: an upgrade cannot lower it`;
    const isForced = type === UpdateType.UNSAFE_DOWNGRADE && feature.allowsUnsafeDowngrade === true;
    if (isInUse(feature, image) && !isForced)
      return `the cluster needs ${name} ${current} for ${feature.what}${feature.allowsUnsafeDowngrade ? ': an unsafe downgrade stops their members' : ''}`;
  }
  return { level, floor: level, ...(level < feature.level && { ceiling: level }) };
}
