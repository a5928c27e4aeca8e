import type { OptionTable } from '@odradek/ports/options';

export interface ResumeOptions {
  /** Sends the waiting records although the server is another cluster than before. */
  readonly acceptCluster?: boolean | undefined;
}

/** This has its own file, because a page checks the options of `resume` without loading the sender. */
export const RESUME_OPTIONS: OptionTable<ResumeOptions> = { acceptCluster: 'truthy' };
