/** Makes whole summaries of the patches that the answer of a relation gets (queries/relations/summary-patch.ts). */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { patched, type Patch } from '../../queries/relations/summary-patch.ts';
import { SUMMARY_KEY } from '../../queries/virtual-topic.ts';
import { hashOfText } from '../../records/digest.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { LendableRows } from './lent-rows.ts';

const OPENING_BRACKET = 0x5b;

export const takesPatches = (name: string): boolean => name.includes('{"via":');

/** `rows` are those of the copy in front of the records. Undefined stands for a patch that does not fit. */
export function withWholeSummaries(
  records: (CopiedRecord | undefined)[],
  rows: LendableRows,
): (CopiedRecord | undefined)[] {
  let before = rows.get(SUMMARY_KEY);
  return records.map((record) => {
    if (record?.key !== SUMMARY_KEY || record.offset >= 0) return record;
    if (record.value?.[0] !== OPENING_BRACKET) return (before = record);
    const patch = JSON.parse(utf8Decode(record.value)) as Patch;
    const text = before?.value && patched(utf8Decode(before.value), patch);
    const fits = text && hashOfText(text) === record.timestampMs;
    before = fits ? { ...record, value: utf8Encode(text) } : undefined;
    return before;
  });
}
