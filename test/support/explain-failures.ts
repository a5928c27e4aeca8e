/**
 * Adds the last log lines of the brokers to the report of a failed test. Vitest loads this file for all system tests
 * (vitest.config.ts).
 */
import { afterEach } from 'vitest';
import { forgetLogs, lastLogLines } from './broker-logs.ts';

declare module 'vitest' {
  interface TaskMeta {
    brokerLogs?: string;
  }
}

// One process runs many test files. The brokers of the previous file say nothing about this one.
forgetLogs();

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') task.meta.brokerLogs = await lastLogLines();
});
