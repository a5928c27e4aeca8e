/**
 * `odradek doctor`: checks the local setup and the connection to the brokers, and suggests how to fix the problems that
 * it finds. The checks run one after another, and the exit code is 1 if any of them fails.
 */
import type { ClientOptions } from '../../connection/connect-options.ts';
import { readAccess } from '../../connection/connect.ts';
import type { Finding } from './finding.ts';
import { checkFolder, checkNode, checkPort } from './local.ts';
import { createMachine } from './machine.ts';
import type { Machine } from './machine.ts';
import { checkBrokers, checkClock, checkWebSocket, clusterOf } from './remote.ts';
import type { Remote } from './remote.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { styleFor } from '../../output/style.ts';
import { writeJson } from '../../output/table.ts';
import { EXIT_FAILURE, EXIT_OK, Interrupted } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface DoctorOptions extends ClientOptions {
  readonly dataDir?: string;
  readonly httpPort: number;
}

const LOOPBACK = new Set(['127.0.0.1', 'localhost', '::1']);
const DATA_FOLDER_DEFAULT = '.odradek';

export async function doctor(
  world: World,
  options: DoctorOptions,
  machine: Machine = createMachine(),
): Promise<number> {
  const access = await readAccess(world, options);
  const remote: Remote = { world, machine, access, httpPort: options.httpPort };
  let interrupted: number | undefined;
  const removeListener = world.onSignal((exitCode) => (interrupted = exitCode));
  const findings: Finding[] = [];
  try {
    for await (const finding of allFindings(remote, options)) {
      if (interrupted !== undefined) throw new Interrupted(interrupted);
      findings.push(finding);
      if (options.json) await writeJson(world, [finding]);
      else await printFinding(world, finding);
    }
  } finally {
    removeListener();
  }
  const [bad, doubtful] = (['failed', 'warning'] as const).map(
    (status) => findings.filter((each) => each.status === status).length,
  );
  if (!options.json)
    await printMessage(
      world,
      bad === 0 && doubtful === 0
        ? 'no problems found'
        : `${plural(bad ?? 0, 'failure')}, ${plural(doubtful ?? 0, 'warning')}`,
    );
  return bad === 0 ? EXIT_OK : EXIT_FAILURE;
}

async function* allFindings(
  remote: Remote,
  options: DoctorOptions,
): AsyncGenerator<Finding, void, undefined> {
  const { world, machine, httpPort } = remote;
  const { endpoints, link, tls } = remote.access;
  yield { check: 'odradek', status: 'ok', found: world.version };
  yield checkNode(machine);
  // Ports and the data folder are checked only for a broker on this machine.
  const here = endpoints.find(({ host }) => LOOPBACK.has(host));
  if (here !== undefined) {
    const kafkaPort = link.kind === 'tcp' ? here.port : undefined;
    if (kafkaPort !== undefined)
      yield await checkPort(machine, kafkaPort, '--port', () => answers(remote, kafkaPort));
    yield await checkPort(machine, httpPort, '--http-port', async () =>
      tls === undefined ? hasHealth(remote) : (await checkWebSocket(remote)).status === 'ok',
    );
    yield* await checkFolder(
      machine,
      options.dataDir ?? world.environment['ODRADEK_DATA_DIR'] ?? DATA_FOLDER_DEFAULT,
    );
  }
  const reached = await checkBrokers(remote);
  yield* reached;
  if (reached.some(({ status }) => status === 'ok')) {
    yield await checkWebSocket(remote);
    // With TLS, the broker reports its time only over HTTPS, for which this check has no certificates.
    if (tls === undefined) yield await checkClock(remote);
  }
}

async function answers({ access }: Remote, port: number): Promise<boolean> {
  const endpoints = access.endpoints.filter((each) => each.port === port);
  const cluster = clusterOf({ ...access, endpoints });
  try {
    await cluster.metadata({ topics: [] });
    return true;
  } catch {
    return false;
  } finally {
    cluster.close();
  }
}

const HEALTH_TIMEOUT_MS = 2000;

const hasHealth = ({ world, httpPort }: Remote): Promise<boolean> =>
  world.fetchText(`http://127.0.0.1:${httpPort}/healthz`, HEALTH_TIMEOUT_MS).then(
    (text) => text.trim() === 'ok',
    () => false,
  );

async function printFinding(
  world: World,
  { check, status, found, advice }: Finding,
): Promise<void> {
  const { green, yellow, red } = styleFor(world, world.stdout);
  const mark = { ok: green('ok     '), warning: yellow('warning'), failed: red('FAILED ') }[status];
  await world.stdout.write(
    `${mark}  ${check}: ${found}\n${advice === undefined ? '' : `         ${advice}\n`}`,
  );
}
