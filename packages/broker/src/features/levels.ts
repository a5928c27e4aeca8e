/**
 * Computes the feature levels of a cluster. A level is the highest that all members support, so it rises by itself
 * when the last member is upgraded. It also falls when an earlier member joins, but never below its *floor*, the level
 * that the cluster uses. A member that does not reach a floor cannot join.
 */
import type { NodeId } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../metadata/image.ts';
import { encodeNode, type FeatureState, type Software } from '../metadata/nodes.ts';
import { FEATURES_PATH } from '../metadata/paths.ts';
import { EARLY_0_1_0, highestLevel } from './software.ts';
import { FEATURES, featureNamed, type Feature } from './table.ts';

/** A registered broker or a voter. */
export interface Member {
  readonly nodeId: NodeId;
  /** Undefined if the member has registered none, and has not been connected to this node. */
  readonly software: Software | undefined;
  /** A fenced broker. */
  readonly isAway: boolean;
}

export type FeatureStates = Readonly<Record<string, FeatureState>>;

/** A new cluster has all features. */
export const firstStates = (software: Software): FeatureStates =>
  Object.fromEntries(
    Object.entries(software.features).map(([name, [, level]]) => [name, { level }]),
  );

export const isInUse = (feature: Feature | undefined, image: MetadataImage): boolean =>
  feature?.isUsed?.(image) === true || feature?.mayBeUsed?.(image) === true;

export function floorOf(name: string, image: MetadataImage): number {
  const { level = 0, floor = 0 } = image.features?.states[name] ?? {};
  return level > floor && isInUse(featureNamed(name), image) ? level : floor;
}

/**
 * The highest level of a member whose software is unknown. It supports nothing new. But what was finalized stays so, and
 * what a cluster has used before it had levels goes on working.
 */
function assumedLevel(name: string, image: MetadataImage, isUsed: () => boolean): number {
  const known = Math.max(image.features?.states[name]?.level ?? 0, highestLevel(EARLY_0_1_0, name));
  const { level = 0 } = featureNamed(name) ?? {};
  return known < level && isUsed() ? level : known;
}

const levelOfMember = ({ software }: Member, name: string, image: MetadataImage): number =>
  software === undefined
    ? assumedLevel(name, image, () => isInUse(featureNamed(name), image))
    : highestLevel(software, name);

export const membersBelow = (
  name: string,
  level: number,
  image: MetadataImage,
  members: readonly Member[],
): readonly Member[] => members.filter((it) => levelOfMember(it, name, image) < level);

const clamped = (name: string, image: MetadataImage, levels: readonly number[]): number => {
  const { ceiling = Infinity, level: stored = 0 } = image.features?.states[name] ?? {};
  const level = Math.min(ceiling, ...levels);
  return level >= stored ? level : Math.max(level, floorOf(name, image));
};

/** The level in effect. The stored one can lag behind, and a controller of an earlier version stores none. */
export const levelOf = (name: string, image: MetadataImage, members: readonly Member[]): number =>
  clamped(
    name,
    image,
    members.map((it) => levelOfMember(it, name, image)),
  );

/**
 * The states to store. A stored level shuts members out, so it rests on fewer assumptions than the level in effect: a
 * running member is about to say what it has.
 */
export function statesFor(image: MetadataImage, members: readonly Member[]): FeatureStates {
  const stored = image.features?.states ?? {};
  const names = new Set([...FEATURES.map((it) => it.name), ...Object.keys(stored)]);
  const stateOf = (name: string): FeatureState => {
    const levels = members.map(({ software, isAway }) =>
      software === undefined
        ? assumedLevel(name, image, () => isAway && featureNamed(name)?.isUsed?.(image) === true)
        : highestLevel(software, name),
    );
    return { ...stored[name], level: clamped(name, image, levels) };
  };
  return Object.fromEntries([...names].map((name) => [name, stateOf(name)]));
}

/** Empty if the metadata has these states already. */
export function featureOps({ features }: MetadataImage, states: FeatureStates): readonly TreeOp[] {
  const isSame = Object.entries(states).every(([name, { level, floor, ceiling }]) => {
    const stored = features?.states[name];
    return stored?.level === level && stored.floor === floor && stored.ceiling === ceiling;
  });
  if (isSame) return [];
  const value = encodeNode({ epoch: (features?.epoch ?? -1) + 1, states });
  return [{ op: features === undefined ? 'create' : 'set', path: FEATURES_PATH, value }];
}

/** Why a node with this software cannot be a member. Undefined if it can. */
export function whyTooOld(
  id: NodeId,
  software: Software,
  image: MetadataImage,
): string | undefined {
  const lacking = Object.entries(image.features?.states ?? {}).flatMap(([name, { level }]) => {
    const highest = highestLevel(software, name);
    return highest < level && highest < floorOf(name, image) ? [`${name} ${level}`] : [];
  });
  return lacking.length === 0
    ? undefined
    : `broker ${id} runs Odradek ${software.version}, which lacks features that the cluster uses (${lacking.join(', ')}): upgrade it`;
}

const NAMED_MAX = 5;

/** Names the members that lack a feature, and says what to do. */
export function describeLacking(members: readonly Member[]): string {
  const named = members
    .slice(0, NAMED_MAX)
    .map(
      ({ nodeId, software, isAway }) =>
        `broker ${nodeId} (${software === undefined ? 'version unknown' : `Odradek ${software.version}`}${isAway ? ', offline' : ''})`,
    );
  const more = members.length > NAMED_MAX ? ` and ${members.length - NAMED_MAX} more` : '';
  const away = members.find((it) => it.isAway);
  const orRemove = away
    ? `, or run "odradek cluster unregister ${away.nodeId}" if it will not return`
    : '';
  return `upgrade ${named.join(', ')}${more} first${orRemove}`;
}

/** Why the cluster may not use the feature. Undefined if it may. */
export function whyOff(
  { name, level, what }: Feature,
  image: MetadataImage,
  members: readonly Member[],
): string | undefined {
  if (levelOf(name, image, members) >= level) return undefined;
  const lacking = membersBelow(name, level, image, members);
  return lacking.length > 0
    ? `${what} need the feature ${name} ${level} on all brokers: ${describeLacking(lacking)}`
    : `${what} need the feature ${name} ${level}, which was turned off: run "kafka-features.sh upgrade --feature ${name}=${level}"`;
}
