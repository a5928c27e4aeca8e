/**
 * Defines `World`, the interface through which the `odradek` command accesses its environment, such as streams, signals
 * and files. Tests use a fake implementation (testing/fake-world.ts).
 */
import type { ClientHost } from '@odradek/client';
import type { ClientSecurity } from '@odradek/node';

export interface Output {
  /**
   * Resolves when more can be written. Rejects if the reader has closed the pipe. On a terminal, control characters are
   * escaped unless they are marked with `control` (terminal.ts).
   */
  write(chunk: string | Uint8Array): Promise<void>;
  readonly isTerminal: boolean;
  /** The size of the terminal. Undefined if the output is not a terminal. */
  readonly columns: number | undefined;
  readonly rows: number | undefined;
}

/** How the client connects to brokers. Their addresses have a host and a port in both cases. */
export type Link =
  | { readonly kind: 'tcp' }
  | { readonly kind: 'websocket'; readonly path: string; readonly secure: boolean };

export interface World {
  readonly stdin: AsyncIterable<Uint8Array> & {
    readonly isTerminal: boolean;
    /** Puts bytes back that were read too early. The next reader gets them first. */
    unread(bytes: Uint8Array): void;
  };
  /** Sets whether the terminal behind stdin shows what the user types. If not, Ctrl-C arrives as a character. */
  setEcho(isOn: boolean): void;
  readonly stdout: Output;
  readonly stderr: Output;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly version: string;
  /**
   * Calls `listener` at SIGINT and SIGTERM with the matching exit code. Returns a function that removes the listener.
   */
  onSignal(listener: (exitCode: number) => void): () => void;
  /**
   * Calls `listener` when the reader has closed the pipe, if the system can detect this without a write. Returns a
   * function that removes the listener.
   */
  onOutputClosed(listener: () => void): Promise<() => void>;
  /**
   * Calls `listener` when the parent process has exited, if this can be detected. Returns a function that removes the
   * listener.
   */
  onParentExit(listener: () => void): Promise<() => void>;
  /** Reduces the garbage collections of a long-running process. Returns a function that restores the default. */
  tuneHeapGrowth(): () => void;
  isRunning(pid: number): boolean;
  /** Ends the process at once. */
  exit(code: number): void;
  monotonicMs(): number;
  /** Loads the client when it is first needed. `up` does not need it. */
  clientHost(link: Link, tls?: ClientSecurity['tls']): Promise<ClientHost>;
  /** Returns undefined if the file does not exist. */
  readFile(path: string): Promise<string | undefined>;
  /** Replaces the whole file, and creates missing folders. */
  writeFile(path: string, text: string): Promise<void>;
  /** Runs this command in another process. */
  spawnSelf(args: readonly string[]): Promise<Child>;
  /** Finds `count` consecutive free ports, and returns the first one. */
  freePorts(count: number): Promise<number>;
  /** Returns the body of an HTTP response. Rejects after the timeout. */
  fetchText(url: string, timeoutMs: number): Promise<string>;
}

/** A process that was started. Its output streams end when it exits. */
export interface Child {
  readonly pid: number;
  readonly stdout: AsyncIterable<Uint8Array>;
  readonly stderr: AsyncIterable<Uint8Array>;
  readonly exited: Promise<ChildExit>;
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

export interface ChildExit {
  readonly code: number | null;
  readonly signal: string | null;
  /** Set if the process could not be started. */
  readonly error?: Error;
}

export const EXIT_OK = 0;
export const EXIT_FAILURE = 1;
export const EXIT_USAGE = 2;

/** The arguments are invalid: exit code 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** The reader of stdout has closed the pipe, as `head` does. The command ends without a message. */
export class OutputClosed extends Error {
  override readonly name = 'OutputClosed';
}

/** A signal ended the command before its work was done. The exit code is 130 or 143. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
  readonly exitCode: number;
  constructor(exitCode: number) {
    super('interrupted');
    this.exitCode = exitCode;
  }
}
