/** A server in a process of its own, which prints one line of JSON when it listens. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { environment } from '../../installations/installation.ts';
import { keepLog } from '../../support/broker-logs.ts';
import { killOnExit } from '../../support/broker-process.ts';

export interface ServerProcess<Printed> extends AsyncDisposable {
  readonly printed: Printed;
  /** Sends SIGTERM, and resolves with the exit code. */
  stop(): Promise<number | null>;
}

/** Rejects with the exit code and the log if the process ends first. */
export async function startServerProcess<Printed>(
  cwd: string,
  args: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Promise<ServerProcess<Printed>> {
  const child = spawn(process.execPath, args, { cwd, env: { ...environment(), ...variables } });
  killOnExit(child);
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
  keepLog(args.join(' '), () => log.trimEnd().split('\n'));
  const exited = once(child, 'close').then(([code]) => code as number | null);
  const stop = (): Promise<number | null> => (child.kill(), exited);
  const line = await new Promise<string>((resolve, reject) => {
    createInterface(child.stdout).on('line', (it) => it.startsWith('{') && resolve(it));
    void exited.then((code) => reject(new Error(`exit code ${code}: ${log}`)));
  });
  return {
    printed: JSON.parse(line),
    stop,
    [Symbol.asyncDispose]: async () => void (await stop()),
  };
}
