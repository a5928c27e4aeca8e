/** Reads the resident memory of a process from /proc. */
import { readFileSync } from 'node:fs';
import { needsLinux } from './systems.ts';

export const residentBytesOf = (pid: number): number => {
  needsLinux('/proc');
  const match = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  if (match === null) throw new Error(`the process ${pid} has ended`);
  return Number(match[1]) * 1024;
};

/** Watches the resident memory of a process. `stop` returns its peak in bytes, and throws if the process has ended. */
export const watchMemory = (pid: number): { stop(): number } => {
  let peak = residentBytesOf(pid);
  const timer = setInterval(() => {
    try {
      peak = Math.max(peak, residentBytesOf(pid));
    } catch {
      clearInterval(timer);
    }
  }, 20);
  return {
    stop() {
      clearInterval(timer);
      return Math.max(peak, residentBytesOf(pid));
    },
  };
};
