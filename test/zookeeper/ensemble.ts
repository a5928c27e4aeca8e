/**
 * An ensemble is a group of three servers that speak ZooKeeper's protocol. Tests and benchmarks control an ensemble
 * through the interface in this file, so that the same code runs against Odradek (ensemble-odradek.ts) and Apache
 * ZooKeeper (ensemble-apache.ts).
 */
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { until } from '../support/until.ts';

/** The root of the repository. The path also holds for a bundle, if its folder is directly below .cache/. */
export const ROOT = fileURLToPath(new URL('../../', import.meta.url));
export const HOST = '127.0.0.1';
export const MEMBER_IDS = [1, 2, 3] as const;
const ANSWER_TIMEOUT_MS = 5_000;

/** A server of an ensemble. It keeps its port and its data when it starts again. */
export interface Member {
  readonly id: number;
  readonly port: number;
  /** The port for clients that use TLS, if the server has one. */
  readonly securePort?: number | undefined;
  isRunning(): boolean;
  /** Starts the process again, and returns at once. `whenServing` waits until the server is ready. */
  start(): void;
  /** Sends the signal, and waits until the process has exited. */
  kill(signal: 'SIGKILL' | 'SIGTERM'): Promise<void>;
  /** Returns the log of the latest process. */
  log(): string;
}

export interface Ensemble extends AsyncDisposable {
  readonly members: readonly Member[];
}

/** The addresses of the members, as ZooKeeper's clients expect them. */
export const hostsOf = (members: readonly Member[]): string =>
  members.map(({ port }) => `${HOST}:${port}`).join();

/** Resolves to "leader" or "follower", or to undefined if the member does not serve clients. */
export const modeOf = ({ port }: Member): Promise<string | undefined> =>
  new Promise((resolve) => {
    let answer = '';
    const socket = connect(port, HOST, () => socket.write('srvr'));
    socket.setEncoding('utf8').setTimeout(ANSWER_TIMEOUT_MS, () => socket.destroy());
    socket.on('data', (text: string) => (answer += text));
    // 'close' follows every error.
    socket.on('error', () => {});
    socket.on('close', () => resolve(/^Mode: (leader|follower)$/m.exec(answer)?.[1]));
  });

/** Waits until one member leads and all others follow. Resolves to the leader. */
export const whenServing = async ({ members }: Ensemble): Promise<Member> => {
  let leaders: readonly Member[] = [];
  await until(async () => {
    const ended = members.find((it) => !it.isRunning());
    if (ended !== undefined) throw new Error(`server ${ended.id} has exited:\n${ended.log()}`);
    const modes = await Promise.all(members.map(modeOf));
    leaders = members.filter((_, at) => modes[at] === 'leader');
    return leaders.length === 1 && !modes.includes(undefined);
  });
  return leaders[0]!;
};

/** Resolves to the ensemble when it serves clients. If it never does, its processes are ended. */
export const served = async (ensemble: Ensemble): Promise<Ensemble> => {
  try {
    await whenServing(ensemble);
    return ensemble;
  } catch (error) {
    await ensemble[Symbol.asyncDispose]();
    throw error;
  }
};
