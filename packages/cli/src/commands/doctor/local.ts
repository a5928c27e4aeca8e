/** Contains the checks of `odradek doctor` for this machine: the version of Node, the ports, and the data folder. */
import { dirname, resolve } from 'node:path';
import { messageOf } from '@odradek/ports/errors';
import { failed, ok, warning } from './finding.ts';
import type { Finding } from './finding.ts';
import type { FolderFacts, Machine } from './machine.ts';
import { formatBytes } from '../../output/messages.ts';

/** The same version as `engines` in package.json. */
const NODE_MIN = 26;
const FREE_BYTES_MIN = 1_000_000_000;
/** With a slower disk, each acknowledgement takes long. */
const SYNC_MS_GOOD = 20;
const LOOPBACK = '127.0.0.1';

export function checkNode({ nodeVersion }: Machine): Finding {
  return Number.parseInt(nodeVersion) >= NODE_MIN
    ? ok('node', nodeVersion)
    : failed('node', nodeVersion, `install Node ${NODE_MIN} or newer`);
}

/** The port must be free, or in use by a broker. */
export async function checkPort(
  machine: Machine,
  port: number,
  flag: '--port' | '--http-port',
  isBrokers: () => Promise<boolean>,
): Promise<Finding> {
  const check = `port ${port}`;
  const problem = await machine.portProblem(LOOPBACK, port);
  if (problem === undefined) return ok(check, 'free');
  if (problem === 'EADDRINUSE' && (await isBrokers())) return ok(check, 'in use by a broker');
  if (problem === 'EADDRINUSE')
    return failed(
      check,
      'in use by a program that is not a broker',
      `stop the program, or use another port with odradek up ${flag} N`,
    );
  return failed(check, `not available: ${problem}`, `use another port with odradek up ${flag} N`);
}

export async function checkFolder(machine: Machine, folder: string): Promise<readonly Finding[]> {
  const path = resolve(folder);
  const facts = await machine.inspect(path);
  if (facts === undefined) return [await checkParent(machine, path)];
  const check = `data folder ${path}`;
  if (!facts.isFolder)
    return [failed(check, 'not a folder', 'choose another one with odradek up --data-dir')];
  if (!facts.isWritable)
    return [
      failed(
        check,
        'not writable by this user',
        'change its owner, or choose another one with --data-dir',
      ),
    ];
  return [
    facts.isOwn
      ? ok(check, 'owned by this user')
      : warning(check, 'owned by another user', 'always run the broker as the same user'),
    facts.lockedBy === undefined
      ? ok('lock', 'no broker uses the folder')
      : ok('lock', `process ${facts.lockedBy} uses the folder`),
    checkFree(facts),
    await checkSync(machine, path),
  ];
}

/** The broker creates a missing folder when it starts. */
async function checkParent(machine: Machine, path: string): Promise<Finding> {
  const check = `data folder ${path}`;
  const parent = dirname(path);
  const facts = parent === path ? undefined : await machine.inspect(parent);
  if (facts === undefined && parent !== path) return checkParent(machine, parent);
  return facts?.isFolder && facts.isWritable
    ? ok(check, 'does not exist yet; odradek up creates it')
    : failed(check, `${parent} is not writable`, 'choose another one with odradek up --data-dir');
}

const checkFree = ({ freeBytes }: FolderFacts): Finding =>
  freeBytes >= FREE_BYTES_MIN
    ? ok('free space', formatBytes(freeBytes))
    : warning('free space', formatBytes(freeBytes), 'delete files, or reduce log.retention.bytes');

async function checkSync(machine: Machine, path: string): Promise<Finding> {
  const check = 'write and flush';
  let times: readonly number[];
  try {
    times = await machine.syncTimesMs(path);
  } catch (error) {
    const reason = messageOf(error);
    return failed(check, reason, 'check the disk: a file could not be written and flushed');
  }
  const median = [...times].sort((a, b) => a - b)[Math.floor(times.length / 2)] ?? 0;
  const found = `${median.toFixed(1)} ms`;
  return median <= SYNC_MS_GOOD
    ? ok(check, found)
    : warning(
        check,
        found,
        'each acknowledgement waits for a flush: use a local SSD, or let the operating system flush, with log.flush.interval.messages',
      );
}
