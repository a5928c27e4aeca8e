import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { AuditLog } from './audit-log.ts';

const collect = () => {
  const clock = new ManualClock();
  const lines: string[] = [];
  const audit = new AuditLog(clock, {
    warn: (_, { principal, count, api } = {}) => lines.push(`${principal} ${count ?? api}`),
  });
  return { clock, lines, audit };
};

it('writes a few refusals of a principal per second, and then the number of the others', () => {
  const { clock, lines, audit } = collect();
  for (let i = 0; i < 20; i++) audit.refused('User:a', { api: 'Produce' });
  audit.refused('User:b', { api: 'Fetch' });
  expect(lines).toEqual([...new Array<string>(5).fill('User:a Produce'), 'User:b Fetch']);
  clock.advance(1000);
  expect(lines.slice(6)).toEqual(['User:a 15']);
  audit.refused('User:a', { api: 'Fetch' });
  clock.advance(5000);
  expect(lines.slice(7)).toEqual(['User:a Fetch']);
});

it('writes the refusals of more principals than it remembers', () => {
  const { lines, audit } = collect();
  for (let i = 0; i < 3000; i++) audit.refused(`User:${i}`, { api: 'Produce' });
  expect(lines).toHaveLength(3000);
});
