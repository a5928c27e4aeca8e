import { describe, expect, it } from 'vitest';
import { dateIn } from './dates.ts';
import { numberIn } from './numbers.ts';

describe('a number in a cell', () => {
  it.each([
    ['12', 12],
    ['-1.5', -1.5],
    ['1,5', 1.5],
    ['0.125', 0.125],
    ['1,234.5', 1234.5],
    ['1.234,5', 1234.5],
    ['1.234.567', 1_234_567],
    ['1\u00a0234,5', 1234.5],
    ['\u22123', -3],
    ['1.5E+3', 1500],
  ])('%s is %d', (text, number) => expect(numberIn(text, {})).toBe(number));

  it.each(['', '-', 'e5', '1,2,3', '12 kg', '10²', '0x10', 'NaN', '1e999', '(5)'])(
    '%j is none',
    (text) => expect(numberIn(text, {})).toBeUndefined(),
  );

  it('is not guessed or rounded', () => {
    expect(() => numberIn('1.234', {})).toThrow('--decimal');
    expect(numberIn('1.234', { decimal: 'comma' })).toBe(1234);
    expect(numberIn('1.234', { decimal: 'point' })).toBe(1.234);
    expect(numberIn('1.5', { decimal: 'comma' })).toBeUndefined();
    expect(() => numberIn('9007199254740993', {})).toThrow('more digits');
  });
});

describe('a date in a cell', () => {
  it.each([
    ['2026/3/1', '2026-03-01'],
    ['1. 3. 2026', '2026-03-01'],
    ['13/03/2026', '2026-03-13'],
    ['3/13/2026 12:05 AM', '2026-03-13T00:05:00'],
    ['2026-03-01 17:04:05.25', '2026-03-01T17:04:05.25'],
  ])('%s is %s', (text, local) => expect(dateIn(text, {})?.local).toBe(local));

  it('is not guessed', () => {
    expect(() => dateIn('01/02/2026', {})).toThrow('--date-order');
    expect(dateIn('01/02/2026', { dateOrder: 'mdy' })?.local).toBe('2026-01-02');
    expect(() => dateIn('13/02/26', {})).toThrow('four digits');
    expect(() => dateIn('2026-02-30', {})).toThrow('calendar');
    expect(() => dateIn('2026-03-01 10:00', {})?.instantMs()).toThrow('--time-zone');
  });

  it('has the offset that its zone had on that day', () => {
    const utc = (text: string): string =>
      new Date(dateIn(text, { timeZone: 'Europe/Prague' })!.instantMs()).toISOString();
    expect(utc('2026-01-10 12:00')).toBe('2026-01-10T11:00:00.000Z');
    expect(utc('2026-03-29 12:00')).toBe('2026-03-29T10:00:00.000Z');
    expect(utc('2026-01-10 12:00-0530')).toBe('2026-01-10T17:30:00.000Z');
    expect(() => utc('2026-03-29 02:30')).toThrow('skip');
    expect(() => utc('2026-10-25 02:30')).toThrow('repeat');
  });
});
