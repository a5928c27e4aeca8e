/**
 * Wraps the functions of node:fs that the storage uses, so that tests can replace them. This file uses the callback API
 * of node:fs, because that API is twice as fast as FileHandle for small writes (measured).
 */
import type * as nodeFs from 'node:fs';
import type { BigIntStats, Dirent, StatsFs } from 'node:fs';
import { setImmediate } from 'node:timers';
import type { SyncFs } from './shortcuts.ts';

export type NodeFs = Pick<
  typeof nodeFs,
  | 'open'
  | 'close'
  | 'read'
  | 'writev'
  | 'fstat'
  | 'ftruncate'
  | 'fdatasync'
  | 'fsync'
  | 'stat'
  | 'readdir'
  | 'mkdir'
  | 'rmdir'
  | 'unlink'
  | 'rename'
  | 'link'
  | 'statfs'
  | 'futimes'
>;

export interface QuickFs extends NodeFs {
  /** Runs a shortcut (shortcuts.ts). Returns undefined if it fails, or if synchronous calls must be avoided now. */
  attempt<T>(shortcut: (fs: SyncFs) => T): T | undefined;
}

/** The functions of NodeFs with promises. Appends and reads of open logs call `writeFully` and `readFully` directly. */
export interface Io {
  readonly fs: NodeFs;
  readonly attempt: QuickFs['attempt'];
  /** Resolves in a later turn of the event loop. Await it after a shortcut, because thousands may follow each other. */
  nextTurn(): Promise<void>;
  open(path: string, flags: string | number, mode?: number): Promise<number>;
  close(fd: number): Promise<void>;
  fstat(fd: number): Promise<BigIntStats>;
  ftruncate(fd: number, sizeBytes: number): Promise<void>;
  fdatasync(fd: number): Promise<void>;
  fsync(fd: number): Promise<void>;
  stat(path: string): Promise<BigIntStats>;
  /** Describes the file system of the path. */
  statfs(path: string): Promise<StatsFs>;
  /** Returns the entries with their types. */
  readdir(path: string): Promise<Dirent[]>;
  mkdir(path: string, mode: number): Promise<void>;
  rmdir(path: string): Promise<void>;
  unlink(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  link(from: string, to: string): Promise<void>;
  /** Sets the file's times to now. */
  touch(fd: number): Promise<void>;
  /** Fills `bytes` from `position` on, up to the end of the file. Returns the number of bytes. */
  read(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  /** Writes all chunks. If that fails, `wroteBytes` of the error is the number of written bytes. */
  write(fd: number, chunks: readonly Uint8Array[], position: number): Promise<void>;
}

/** An error of node:fs with its code. */
export type SystemError = NodeJS.ErrnoException & { wroteBytes?: number };

/** A read or write that fails with EINTR or EAGAIN is repeated at most this many times. */
const TRANSIENT_RETRIES_MAX = 1_000;
/** A write that writes no bytes and reports no error is repeated at most this many times. */
const EMPTY_WRITES_MAX = 10;

/** The pauses between the attempts to rename or remove a file on Windows. Together they last ten seconds. */
const BUSY_PAUSES_MS = [10, 20, 50, 100, 200, 500, 1_000, 2_000, 3_000, 3_120];

export function createIo(
  fs: NodeFs & Partial<QuickFs>,
  platform = process.platform,
  pause: Pause = sleep,
): Io {
  let turn: Promise<void> | undefined;
  const patient = (call: (done: Done<void>) => void): Promise<void> =>
    platform === 'win32' ? repeatedWhileBusy(call, pause) : promisified(call);
  return {
    fs,
    attempt: fs.attempt ?? (() => undefined),
    nextTurn: () =>
      (turn ??= new Promise((resolve) =>
        setImmediate(() => {
          turn = undefined;
          resolve();
        }),
      )),
    open: (path, flags, mode) => promisified((done) => fs.open(path, flags, mode, done)),
    close: (fd) => promisified((done) => fs.close(fd, done)),
    fstat: (fd) => promisified((done) => fs.fstat(fd, { bigint: true }, done)),
    ftruncate: (fd, sizeBytes) => promisified((done) => fs.ftruncate(fd, sizeBytes, done)),
    fdatasync: (fd) => promisified((done) => fs.fdatasync(fd, done)),
    fsync: (fd) => promisified((done) => fs.fsync(fd, done)),
    stat: (path) => promisified((done) => fs.stat(path, { bigint: true }, done)),
    statfs: (path) => promisified((done) => fs.statfs(path, done)),
    readdir: (path) => promisified((done) => fs.readdir(path, { withFileTypes: true }, done)),
    mkdir: (path, mode) => promisified((done) => fs.mkdir(path, mode, done)),
    rmdir: (path) => promisified((done) => fs.rmdir(path, done)),
    unlink: (path) => patient((done) => fs.unlink(path, done)),
    rename: (from, to) => patient((done) => fs.rename(from, to, done)),
    link: (from, to) => promisified((done) => fs.link(from, to, done)),
    touch: (fd) => promisified((done) => fs.futimes(fd, new Date(), new Date(), done)),
    read: (fd, bytes, position) => promisified((done) => readFully(fs, fd, bytes, position, done)),
    write: (fd, chunks, position) =>
      promisified((done) => writeFully(fs, fd, chunks, position, done)),
  };
}

export function isErrorOf(error: unknown, ...codes: readonly string[]): error is SystemError {
  return error instanceof Error && codes.includes((error as SystemError).code ?? '');
}

/** Reads until `bytes` is full or the end of the file is reached. */
export function readFully(
  fs: NodeFs,
  fd: number,
  bytes: Uint8Array,
  position: number,
  done: (error: Error | null, length: number) => void,
): void {
  let length = 0;
  let retries = 0;
  const next = (): void =>
    fs.read(fd, bytes, length, bytes.length - length, position + length, onRead);
  const onRead = (error: SystemError | null, readBytes: number): void => {
    if (error !== null) {
      if (isTransient(error) && retries++ < TRANSIENT_RETRIES_MAX) setImmediate(next);
      else done(error, length);
      return;
    }
    length += readBytes;
    if (readBytes === 0 || length === bytes.length) done(null, length);
    else next();
  };
  if (bytes.length === 0) done(null, 0);
  else next();
}

/** Writes all chunks. After a short write it continues with the rest. */
export function writeFully(
  fs: Pick<NodeFs, 'writev'>,
  fd: number,
  chunks: readonly Uint8Array[],
  position: number,
  done: (error: SystemError | null) => void,
): void {
  let left = chunks;
  let leftBytes = 0;
  for (const chunk of chunks) leftBytes += chunk.length;
  let wroteBytes = 0;
  let retries = 0;
  let emptyWrites = 0;
  const next = (): void => fs.writev(fd, left, position + wroteBytes, onWritten);
  const onWritten = (error: SystemError | null, callBytes: number): void => {
    if (error !== null) {
      if (isTransient(error) && retries++ < TRANSIENT_RETRIES_MAX) return void setImmediate(next);
      return done(Object.assign(error, { wroteBytes }));
    }
    wroteBytes += callBytes;
    leftBytes -= callBytes;
    if (leftBytes === 0) return done(null);
    if (callBytes === 0 && ++emptyWrites > EMPTY_WRITES_MAX) {
      return done(
        Object.assign(new Error('the system writes no bytes and reports no error'), {
          code: 'EIO',
          wroteBytes,
        }),
      );
    }
    left = withoutFirst(left, callBytes);
    next();
  };
  if (leftBytes === 0) done(null);
  else next();
}

function withoutFirst(chunks: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let index = 0;
  let skip = bytes;
  for (let chunk = chunks[0]; chunk !== undefined && skip >= chunk.length; chunk = chunks[++index])
    skip -= chunk.length;
  const left = chunks.slice(index);
  if (skip > 0 && left[0] !== undefined) left[0] = left[0].subarray(skip);
  return left;
}

export function isTransient(error: SystemError): boolean {
  return error.code === 'EINTR' || error.code === 'EAGAIN';
}

type Done<T> = (error: Error | null, value?: T) => void;

type Pause = (timeMs: number) => Promise<void>;

const sleep: Pause = (timeMs) => new Promise((resolve) => setTimeout(resolve, timeMs));

/** Windows refuses to replace or remove a file while a virus scanner, an indexer or a backup program has it open. */
async function repeatedWhileBusy(call: (done: Done<void>) => void, pause: Pause): Promise<void> {
  for (const pauseMs of BUSY_PAUSES_MS)
    try {
      return await promisified(call);
    } catch (error) {
      if (!isErrorOf(error, 'EPERM', 'EBUSY', 'EACCES')) throw error;
      await pause(pauseMs);
    }
  return promisified(call);
}

function promisified<T>(call: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => {
      if (error !== null && error !== undefined) reject(error);
      else resolve(value as T);
    });
  });
}
