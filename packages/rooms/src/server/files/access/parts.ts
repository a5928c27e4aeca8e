import type { Tally } from '@odradek/ports/metrics';
import type { Services } from '../../services.ts';
import type { Turns } from '../../users/turns.ts';
import type { Files } from '../api.ts';
import type { FileProblem } from '../contents/errors.ts';
import type { FilePlace } from './api.ts';

export type Direction = 'upload' | 'download';

export interface Traffic {
  readonly turns: Turns;
  transfers: number;
  bytes: number;
}

export interface RunningUpload {
  /** Resolves when the bytes that have arrived are stored. Never rejects. */
  stop(): Promise<unknown>;
}

/** What the visits of one server share. */
export interface AccessParts extends Files {
  readonly services: Services;
  readonly traffic: Readonly<Record<Direction, Traffic>>;
  /** By `textOf`. */
  readonly uploads: Map<string, RunningUpload>;
  readonly problems: Tally<FileProblem>;
  readonly idleWaitMs: number;
}

export const textOf = ({ room, key }: FilePlace): string => `${key}/${room}`;
