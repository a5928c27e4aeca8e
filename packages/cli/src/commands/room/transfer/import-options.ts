import type { AppOptions } from '../operator.ts';
import type { FilesOptions } from './attached-files.ts';

/** How the file writes what could be read in several ways. */
export interface Conventions {
  readonly decimal?: 'point' | 'comma';
  readonly dateOrder?: 'dmy' | 'mdy';
  readonly timeZone?: string;
  readonly percent?: 'fraction' | 'number';
  readonly empty?: 'missing' | 'null' | 'text' | 'false';
  readonly allowFallbacks?: boolean;
}

export interface ImportOptions extends AppOptions, Conventions, FilesOptions {
  readonly appFile: string;
  readonly allowMissingFiles?: boolean;
  readonly dryRun?: boolean;
  readonly maybeEdited?: 'skip' | 'add';
  readonly room?: string;
  readonly topic?: string;
  readonly keyField?: string;
  readonly roomField?: string;
  readonly authorField?: string;
  readonly timeField?: string;
  readonly rename?: Readonly<Record<string, string>>;
  readonly ignore?: readonly string[];
  readonly format?: 'json' | 'csv' | 'postgres';
  readonly rowsAt?: string;
  readonly columns?: string;
  readonly encoding?: string;
  readonly delimiter?: string;
  readonly headerLine?: number;
}
