/** Decides what becomes of one row of an erased author, and later writes that. */
import { VERSION_HEADER } from '@odradek/client/versions';
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { PROOF_HEADER, RESERVED_HEADERS, RESTORED_HEADER } from '../../records/keys.ts';
import { rewriteHeader } from '../log/change-marks.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import { successionProofOf } from '../log/row-versions.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { AuthoredRow } from './api.ts';
import { applyVersion, type RoomSurvey, type RowHistory, type Survey } from './survey.ts';
import type { RowCase, RowVerdict } from './row-judge.ts';

/** How often a row is decided while others keep changing it. */
const ROUNDS_MAX = 10;
const NO_WRITE = { offset: -1 };

export interface Policies {
  /** By topic or table. */
  readonly policies: ReadonlyMap<string, 'erase' | 'keep' | 'judge'>;
  readonly judge: (row: RowCase) => Promise<RowVerdict>;
}

export class RowPlan {
  action: 'erase' | 'keep' | 'replace' | 'unclear' = 'unclear';
  readonly #services: Services;
  readonly #survey: Survey;
  /** With the stored key. */
  readonly #place: Pick<AuthoredRow, 'topic' | 'room' | 'key'>;
  readonly #room: RoomSurvey;
  readonly #history: RowHistory;
  readonly #policies: Policies;
  #replacement: Accepted | undefined;

  constructor(services: Services, survey: Survey, room: string, key: string, policies: Policies) {
    this.#services = services;
    this.#survey = survey;
    this.#place = { topic: survey.log.partition.client.topic, room, key };
    this.#room = survey.rooms.get(room)!;
    this.#history = this.#room.rows.get(key)!;
    this.#policies = policies;
  }

  get row(): Omit<AuthoredRow, 'value'> {
    const { author, authors, doubt } = this.#history;
    const { topic, room, key } = this.#place;
    const place = { topic: joinName(topic, tableOfKey(key)), room, key: keyInTable(key) };
    return { ...place, author, authors: [...authors.keys()], doubt };
  }

  /** Changes nothing. */
  async decide(): Promise<void> {
    const policy = this.#policies.policies.get(this.row.topic);
    if (policy !== 'judge') {
      this.action = policy ?? (this.#history.doubt === undefined ? 'erase' : 'unclear');
      return;
    }
    const [record] = await this.#survey.log.partition.readAll([this.#history.offset]);
    const verdict = await this.#policies.judge({
      row: this.row,
      storedKey: this.#place.key,
      record,
    });
    if (typeof verdict === 'string') this.action = verdict;
    else [this.#replacement, this.action] = [verdict, 'replace'];
  }

  /** A row that has changed since `decide` is decided again. Resolves with false if that leaves it unclear. */
  async apply(): Promise<boolean> {
    const { author } = this.#survey;
    for (let round = 1; round <= ROUNDS_MAX && this.action !== 'unclear'; round++) {
      if (this.action === 'keep' && this.#history.author !== author) return true;
      const newer = await this.#write();
      // The author's own later writes stay.
      if (newer === undefined || newer.author === author) return true;
      if (!applyVersion(this.#room, newer, author).authors.has(author)) return true;
      this.#history.doubt ??= 'shared';
      await this.decide();
    }
    return false;
  }

  /** Returns the row instead if it has changed. */
  async #write(): Promise<LogRecord | undefined> {
    const { room, key } = this.#place;
    const history = this.#history;
    let newer: LogRecord | undefined;
    const { offset } = await this.#services.serverWriter.submit(this.#survey.log, 0, {
      ...{ room, key, author: null, needsPrevious: true },
      decide: (row) => {
        newer = row?.offset === history.offset ? undefined : row;
        return row === undefined || newer !== undefined ? NO_WRITE : this.#successorOf(row);
      },
    });
    if (offset < 0 && newer !== undefined) return newer;
    if (this.action !== 'keep' && history.isCopied) this.#room.purged.set(key, history.offset + 1);
    return undefined;
  }

  /** The mark takes all of the author's records from the files. So a row that stays is written again, without an author. */
  #successorOf(row: LogRecord): Accepted {
    const { action } = this;
    // A write that a restore has lost may rest on this version (admission/lost-basis.ts).
    const proof = textHeader(PROOF_HEADER, successionProofOf(row));
    if (action !== 'keep' && action !== 'replace') return { value: null, headers: [proof] };
    const { value, headers } = action === 'keep' ? row : this.#replacement!;
    const own = headers.filter(
      ({ key }) => key === VERSION_HEADER || !key.startsWith(RESERVED_HEADERS),
    );
    // It is no change, so it must not supersede one that a page sends again after a restore.
    if (action === 'keep') own.push(textHeader(RESTORED_HEADER, String(row.acceptedMs)));
    const offset = this.#history.authors.get(this.#survey.author)!;
    return { value, headers: [...own, rewriteHeader({ action, offset }), proof] };
  }
}
