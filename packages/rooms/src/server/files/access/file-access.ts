/** Assembles what a server needs for its users' uploads and downloads. */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import type { MetricFamily } from '@odradek/ports/metric-types';
import { Tally, counter, gauge } from '@odradek/ports/metrics';
import { utf8Encode } from '@odradek/protocol/core';
import type { Identity } from '../../connections/api.ts';
import type { RoomBudgets } from '../../log/budgets.ts';
import type { RecheckOptions } from '../../rechecks/api.ts';
import type { Services } from '../../services.ts';
import { Turns } from '../../users/turns.ts';
import { Late, inTime } from '../../waiting.ts';
import { FileError, type FileProblem } from '../contents/errors.ts';
import type { FileVisit, RoomFiles } from './api.ts';
import { openFile } from './downloads.ts';
import { reported } from './failures.ts';
import type { AccessParts, Traffic } from './parts.ts';
import { roomTagsOf, statusesOf, useOf } from './statuses.ts';
import { append, uploadOf } from './uploads.ts';
import { Visitor } from './visitor.ts';

const UPLOADS_OF_USER = 4;
const DOWNLOADS_OF_USER = 32;
/** How long a server that stops tries to store the bytes that have arrived. */
const LAST_STORE_MS = 2000;

const trafficOf = (count: number, ofUser: number): Traffic => ({
  turns: new Turns(count, Math.min(ofUser, Math.ceil(count / 2))),
  transfers: 0,
  bytes: 0,
});

export class FileAccess implements RoomFiles {
  readonly #parts: AccessParts;
  readonly #visitors = new Set<Visitor>();
  #isClosed = false;

  /** The app must have files. */
  constructor(services: Services, budgets: RoomBudgets = {}) {
    const { uploads = 64, downloads = 512, fileWaitMs = Infinity } = budgets;
    this.#parts = {
      ...services.files!,
      services,
      traffic: {
        upload: trafficOf(uploads, UPLOADS_OF_USER),
        download: trafficOf(downloads, DOWNLOADS_OF_USER),
      },
      uploads: new Map(),
      problems: new Tally<FileProblem>(['Mismatch', 'Damaged', 'Full', 'Unavailable']),
      idleWaitMs: fileWaitMs,
    };
  }

  async visit(identify: () => Promise<Identity | undefined>): Promise<FileVisit> {
    if (this.#isClosed) throw new FileError('Unavailable', 'the server is stopping');
    const visitor = new Visitor(this.#parts, identify);
    const fail = (error: unknown): never => {
      throw reported(visitor, error);
    };
    this.#visitors.add(visitor);
    visitor.onEnd(() => this.#visitors.delete(visitor));
    try {
      await visitor.signIn();
      visitor.pay(1);
    } catch (error) {
      visitor.end();
      throw error instanceof FileError || error instanceof Late ? reported(visitor, error) : error;
    }
    return {
      identity: visitor.identity,
      status: (request) => statusesOf(visitor, request).catch(fail),
      useOf: (place) => useOf(visitor, place),
      roomTags: () => roomTagsOf(visitor),
      uploadOf: (place) => uploadOf(visitor, place).catch(fail),
      append: (place, offset, body) => append(visitor, place, offset, body).catch(fail),
      open: (place) => openFile(visitor, place).catch(fail),
      end: () => visitor.end(),
    };
  }

  ticketKey(): Uint8Array {
    const { logs, app } = this.#parts.services;
    return hmac(sha256, utf8Encode(`file tickets ${app.environment}`), utf8Encode(logs.secret));
  }

  recheck(selection: RecheckOptions): void {
    for (const visitor of this.#visitors) visitor.recheck(selection);
  }

  metrics(): MetricFamily[] {
    const { traffic, problems } = this.#parts;
    const byDirection = (field: 'transfers' | 'bytes') =>
      Object.entries(traffic).map(([direction, it]) => ({
        labels: { direction },
        value: it[field],
      }));
    return [
      gauge(
        'odradek_rooms_file_transfers',
        'Uploads and downloads of files that are under way',
        byDirection('transfers'),
      ),
      counter(
        'odradek_rooms_file_bytes_total',
        'Bytes of files that users have uploaded and downloaded',
        byDirection('bytes'),
      ),
      counter(
        'odradek_rooms_file_problems_total',
        'Requests for files that have failed, by problem',
        problems.samples('problem'),
      ),
    ];
  }

  /** Never rejects. */
  async close(): Promise<void> {
    const { uploads, services } = this.#parts;
    this.#isClosed = true;
    for (const visitor of this.#visitors) visitor.end();
    const stored = Promise.all([...uploads.values()].map((upload) => upload.stop()));
    await inTime(services.clock, LAST_STORE_MS, stored).catch(() => {});
  }
}
