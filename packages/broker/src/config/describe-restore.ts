/** Tells room servers, also those in gateways, that the broker's data comes from a backup (docs/internals/files.md#claims). */
import { ConfigSource, type ConfigDescription } from './describe.ts';
import { typeCode } from './value.ts';

const KEY = 'odradek.restored.ms';

/** Only a request that names the key gets it, so tools that copy all settings of a topic never see it. */
export function describeRestore(
  restoredMs: number | undefined,
  names: readonly string[] | null,
): ConfigDescription[] {
  if (restoredMs === undefined || !names?.includes(KEY)) return [];
  return [
    {
      name: KEY,
      value: String(restoredMs),
      source: ConfigSource.STATIC_BROKER,
      isReadOnly: true,
      isSensitive: false,
      synonyms: [],
      type: typeCode.long,
      documentation: "When the broker's data folder was restored from a backup.",
    },
  ];
}
