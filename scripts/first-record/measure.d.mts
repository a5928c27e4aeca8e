import type { Server } from 'node:http';
import type { Browser } from 'playwright-core';
import type { Site, SiteFiles, SiteRequest } from './site.mjs';

export interface RoomServer extends AsyncDisposable {
  attach(server: Server): () => void;
}

export const FIRST_RECORD_KIB: number;
export const FIRST_MESSAGE_KIB: Readonly<Record<'app' | 'bus', number>>;
export const WHOLE_PAGE_KIB: Readonly<Record<'app' | 'queries' | 'tables', number>>;
export function firstRecordSite(
  folder: string,
  page?: 'record' | 'bus' | keyof typeof WHOLE_PAGE_KIB,
): Promise<SiteFiles>;
export function startRoomServer(folder: string): Promise<RoomServer>;
export function measureFirstRecord(
  browser: Pick<Browser, 'newContext'>,
  files: SiteFiles,
  options?: { readonly rooms?: RoomServer; readonly encoding?: Site['encoding'] },
): Promise<{
  readonly bytes: number;
  readonly requests: readonly SiteRequest[];
  readonly ms: number;
  readonly workers: number;
}>;
