/** The page of one user of an app: what the servers have refused, what waits, and the connections with their rooms. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { UserReport } from '@odradek/rooms/operator';
import { figureList, figureListStyles } from '../elements/figure-list.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { reportStyles, silenceNotice } from './report-parts.ts';
import { RoomsView, roomStyles } from './rooms-view.ts';
import { connectionTable, refusalTable, roomTable, totalOf, waitingTable } from './user-tables.ts';

const REFRESH_MS = 2000;

export class UserPageElement extends RoomsView {
  static readonly tag = 'odradek-room-user';
  static override styles = [base, noticeStyles, figureListStyles, roomStyles, reportStyles];

  readonly #report = new Loaded(this, () => this.#ask(), { everyMs: REFRESH_MS });
  #shown: string | undefined;

  get #id(): string {
    return this.route.path[2] ?? '';
  }

  override willUpdate(): void {
    const wanted = formatRoute([this.#id], { app: this.route.query['app'] });
    if (this.#shown !== undefined && wanted !== this.#shown) this.#report.restart();
    this.#shown = wanted;
  }

  async #ask(): Promise<UserReport> {
    const operator = await this.operator();
    if (operator === undefined) throw new Error('The cluster has no app with rooms.');
    return operator.user(this.#id);
  }

  override render(): TemplateResult {
    const { value, error } = this.#report;
    return html`<div class="page">
      <div class="bar">
        <h1 class="grow">User ${this.#id}</h1>
        <a href=${this.link(['activity'], { app: this.route.query['app'], user: this.#id })}
          >Open queries</a
        >
      </div>
      ${problem(error, () => void this.#report.refresh())} ${value && this.#page(value)}
      ${(value ?? error) ? nothing : waiting('Asking the room servers…')}
    </div>`;
  }

  #page(report: UserReport): TemplateResult {
    const { connectionCount, refusals, servers, silentServers } = report;
    const linkOf = (room: string): string =>
      this.link(['rooms', room], { app: this.route.query['app'] });
    return html`<div class="bar">
        ${figureList([
          ['Connections', formatCount(connectionCount)],
          ['Waiting writes', formatCount(totalOf(report, 'waitingCount'))],
          ['Refusals', formatCount(refusals.reduce((sum, { count }) => sum + count, 0))],
          ['Servers', `${servers.length} of ${servers.length + silentServers.length}`],
        ])}
      </div>
      ${silenceNotice(silentServers)}
      ${
        connectionCount + refusals.length > 0
          ? nothing
          : emptyState({
              heading: 'Not connected, and nothing was refused',
              text: 'The id must be the one that authenticate returns. A page that is offline keeps its writes.',
            })
      }
      ${waitingTable(report, linkOf)} ${refusalTable(report, linkOf)} ${connectionTable(report)}
      ${roomTable(report, linkOf)}`;
  }
}
