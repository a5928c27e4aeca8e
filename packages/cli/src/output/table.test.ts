import { describe, expect, it } from 'vitest';
import { formatTable } from './table.ts';

describe('a table', () => {
  it('aligns columns with wide characters, and with headings in bold', () => {
    const bold = (text: string) => `\u001b[1m${text}\u001b[22m`;
    const lines = formatTable(
      ['topic', 'n', 'state'],
      [
        ['日本', 1, 'ok'],
        ['a longer name', 22, 'offline'],
      ],
      bold,
    ).split('\n');
    expect(lines).toEqual([
      `${bold('topic')}          ${bold('n')}   ${bold('state')}`,
      '日本           1   ok',
      'a longer name  22  offline',
      '',
    ]);
  });

  it('has one line per row, also with line feeds and wide characters in a cell', () => {
    expect(
      formatTable(
        ['NAME', 'N'],
        [
          ['wide \u6f22\u5b57', 1],
          ['two\nlines', 22],
          ['', ''],
        ],
      ),
    ).toBe(['NAME        N', 'wide \u6f22\u5b57   1', 'two\\nlines  22', '', ''].join('\n'));
  });
});
