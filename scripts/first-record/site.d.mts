import type { Server } from 'node:http';

export type SiteFiles = ReadonlyMap<string, string>;

export interface SiteRequest {
  readonly path: string;
  readonly bytes: number;
}

export interface Site extends AsyncDisposable {
  readonly origin: string;
  readonly server: Server;
  readonly requests: readonly SiteRequest[];
  isReachable: boolean;
  policy: string;
  encoding: 'identity' | 'gzip' | 'br';
}

export function bundleSite(folder: string, source: string): Promise<SiteFiles>;
export function serveSite(files: SiteFiles, onRequest?: (path: string) => void): Promise<Site>;
