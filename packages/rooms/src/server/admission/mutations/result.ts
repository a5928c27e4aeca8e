import { describeExcess, messageOf } from '@odradek/ports/errors';
import { utf8Length } from '@odradek/protocol/core';
import type { Refused } from '../../log/writes/write.ts';

const RESULT_BYTES_MAX = 16 * 1024;

/** What a mutation has returned, as it is stored with its rows. */
export function storedResult(value: unknown): { readonly result: string | undefined } | Refused {
  try {
    const result = JSON.stringify(value) as string | undefined;
    const bytes = utf8Length(result ?? '');
    if (bytes <= RESULT_BYTES_MAX) return { result };
    return {
      errorName: 'RecordTooLarge',
      reason: describeExcess(
        'the result',
        bytes,
        'the fixed limit of a mutation',
        RESULT_BYTES_MAX,
      ),
    };
  } catch (error) {
    return { errorName: 'InvalidRecord', reason: `the result is not JSON: ${messageOf(error)}` };
  }
}
