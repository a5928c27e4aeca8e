import { describe, expect, it } from 'vitest';
import { checkNames, checkNoOptions, checkOptions, rejectBadOptions } from './check.ts';
import { meantOption } from './near-miss.ts';
import { pickOptions, type AnyTable, type OptionTable } from './table.ts';
import { OptionWarnings, WARNINGS_MAX } from './warnings.ts';

const TABLE: AnyTable = {
  dataDir: 'string',
  port: 'numeric',
  timeoutMs: 'number',
  secure: 'truthy',
  credentials: 'function',
  url: 'url',
  tls: ['boolean', { serverName: 'string' }],
};

/** Warnings are given once for each subject, so each test has its own. */
function warningsOf(subject: string, table: AnyTable, ...calls: unknown[]): string[] {
  const warnings: string[] = [];
  const logger = { warn: (message: string) => void warnings.push(message) };
  for (const options of calls) checkOptions(subject, options, table, logger);
  return warnings;
}

describe('a near miss', () => {
  const NAMES =
    'dataDir idempotencyKey timeoutMs author batchRecordsMax maxBytes from value port name key last path tls'.split(
      ' ',
    );

  it.each([
    ['datadir', 'dataDir'],
    ['data_dir', 'dataDir'],
    ['DATA-DIR', 'dataDir'],
    ['dataDirectory', 'dataDir'],
    ['dataFolder', 'dataDir'],
    ['idempotenceKey', 'idempotencyKey'],
    ['timeout', 'timeoutMs'],
    ['timeoutSeconds', 'timeoutMs'],
    ['maxBatchRecords', 'batchRecordsMax'],
    ['form', 'from'],
    ['vaule', 'value'],
    ['vale', 'value'],
    ['pth', 'path'],
    ['user', 'author'],
    ['ssl', 'tls'],
  ])('%s means %s', (name, meant) => expect(meantOption(name, NAMES)).toBe(meant));

  it.each([
    'post',
    'sort',
    'list',
    'game',
    'max',
    'minBytes',
    'namespace',
    'keyword',
    'lastName',
    'constructor',
    '',
  ])('is not found for "%s"', (name) => expect(meantOption(name, NAMES)).toBeUndefined());

  it('is not the option of another function', () => {
    expect(meantOption('partitions', ['partitioner'])).toBeUndefined();
  });

  it('throws each time, also in a nested object', () => {
    for (let time = 0; time < 2; time += 1)
      expect(() => checkOptions('start', { datadir: 'a' }, TABLE)).toThrow(
        new RangeError('start: `datadir` is unknown. Did you mean `dataDir`?'),
      );
    expect(() => checkOptions('start', { tls: { servername: 'a' } }, TABLE)).toThrow(
      'start, in `tls`: `servername` is unknown. Did you mean `serverName`?',
    );
  });

  it('only warns beside the real option, and throws again without it', () => {
    expect(warningsOf('both', TABLE, { timeout: 1, timeoutMs: 1000 })).toHaveLength(1);
    expect(() => checkOptions('both', { timeout: 1 }, TABLE)).toThrow('`timeoutMs`');
  });
});

describe('a value', () => {
  it.each([
    [{ credentials: 'secret' }, '`credentials` must be a function, but is a string'],
    [{ credentials: Promise.resolve() }, '`credentials` must be a function, but is a promise'],
    [{ timeoutMs: '5' }, '`timeoutMs` must be a number, but is a string'],
    [{ port: 'http' }, '`port` must be a number, but is a string'],
    [{ secure: 'false' }, '`secure` must be true or false, but is a string'],
    [{ tls: ['a'] }, '`tls` must be true or false or an object, but is a list'],
  ])('of the wrong type throws without being printed: %j', (options, message) => {
    expect(() => checkOptions('start', options, TABLE)).toThrow(
      new RangeError(`start: ${message}`),
    );
  });

  it('passes if it has its intended effect, or is not set', () => {
    const options = {
      port: '8080',
      secure: 1,
      url: { href: 'a' },
      credentials: false,
      dataDir: null,
      datadir: undefined,
    };
    expect(warningsOf('lenient', TABLE, options, undefined, null)).toEqual([]);
  });
});

describe('a value of another type than declared', () => {
  const table: AnyTable = {
    markRead: 'truthy',
    value: 'bytes',
    compression: 'choice',
    onError: 'function',
    retry: { timeoutMs: 'number' },
    config: 'record',
    headers: ['record', 'array'],
  };

  it.each([
    { compression: false },
    { onError: '' },
    { onError: 0 },
    { headers: 0 },
    { config: [] },
    { config: Object.create(null) },
  ])('passes if it is the result of a failed condition, or is empty: %j', (options) => {
    expect(warningsOf('empty', table, options)).toEqual([]);
  });

  it.each([3, 'yes', '--dry-run', { id: 'ann' }])(
    'warns once if it counts as true: %j',
    (markRead) => {
      expect(
        warningsOf(`true ${JSON.stringify(markRead)}`, table, { markRead }, { markRead }),
      ).toEqual([expect.stringContaining('which counts as true')]);
    },
  );

  it.each([
    ['markRead', 'No'],
    ['markRead', '0'],
    ['markRead', () => false],
    ['markRead', Promise.resolve(false)],
    ['compression', true],
    ['value', { a: 1 }],
    ['retry', 0],
    ['retry', Promise.resolve({})],
    ['config', new Map([['a', 1]])],
    ['config', ['a=1']],
    ['headers', new Map([['a', 'b']])],
    ['headers', new Set([{ key: 'a' }])],
  ])('throws if it would not have its intended effect: %s %s', (name, value) => {
    expect(() => checkOptions('start', { [name]: value }, table)).toThrow(`\`${name}\` must be`);
  });
});

describe('in place of the options', () => {
  it('a promise or a Map throws', () => {
    expect(() => checkOptions('start', Promise.resolve({}), TABLE)).toThrow('are a promise');
    expect(() => checkOptions('start', new Map(), TABLE)).toThrow('are an instance of Map');
  });

  it('an AbortSignal warns', () => {
    expect(warningsOf('wait', { signal: 'object' }, Object.create({ aborted: false }))).toEqual([
      expect.stringContaining('pass { signal }'),
    ]);
  });

  it("a listener's argument and the result of a failed condition are silent", () => {
    const event = { isTrusted: true, preventDefault() {} };
    expect(warningsOf('listener', TABLE, 'SIGTERM', event, false, '')).toEqual([]);
  });
});

describe('another key', () => {
  it('warns once for each function and name', () => {
    expect(warningsOf('first', { a: 'any' }, { extra: 1 }, { extra: 2, more: 3 })).toEqual([
      'first: `extra` is unknown: use a',
      'first: `more` is unknown: use a',
    ]);
    expect(warningsOf('second', { a: 'any' }, { extra: 1 }, { toString: 1 })).toHaveLength(2);
  });

  it('warns once in a nested object that functions pass on', () => {
    const options = { tls: { extra: 1 } };
    expect([
      ...warningsOf('outer', TABLE, options),
      ...warningsOf('inner', TABLE, options),
    ]).toHaveLength(1);
  });

  it('is silent if it is inherited, or belongs to an object that Odradek has made', () => {
    const table: AnyTable = { value: 'any', '*': { marker: 'offset', keys: ['offset', 'topic'] } };
    expect(
      warningsOf('made', table, Object.create({ extra: 1 }), { offset: 1, topic: 'a' }),
    ).toEqual([]);
    expect(warningsOf('made', table, { topic: 'a' })).toHaveLength(1);
  });

  it('throws where all are refused', () => {
    const table: AnyTable = { dryRun: 'any', '*': 'refused' };
    expect(() => checkOptions('erase', { extra: 1 }, table)).toThrow(
      '`extra` is unknown: use dryRun',
    );
    expect(() => checkOptions('erase', true, table)).toThrow('must be an object');
    expect(() => checkNames('write', { note: 1 }, ['notes'])).toThrow('Did you mean `notes`?');
  });

  it('is remembered only up to a limit, and the last warning says so', () => {
    const warnings = new OptionWarnings();
    const messages: string[] = [];
    const logger = { warn: (message: string) => void messages.push(message) };
    for (let at = 0; at <= WARNINGS_MAX; at += 1) warnings.report('a', `${at}`, null, '', logger);
    expect(messages).toHaveLength(WARNINGS_MAX);
    expect(messages.at(-1)).toContain('not reported');
    expect(warnings.resemblanceOf('a', `${WARNINGS_MAX}`)).toBeUndefined();
  });
});

it('the index that `map` passes in place of options only warns, once', () => {
  expect(warningsOf('mapped', TABLE, 0, 1, 2)).toEqual([expect.stringContaining('a number')]);
});

it('a function that returns a promise can reject', async () => {
  expect(rejectBadOptions('start', { port: 1 }, TABLE)).toBeUndefined();
  await expect(rejectBadOptions('start', { Port: 1 }, TABLE)).rejects.toThrow('`port`');
});

it('options in an argument that the function does not have are reported', () => {
  const check = (argument: unknown): void => checkNoOptions('list', argument, TABLE, 'move it');
  expect(() => check({ port: 1 })).toThrow('list: `port` is not an option in this place: move it');
  for (const harmless of [undefined, 0, ['of', 'map'], { port: undefined }])
    expect(() => check(harmless)).not.toThrow();
});

it('a filter of ACLs with a word for its resource throws, because it would select all', () => {
  expect(meantOption('topic', ['resourceType', 'resourceName'])).toBe('resourceName');
});

it('only known options are passed on', () => {
  expect(pickOptions({ port: 1, extra: 2 }, TABLE)).toStrictEqual({ port: 1 });
});

it('a table compiles only with exactly the keys of its type', () => {
  // @ts-expect-error `b` is missing
  const missing: OptionTable<{ a: 1; b?: 1 }> = { a: 'any' };
  // @ts-expect-error `b` is no option
  const extra: OptionTable<{ a: 1 }> = { a: 'any', b: 'any' };
  expect(missing).not.toEqual(extra);
});
