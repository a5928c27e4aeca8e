/** Reads the configuration of a broker from .properties files, environment variables and command-line flags. */
import { readFile } from 'node:fs/promises';
import { parseEnvironment, parseProperties, type ConfigEntry } from '@odradek/broker';
import { messageOf } from '@odradek/ports/errors';
import { decodeText } from './text-encoding.ts';

export interface ConfigSources {
  /** Paths of .properties files. Values in later files take precedence. */
  readonly files?: readonly string[];
  /** The environment. The variable ODRADEK_LOG_RETENTION_MS sets `log.retention.ms`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Variables that begin with ODRADEK_ but are not configuration. */
  readonly environmentExceptions?: readonly string[];
  /** The arguments of --set, for example 'log.retention.ms=1000'. */
  readonly set?: readonly string[];
  /** The command's other flags as entries: `--node-id 3` is `{ key: 'node.id', value: '3', origin: '--node-id' }`. */
  readonly flags?: readonly ConfigEntry[];
}

/**
 * Reads configuration from files, the environment and flags. Later entries take precedence: flags over the environment,
 * and the environment over files. Each entry has its origin, for error messages. `startBroker` checks keys and values.
 *
 * @throws ConfigSourceError when a file cannot be read, or when an argument of --set is not `key=value`
 */
export async function readConfigEntries(sources: ConfigSources): Promise<readonly ConfigEntry[]> {
  const files = await Promise.all((sources.files ?? []).map(readPropertiesFile));
  return [
    ...files.flat(),
    ...parseEnvironment(sources.environment ?? {}, sources.environmentExceptions),
    ...(sources.flags ?? []),
    ...(sources.set ?? []).map(parseSetFlag),
  ];
}

/** The configuration could not be read. The message explains what to do. */
export class ConfigSourceError extends Error {
  override readonly name = 'ConfigSourceError';
}

async function readPropertiesFile(path: string): Promise<readonly ConfigEntry[]> {
  let bytes: Uint8Array;
  try {
    bytes = await readFile(path);
  } catch (cause) {
    throw new ConfigSourceError(explain(path, cause), { cause });
  }
  try {
    return parseProperties(decodeText(bytes), path);
  } catch (cause) {
    throw new ConfigSourceError(
      `The configuration file ${path} cannot be read: ${(cause as Error).message}. Save it as UTF-8.`,
      { cause },
    );
  }
}

function explain(path: string, cause: unknown): string {
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'ENOENT')
    return `There is no configuration file ${path}. Create it, or correct --config.`;
  if (code === 'EACCES' || code === 'EPERM')
    return `This user has no permission to read the configuration file ${path}.`;
  if (code === 'EISDIR') return `${path} is a folder. Pass the path of a file to --config.`;
  return `The configuration file ${path} could not be read: ${messageOf(cause)}`;
}

function parseSetFlag(text: string): ConfigEntry {
  const at = text.indexOf('=');
  const key = text.slice(0, at).trim();
  if (at < 0 || key === '')
    throw new ConfigSourceError(
      `--set ${JSON.stringify(text)} is not valid. Write it as --set key=value.`,
    );
  return { key, value: text.slice(at + 1), origin: '--set' };
}
