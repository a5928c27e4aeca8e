/**
 * When a broker finds that its data folder is locked, it uses the process id of the lock's owner to check whether the
 * owner is still running. But a process id is valid only within a scope: one boot of one machine and, on Linux, one PID
 * namespace. For example, two brokers in different containers may share a folder and both have process id 1. This
 * module identifies the scope of a process, so that the broker can tell whether it is in the same scope as the owner.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname, uptime } from 'node:os';

export interface PidScope {
  /** The host name, for error messages. Containers have their own host names. */
  readonly host: string;
  /** An id that changes when the machine restarts. '' if the system has none. */
  readonly boot: string;
  /** The PID namespace. '' if the system has none. */
  readonly namespace: string;
}

export const ownPidScope = (): PidScope => ({
  host: hostname(),
  boot: orEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()),
  namespace: orEmpty(() => readlinkSync('/proc/self/ns/pid')),
});

export const isSameScope = (left: PidScope, right: PidScope): boolean =>
  left.boot === right.boot &&
  left.namespace === right.namespace &&
  // The ids of the kernel are sufficient. The host name of a container may change when it restarts.
  (left.boot !== '' || left.host === right.host);

export const machineStartedMs = (): number => Date.now() - uptime() * 1_000;

function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}
