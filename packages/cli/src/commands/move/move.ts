/**
 * `odradek move`: copies topics and consumer groups to another cluster, and keeps the copies up to date until the user
 * agrees to switch over. The command then pauses the topics in the old cluster, so that their producers and consumer
 * groups wait, and copies the remaining data. Finally, it tells the user how to replace the old broker with a gateway
 * to the new cluster.
 */
import { Move } from '@odradek/client/move';
import type { Cluster } from '@odradek/client';
import { openCluster, readAccess } from '../../connection/connect.ts';
import type { Access } from '../../connection/connect.ts';
import { explainSecurity } from '../../connection/explain-security.ts';
import { interruptible } from '../../host/interruption.ts';
import { firstLine, plural, printMessage } from '../../output/messages.ts';
import { Progress } from '../../output/progress.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface MoveCommandOptions {
  readonly to: string;
  readonly from?: string;
  readonly groups: string;
  readonly toConfig?: string;
  readonly fromConfig?: string;
  readonly yes?: boolean;
  readonly timeout?: number;
}

const CLIENT_ID = 'odradek-move';
const SWITCH = 'switch';
const KAFKA_PORT = 9092;

export function move(
  world: World,
  topics: readonly string[],
  { to, from, toConfig, fromConfig, groups, yes = false, timeout }: MoveCommandOptions,
): Promise<number> {
  const own = { ...(timeout !== undefined && { timeout }) };
  return interruptible(world, async (signal) => {
    const sourceAccess = await readAccess(world, {
      ...own,
      ...(from !== undefined && { brokers: from }),
      ...(fromConfig !== undefined && { commandConfig: fromConfig }),
    });
    const targetAccess = await readAccess(world, {
      ...own,
      brokers: to,
      ...(toConfig !== undefined && { commandConfig: toConfig }),
    });
    const source = await connected(sourceAccess);
    try {
      const target = await connected(targetAccess);
      try {
        const moving = await Move.start(source, target, {
          topics,
          isWanted: matcherOf(groups),
          notify: (text) => void printMessage(world, text).catch(() => {}),
          signal,
        });
        await followAndSwitch(world, moving, yes);
        await printNextSteps(world, moving, sourceAccess, to);
        await moving.close();
        return EXIT_OK;
      } finally {
        target.close();
      }
    } finally {
      source.close();
    }
  });
}

async function connected(access: Access): Promise<Cluster> {
  const cluster = openCluster(access, CLIENT_ID);
  try {
    await cluster.metadata({ topics: [] });
    return cluster;
  } catch (error) {
    cluster.close();
    throw explainSecurity(error, access);
  }
}

/** Group ids, in which * stands for any text. */
export function matcherOf(patterns: string): (groupId: string) => boolean {
  const expressions = patterns
    .split(',')
    .map((it) =>
      it.trim().replaceAll(/[.*+?^${}()|[\]\\]/g, (sign) => (sign === '*' ? '.*' : `\\${sign}`)),
    )
    .map((it) => new RegExp(`^${it}$`, 's'));
  return (groupId) => expressions.some((it) => it.test(groupId));
}

type Moving = Pick<
  Move,
  'follow' | 'switchOver' | 'recordCount' | 'groupCount' | 'lag' | 'isCaughtUp'
>;

export async function followAndSwitch(
  world: World,
  moving: Moving,
  isAgreed: boolean,
): Promise<void> {
  const progress = new Progress(world);
  const show = (): false => {
    progress.update(() => `copied ${moving.recordCount} records, ${moving.lag ?? '?'} are left`);
    return false;
  };
  await moving.follow(() => show() || moving.isCaughtUp);
  await progress.end();
  await printMessage(
    world,
    `copied ${plural(moving.recordCount, 'record')} and ${plural(moving.groupCount, 'group')}; new ones follow`,
  );
  if (!isAgreed && !(await isSwitchWanted(world, moving))) {
    await printMessage(
      world,
      'the copy follows the source until you stop this command; start it with --yes to switch',
    );
    await moving.follow(() => false);
  }
  await printMessage(
    world,
    'switching: the topics at the source are paused, and the rest is copied',
  );
  await moving.switchOver();
}

/**
 * Asks the user whether to switch. The copy goes on until there is an answer. Without a terminal there is no question,
 * and the answer is no.
 */
async function isSwitchWanted(world: World, moving: Moving): Promise<boolean> {
  if (!world.stdin.isTerminal || !world.stderr.isTerminal) return false;
  await world.stderr.write(
    `The switch pauses the topics at the source until a gateway takes its address.\ntype ${SWITCH} to begin: `,
  );
  let answer: string | undefined;
  const reading = firstLine(world).then((line) => (answer = line));
  reading.catch(() => (answer = ''));
  await moving.follow(() => answer !== undefined);
  return answer === SWITCH;
}

async function printNextSteps(
  world: World,
  moving: Move,
  { endpoints }: Access,
  to: string,
): Promise<void> {
  const { host, port } = endpoints[0] ?? { host: '127.0.0.1', port: KAFKA_PORT };
  const steps = moving.hasApp
    ? `Stop the app's servers now, and start them in front of the target:
  startGateway({ app, brokers: '${to}' })
  or: odradek gateway --app FILE --brokers ${to}`
    : `Stop the broker at ${host}:${port} now, and start a gateway at its address:
  odradek gateway --brokers ${to} --host ${host} --port ${port} --http-port 9094`;
  const ofFiles = moving.fileStores.map(
    (store) => `The files of the rooms are still in ${store}: do not delete it.
Give the new servers that store, or a copy from \`odradek files copy\`, as odradek.files.store.`,
  );
  await printMessage(
    world,
    `All records and ${plural(moving.groupCount, 'group')} are at ${to}.

${[steps, ...ofFiles].join('\n\n')}

To stay with the old broker instead, for each topic:
  odradek topic alter TOPIC --unset odradek.paused`,
  );
}
