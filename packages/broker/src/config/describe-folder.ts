/**
 * Tells room servers, also those in gateways, what is special about the broker's data folder. Only a request that names such a
 * key gets it, so tools that copy all settings of a topic never see it.
 */
import { ConfigSource, type ConfigDescription } from './describe.ts';
import { typeCode } from './value.ts';

/** docs/internals/files.md#claims explains its use. */
const RESTORED_KEY = 'odradek.restored.ms';
export const COPIES_KEY = 'odradek.copies.aside';
const NAMED_COPIES_MAX = 20;

const fact = (
  name: string,
  value: string,
  type: number,
  documentation: string,
): ConfigDescription => ({
  name,
  value,
  source: ConfigSource.STATIC_BROKER,
  isReadOnly: true,
  isSensitive: false,
  synonyms: [],
  type,
  documentation,
});

export function describeRestore(
  restoredMs: number | undefined,
  names: readonly string[] | null,
): ConfigDescription[] {
  if (restoredMs === undefined || !names?.includes(RESTORED_KEY)) return [];
  const documentation = "When the broker's data folder was restored from a backup.";
  return [fact(RESTORED_KEY, String(restoredMs), typeCode.long, documentation)];
}

/** The value is a list in JSON, or `null` if the folder cannot be read. */
export function describeCopies(copies: readonly string[] | null | undefined): ConfigDescription[] {
  if (copies === undefined) return [];
  const value = JSON.stringify(copies && copies.slice(0, NAMED_COPIES_MAX));
  const documentation =
    "The copies of the topic in the broker's data folder that no erasure reaches.";
  return [fact(COPIES_KEY, value, typeCode.string, documentation)];
}
