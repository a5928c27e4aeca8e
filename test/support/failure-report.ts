/**
 * A Vitest reporter that describes each failed test: the error, the seed, the brokers' last log lines, and the command
 * that reruns only that test. It prints these reports at the end of the run, because often only the end of a long
 * output is kept.
 *
 * In a suite a skipped test is a failure, unless it has said that it needs another operating system (systems.ts).
 */
import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import { WITH_LONE_TESTS } from '../../scripts/suites.mjs';
import { ALONE_TAG } from './alone.ts';

/** At most this many reports are printed. Further failures are only counted. */
const FAILURES_SHOWN_MAX = 20;

interface Failure {
  readonly name: string;
  readonly file: string;
  readonly project: string;
  readonly message: string;
  readonly brokerLogs: string;
  /** Undefined if the whole file failed. */
  readonly pattern: string | undefined;
}

const OTHER_SYSTEM = /^needs Linux/;

export class FailureReport implements Reporter {
  readonly #refusesSkipped: boolean;
  #tagsFilter: string | undefined;

  /** `refusesSkipped` must be off in a run that selects tests by name, because Vitest reports the others as skipped. */
  constructor({ refusesSkipped }: { readonly refusesSkipped: boolean }) {
    this.#refusesSkipped = refusesSkipped;
  }

  onInit({ config }: Vitest): void {
    this.#tagsFilter = config.tagsFilter?.join();
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    unhandled: readonly { readonly message?: string }[],
  ): void {
    const tests = modules
      .flatMap((module) => [...module.children.allTests()])
      .filter((test) => !runsInOtherStage(test, this.#tagsFilter));
    const inState = (state: string): number =>
      tests.filter((test) => test.result().state === state).length;
    const failures = modules.flatMap(failuresIn);
    const shown = failures.slice(0, FAILURES_SHOWN_MAX).map(describe);
    if (failures.length > shown.length) shown.push(`and ${failures.length - shown.length} more`);
    shown.push(
      ...unhandled.map(({ message }) => `FAILED  an error that no test has handled: ${message}`),
    );
    const skipped = inState('skipped');
    // Vitest also skips the tests of a file whose set-up has failed. Then the failure is what matters.
    if (this.#refusesSkipped && failures.length === 0) shown.push(...tests.flatMap(refuseSkipped));
    const count = `${inState('passed')} passed, ${failures.length + unhandled.length} failed`;
    process.stdout.write(
      `${['', ...shown, skipped > 0 ? `${count}, ${skipped} skipped` : count].join('\n')}\n`,
    );
  }
}

/** Vitest reports the tests that a filter leaves out as skipped. */
function runsInOtherStage(test: TestCase, tagsFilter: string | undefined): boolean {
  if (!test.tags.includes(ALONE_TAG)) return tagsFilter === ALONE_TAG;
  const isListed = WITH_LONE_TESTS.some((file) => test.module.moduleId.endsWith(`/${file}`));
  return tagsFilter === `!${ALONE_TAG}` && isListed;
}

/** Returns a line for a test that did not run, and makes the run fail unless the test needs another system. */
const refuseSkipped = (test: TestCase): readonly string[] => {
  const result = test.result();
  if (result.state !== 'skipped') return [];
  const isExcused = process.platform !== 'linux' && OTHER_SYSTEM.test(result.note ?? '');
  if (!isExcused) process.exitCode = 1;
  const name = `${relative(process.cwd(), test.module.moduleId)} > ${test.fullName}`;
  const hint = test.tags.includes(ALONE_TAG) ? '. Is its file listed in scripts/suites.mjs?' : '';
  return [`NOT RUN  ${name}: ${result.note ?? `a test may not be skipped${hint}`}`];
};

const failuresIn = (module: TestModule): readonly Failure[] => {
  const file = relative(process.cwd(), module.moduleId);
  const common = { file, project: module.project.name.replace(/ \(.*\)$/, '') };
  const ofFile = module.errors().map((error): Failure => ({
    ...common,
    name: file,
    message: error.message,
    brokerLogs: '',
    pattern: undefined,
  }));
  const failed = [...module.children.allTests('failed')].map((test: TestCase): Failure => ({
    ...common,
    name: `${file} > ${test.fullName}`,
    message: test.result().errors?.[0]?.message ?? 'it failed without an error',
    brokerLogs: test.meta().brokerLogs ?? '',
    pattern: test.fullName.replaceAll(' > ', ' '),
  }));
  return [...ofFile, ...failed];
};

const describe = ({ name, file, project, message, brokerLogs, pattern }: Failure): string => {
  const seed = /\(seed (\d+)\)/.exec(name)?.[1] ?? process.env['TEST_SEED'];
  const rounds = process.env['TEST_ROUNDS'];
  const settings = [`TEST_SEED=${seed ?? process.env['FIXED_SEED']}`];
  if (rounds !== undefined) settings.push(`TEST_ROUNDS=${rounds}`);
  const variables = settings.join(' ');
  const test = pattern === undefined ? '' : ` -t ${quoted(escaped(pattern))}`;
  return [
    `FAILED  ${name}`,
    indented(message),
    ...(brokerLogs === '' ? [] : [indented(brokerLogs)]),
    `  repeat this test: ${variables} npx vitest run --project ${quoted(project)} ${file}${test}\n`,
  ].join('\n');
};

const indented = (text: string): string => text.replaceAll(/^/gm, '  ');
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
const escaped = (text: string): string => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
