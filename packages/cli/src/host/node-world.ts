/**
 * Implements `World` for Node.js. `World` is the interface through which the `odradek` command uses standard streams,
 * signals, files and other processes.
 */

// This import is static, because esbuild would keep an import() of a built-in module in the bundle. In a script with a
// code cache, such a call prints a warning.
import { promises } from 'node:fs';
import { dirname } from 'node:path';
import { tuneHeapGrowth } from './heap-growth.ts';
import { SharedInput } from './shared-input.ts';
import { guarded } from '../output/terminal.ts';
import { OutputClosed } from './world.ts';
import type { Output, World } from './world.ts';

/** 128 plus the number of the signal, as shells report it. */
const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

export function createNodeWorld(version: string, startedMs: number): World {
  const orphaned = new Set<() => void>();
  // A process that was started by child.ts has an IPC channel to its parent, and only the parent would stop it. So it
  // stops by itself when the parent exits, as after a SIGTERM.
  if (process.connected) {
    process.once('disconnect', () => {
      if (orphaned.size === 0) process.exit(EXIT_CODES.SIGTERM);
      for (const terminate of orphaned) terminate();
    });
  }
  const input = new SharedInput(() => process.stdin[Symbol.asyncIterator]());
  return {
    stdin: {
      // Node opens stdin at the first access. `up` does not access it, which saves 10 ms of its start.
      get isTerminal() {
        return process.stdin.isTTY === true;
      },
      [Symbol.asyncIterator]: () => input[Symbol.asyncIterator](),
      unread: (bytes) => input.unread(bytes),
    },
    setEcho: (isOn) => void process.stdin.setRawMode(!isOn),
    stdout: guarded(output(process.stdout)),
    stderr: guarded(output(process.stderr)),
    environment: process.env,
    version,
    onSignal(listener) {
      const listenerFor = (signal: keyof typeof EXIT_CODES) => (): void =>
        listener(EXIT_CODES[signal]);
      const [interrupt, terminate] = [listenerFor('SIGINT'), listenerFor('SIGTERM')];
      process.on('SIGINT', interrupt).on('SIGTERM', terminate);
      orphaned.add(terminate);
      return () => {
        process.off('SIGINT', interrupt).off('SIGTERM', terminate);
        orphaned.delete(terminate);
      };
    },
    onOutputClosed: async (listener) => (await import('./closed-output.ts')).watchOutput(listener),
    onParentExit: async (listener) => (await import('./parent-exit.ts')).watchParent(listener),
    tuneHeapGrowth,
    exit: (code) => process.exit(code),
    monotonicMs: () => performance.now() - startedMs,
    async clientHost(link, tls) {
      return (await import('./client-host.ts')).createSecureClientHost(link, tls);
    },
    readFile(path) {
      return promises.readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return undefined;
        throw error;
      });
    },
    async writeFile(path, text) {
      await promises.mkdir(dirname(path), { recursive: true });
      await promises.writeFile(path, text);
    },
    spawnSelf: async (args) => (await import('./child.ts')).spawnSelf(args),
    isRunning(pid) {
      try {
        return pid > 0 && process.kill(pid, 0);
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === 'EPERM';
      }
    },
    freePorts: async (count) => (await import('./child.ts')).freePorts(count),
    async fetchText(url, timeoutMs) {
      const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
      if (!response.ok) throw new Error(`${url} answered ${response.status}`);
      return response.text();
    },
  };
}

function output(stream: NodeJS.WriteStream): Output {
  let failure: Error | undefined;
  // The error is passed to the callers of `write`. Without a listener it would end the process.
  stream.on('error', (error) => {
    failure = classify(error);
  });
  return {
    isTerminal: stream.isTTY === true,
    get columns() {
      return stream.columns;
    },
    get rows() {
      return stream.rows;
    },
    write(chunk) {
      return new Promise((resolve, reject) => {
        if (failure !== undefined) reject(failure);
        // The callback also reports a closed pipe. The event 'drain' does not.
        else stream.write(chunk, (error) => (error == null ? resolve() : reject(classify(error))));
      });
    },
  };
}

const classify = (error: Error & { readonly code?: string }): Error =>
  error.code === 'EPIPE'
    ? new OutputClosed('the reader has closed the pipe', { cause: error })
    : error;
