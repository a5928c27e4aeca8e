/** Finds the copies of logs that lie beside the logs in a data folder. They are the operator's, so no erasure changes them. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** The name of a damaged log's folder has at most so many characters of its topic. */
const TOPIC_LENGTH_MAX = 200;

/** Whether `odradek restore --replace` has made this entry of a data folder. */
export const isReplacedData = (name: string): boolean => name.startsWith('~replaced-');

/** The paths of the folders that may have records of these topics. */
export async function copiesAside(directory: string, topics: readonly string[]): Promise<string[]> {
  const prefixes = new Set(topics.map((topic) => topic.slice(0, TOPIC_LENGTH_MAX)));
  const isDamagedLog = (name: string): boolean =>
    prefixes.has(/^(.+)-\d+\.[^.]+-stray$/.exec(name)?.[1] ?? '');
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? [] : Promise.reject(error),
  );
  return names
    .filter((name) => isReplacedData(name) || isDamagedLog(name))
    .map((name) => join(directory, name));
}
