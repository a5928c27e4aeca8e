import { ClientClosed } from '@odradek/client';
import { FileError, isFull } from '../contents/errors.ts';
import type { Visitor } from './visitor.ts';

/** Counts a failure, logs what an operator must know, and returns what the user may know. */
export function reported({ parts, changes }: Visitor, error: unknown): FileError {
  const { warnings } = parts.services;
  const told = explained(error);
  parts.problems.add(told.problem);
  if (told.problem === 'Full') warnings.warn('the store of files is full', { error });
  else if (told.problem === 'Damaged') warnings.warn('a stored file is damaged', { error });
  else if (told !== error && !(changes.isClosed && error instanceof ClientClosed))
    warnings.warn('a request for a file has failed', { error });
  return told;
}

function explained(error: unknown): FileError {
  if (error instanceof FileError) return error;
  if (isFull(error)) return new FileError('Full', 'the server has no space for files');
  return new FileError('Unavailable', "files cannot be served now: see the server's log");
}
