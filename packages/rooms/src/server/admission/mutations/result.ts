import { messageOf } from '@odradek/ports/errors';
import { utf8Length } from '@odradek/protocol/core';
import type { Refused } from '../../log/writes/write.ts';

const RESULT_BYTES_MAX = 16 * 1024;

/** What a mutation has returned, as it is stored with its rows. */
export function storedResult(value: unknown): { readonly result: string | undefined } | Refused {
  try {
    const result = JSON.stringify(value) as string | undefined;
    if (result === undefined || utf8Length(result) <= RESULT_BYTES_MAX) return { result };
    return { errorName: 'RecordTooLarge', reason: `a result may have ${RESULT_BYTES_MAX} bytes` };
  } catch (error) {
    return { errorName: 'InvalidRecord', reason: `the result is not JSON: ${messageOf(error)}` };
  }
}
