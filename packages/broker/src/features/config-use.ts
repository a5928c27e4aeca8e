/** Finds the settings that need a feature, in requests and in the metadata. */
import { ApiKey } from '@odradek/protocol';
import type { CreateTopicsRequest } from '@odradek/protocol';
import { AlterOperation } from '../config/index.ts';
import type { MetadataImage } from '../metadata/image.ts';

/** Kafka's code for the configuration of a group. */
const GROUP_RESOURCE = 32;

type IsSetting = (key: string, value: string) => boolean;

interface Entry {
  readonly name: string;
  readonly value: string | null;
  /** Only in IncrementalAlterConfigs. */
  readonly configOperation?: number;
}

/** AlterConfigs or IncrementalAlterConfigs. */
interface AlterRequest {
  readonly resources: readonly {
    readonly resourceType: number;
    readonly configs: readonly Entry[];
  }[];
}

const sets = (entries: readonly Entry[], isSetting: IsSetting): boolean =>
  entries.some(
    ({ name, value, configOperation }) =>
      value !== null && configOperation !== AlterOperation.DELETE && isSetting(name, value),
  );

export const setsGroupConfig = ({ resources }: AlterRequest): boolean =>
  resources.some((it) => it.resourceType === GROUP_RESOURCE && sets(it.configs, () => true));

/** The requests that make such a setting, by API key. */
export function settingKey(isSetting: IsSetting): Record<number, (request: never) => boolean> {
  const alters = ({ resources }: AlterRequest): boolean =>
    resources.some((it) => sets(it.configs, isSetting));
  return {
    [ApiKey.CreateTopics]: ({ topics }: CreateTopicsRequest) =>
      topics.some((it) => sets(it.configs, isSetting)),
    [ApiKey.AlterConfigs]: alters,
    [ApiKey.IncrementalAlterConfigs]: alters,
  };
}

export function isSetAnywhere(image: MetadataImage, isSetting: IsSetting): boolean {
  for (const configs of [image.topicConfigs, image.groupConfigs, image.brokerConfigs])
    for (const config of configs.values())
      if (Object.entries(config).some(([key, value]) => isSetting(key, value))) return true;
  return false;
}
