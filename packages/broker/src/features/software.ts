/** Describes what a member of a cluster runs: its version of Odradek, and the feature levels that it supports. */
import { ODRADEK_VERSION } from '@odradek/protocol';
import type { Software } from '../metadata/nodes.ts';
import { FEATURES, type FeatureName } from './table.ts';

const VERSION = /^[\w.+ -]{1,50}$/;
const NAME = /^[a-z][\w.-]{0,99}$/;
const LEVEL_MAX = 0x7fff;

export const OWN_SOFTWARE: Software = {
  version: ODRADEK_VERSION,
  features: Object.fromEntries(FEATURES.map(({ name, level }) => [name, [0, level]])),
};

const earlier = (
  version: string,
  features: Partial<Record<FeatureName, [0, number]>>,
): Software => ({
  version,
  features,
});

/** Members before 0.2.0 do not say what they support (met-members.ts). These are the least that they have. */
export const RELEASE_0_1_0: Software = earlier('0.1.0', {
  'group.version': [0, 1],
  'share.version': [0, 1],
  'transaction.version': [0, 2],
  'odradek.acl.version': [0, 1],
  'odradek.link.version': [0, 1],
  'odradek.pause.version': [0, 1],
  'odradek.quota.version': [0, 1],
  'odradek.scram.version': [0, 1],
  'odradek.tree.version': [0, 1],
});
export const EARLY_0_1_0: Software = earlier('0.1.0-early', { 'transaction.version': [0, 2] });

export const highestLevel = ({ features }: Software, name: string): number =>
  features[name]?.[1] ?? 0;

/** Checks what another member has sent. Undefined if it is no valid description. */
export function parseSoftware(sent: unknown): Software | undefined {
  const { version, features } = (sent ?? {}) as Record<string, unknown>;
  if (typeof version !== 'string' || !VERSION.test(version)) return undefined;
  if (typeof features !== 'object' || features === null) return undefined;
  const isValid = Object.entries(features).every(
    ([name, range]) =>
      NAME.test(name) && Array.isArray(range) && range.length === 2 && range.every(isLevel),
  );
  return isValid ? { version, features: features as Software['features'] } : undefined;
}

const isLevel = (level: number): boolean =>
  Number.isInteger(level) && level >= 0 && level <= LEVEL_MAX;
