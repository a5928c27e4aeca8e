/** Starts three Odradek brokers that act as a ZooKeeper ensemble, so that ZooKeeper clients can connect to them. */
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { freePort } from '../support/free-port.ts';
import { MEMBER_IDS, served, type Ensemble, type Member } from './ensemble.ts';

/** `config` contains further settings for all brokers. */
export const startOdradekEnsemble = async (
  folder: string,
  config: Readonly<Record<string, string>> = {},
): Promise<Ensemble> => {
  const ports = new Map<number, number>();
  for (const id of MEMBER_IDS) ports.set(id, await freePort());
  const brokers = await ClusterProcesses.start({
    folder,
    config,
    own: (id) => ({ 'zookeeper.port': String(ports.get(id)) }),
  });
  const members = MEMBER_IDS.map((id): Member => ({
    id,
    port: ports.get(id)!,
    isRunning: () => !brokers.broker(id).hasExited,
    // A broker that does not start exits. Callers notice this with `isRunning`, and find the reason in `log`.
    start: () => void brokers.start(id).catch(() => {}),
    kill: (signal) => brokers.kill(id, signal),
    log: () => brokers.broker(id).stderr,
  }));
  return served({ members, [Symbol.asyncDispose]: () => brokers[Symbol.asyncDispose]() });
};
