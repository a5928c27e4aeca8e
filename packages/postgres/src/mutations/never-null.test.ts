import { expect, it } from 'vitest';
import { isNeverNull } from './never-null.ts';

it.each([
  "jsonb_build_object('a', a)",
  ` JSON_BUILD_OBJECT ('it''s )', (select min("b)") from t),\n'--', 1) `,
])('knows that %s is never null', (expression) => {
  expect(isNeverNull(expression)).toBe(true);
});

it.each([
  'data',
  "case when shown then jsonb_build_object('a', a) end",
  "jsonb_build_object('a', a) || to_jsonb(b)",
  "jsonb_build_object('a', a) -> 'a'",
  "jsonb_build_object('(', a) || to_jsonb(b)",
  "jsonb_build_object('a', a /* ( */) || to_jsonb(b)",
  'jsonb_build_object($$($$, a) || to_jsonb(b)',
  "jsonb_build_object(E'\\'(', a) || to_jsonb(b)",
  'jsonb_build_object(variadic pairs)',
])('does not trust %s', (expression) => {
  expect(isNeverNull(expression)).toBe(false);
});
