/**
 * Runs tests in a web worker with Vitest's own runner, so test files can use the normal `describe`, `it` and `expect`.
 * The worker sends the results to the page that started it. The page then reports each result as a separate test.
 */
import { startTests } from 'vitest/internal/browser';

export interface WorkerOutcome {
  /** The names from the outermost `describe` to the test. */
  readonly path: readonly string[];
  readonly state: 'passed' | 'failed' | 'skipped';
  readonly errors: readonly string[];
}

interface Thrown {
  readonly message?: string;
  readonly stack?: string;
}

interface Task {
  readonly type: 'test' | 'suite';
  readonly name: string;
  readonly tasks?: readonly Task[];
  readonly result?: {
    readonly state?: string;
    readonly errors?: readonly Thrown[];
  };
}

/** As for the tests in a page. Hundreds of flushes take long while other tests use the disk. */
const TIMEOUT_MS = 120_000;

/** Runs in the worker: imports the tests with `load`, runs them, and sends the results. */
export async function runTests(load: () => Promise<unknown>): Promise<void> {
  const config = {
    root: '/',
    setupFiles: [],
    name: 'worker',
    passWithNoTests: false,
    testNamePattern: undefined,
    allowOnly: false,
    sequence: { shuffle: false, concurrent: false, seed: 1, hooks: 'stack', setupFiles: 'list' },
    chaiConfig: undefined,
    maxConcurrency: 1,
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
    retry: 0,
    includeTaskLocation: false,
    diffOptions: undefined,
    tags: [],
    tagsFilter: undefined,
    strictTags: false,
    mergeReportsLabel: undefined,
    fileParallelism: false,
    snapshotOptions: { expand: false },
    expect: {},
  };
  // The runner and `expect` need this.
  Object.assign(globalThis, {
    __vitest_worker__: { config, filepath: '/worker', providedContext: {}, ctx: {} },
  });
  try {
    const files = (await startTests(['/worker'], {
      config,
      pool: 'worker',
      importFile: load,
    } as unknown as Parameters<typeof startTests>[1])) as unknown as readonly Task[];
    postMessage(files.flatMap((file) => outcomesOf(file, [])));
  } catch (error) {
    const errors = [error instanceof Error ? describe(error) : String(error)];
    postMessage([{ path: ['the worker'], state: 'failed', errors }]);
  }
}

function outcomesOf(task: Task, above: readonly string[]): WorkerOutcome[] {
  const path = task.name === '/worker' ? above : [...above, task.name];
  const errors = (task.result?.errors ?? []).map(describe);
  if (task.type === 'test') {
    const state = task.result?.state === 'pass' ? 'passed' : 'failed';
    return [{ path, state, errors }];
  }
  const below = (task.tasks ?? []).flatMap((it) => outcomesOf(it, path));
  return errors.length === 0 ? below : [...below, { path, state: 'failed', errors }];
}

/** In Safari the stack does not contain the message. */
const describe = ({ message = 'failed', stack = '' }: Thrown): string =>
  stack.includes(message) ? stack : `${message}\n${stack}`;

/** Runs in the page: waits for the results. */
export function outcomesFrom(worker: Worker): Promise<readonly WorkerOutcome[]> {
  return new Promise((resolve) => {
    worker.addEventListener('message', ({ data }: MessageEvent<readonly WorkerOutcome[]>) => {
      worker.terminate();
      resolve(data);
    });
    worker.addEventListener('error', ({ message }) =>
      resolve([{ path: ['the worker'], state: 'failed', errors: [message] }]),
    );
  });
}
