import { FileError, type FileProblem } from '@odradek/rooms/server';
import { HttpError } from '../call.ts';

const STATUSES: Readonly<Record<FileProblem, number>> = {
  Invalid: 400,
  Unauthenticated: 401,
  NotAllowed: 403,
  Missing: 404,
  Pending: 409,
  Conflict: 409,
  Gone: 410,
  TooLarge: 413,
  RateLimited: 429,
  Mismatch: 460,
  Damaged: 500,
  Unavailable: 503,
  Full: 507,
};

/** An unexpected error is returned as it is. */
export function asHttpError(error: unknown, headers: HttpError['headers'] = {}): unknown {
  if (error instanceof HttpError)
    return new HttpError(error.status, error.message, { ...headers, ...error.headers });
  if (!(error instanceof FileError)) return error;
  const { problem, message, retryAfterMs = 1 } = error;
  const mayRetry = problem === 'RateLimited' || problem === 'Unavailable';
  return new HttpError(STATUSES[problem], message, {
    ...headers,
    ...(problem === 'Unauthenticated' && { 'www-authenticate': 'Bearer' }),
    ...(mayRetry && { 'retry-after': String(Math.ceil(retryAfterMs / 1000)) }),
  });
}
