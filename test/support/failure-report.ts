/**
 * A Vitest reporter that describes each failed test: the error, the seed, the brokers' last log lines, and the command
 * that reruns only that test. It prints these reports at the end of the run, because often only the end of a long
 * output is kept.
 */
import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule } from 'vitest/node';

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

export class FailureReport implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const inState = (state: string): number =>
      tests.filter((test) => test.result().state === state).length;
    const failures = modules.flatMap(failuresIn);
    const shown = failures.slice(0, FAILURES_SHOWN_MAX).map(describe);
    if (failures.length > shown.length) shown.push(`and ${failures.length - shown.length} more`);
    const skipped = inState('skipped');
    const count = `${inState('passed')} passed, ${failures.length} failed`;
    process.stdout.write(
      `${['', ...shown, skipped > 0 ? `${count}, ${skipped} skipped` : count].join('\n')}\n`,
    );
  }
}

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
  const variables = `TEST_SEED=${seed ?? process.env['COMMIT_SEED']}`;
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
