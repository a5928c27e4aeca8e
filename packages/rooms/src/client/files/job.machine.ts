/** Background work for the files of a device, such as uploading. It runs in steps, one at a time, and each step says when the next is due. */
import type { Machine } from '@odradek/client/lifecycle';

const always = {
  'job.started': 'running',
  'job.stopped': 'stopped',
  'work.arrived': 'ignored',
  'step.ended': 'ignored',
  'step.failed': 'ignored',
  'time.elapsed': 'ignored',
} as const;

export const jobMachine: Machine<
  'stopped' | 'running' | 'behind' | 'resting' | 'retrying',
  keyof typeof always,
  'run' | 'pause' | 'abort'
> = {
  id: 'fileJob',
  initial: 'stopped',
  states: {
    /** The job is not wanted, for example because the device is offline or another tab leads. */
    stopped: { entry: 'abort', on: always },
    /** A step runs. A new start aborts it. */
    running: {
      entry: 'run',
      on: {
        ...always,
        'work.arrived': 'behind',
        'step.ended': 'resting',
        'step.failed': 'retrying',
      },
    },
    /** Work has arrived during the step, so another step follows at once. */
    behind: { on: { ...always, 'step.ended': 'running', 'step.failed': 'retrying' } },
    /** The job waits for work. It has a timer only if the last step has asked for one. */
    resting: {
      entry: 'pause',
      on: { ...always, 'work.arrived': 'running', 'time.elapsed': 'running' },
    },
    /** The last step has failed. The pause grows with each failure, and new work does not shorten it. */
    retrying: { entry: 'pause', on: { ...always, 'time.elapsed': 'running' } },
  },
};
