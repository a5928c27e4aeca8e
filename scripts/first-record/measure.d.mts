import type { Browser } from 'playwright-core';
import type { SiteFiles, SiteRequest } from './site.mjs';

export const FIRST_RECORD_KIB: number;
export function firstRecordSite(folder: string): Promise<SiteFiles>;
export function measureFirstRecord(
  browser: Browser,
  files: SiteFiles,
): Promise<{
  readonly bytes: number;
  readonly requests: readonly SiteRequest[];
  readonly ms: number;
}>;
