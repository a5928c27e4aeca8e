/** The base of the views of rooms. It finds the app, and keeps the connection to its room servers. */
import { css } from 'lit';
import { RoomOperator, listApps } from '@odradek/rooms/operator';
import { formatTime } from '../look/figures.ts';
import { View } from '../shell/view.ts';

export const roomStyles = css`
  .page,
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 16px;
  }
  section {
    gap: 8px;
  }
  .problem {
    margin: 0;
  }
  td {
    vertical-align: baseline;
    overflow-wrap: anywhere;
  }
  td .hint {
    display: block;
  }
  .time {
    white-space: nowrap;
  }
  @media (max-width: 600px) {
    th,
    td {
      padding: 7px 8px;
    }
    .time {
      white-space: normal;
      overflow-wrap: normal;
    }
  }
`;

/** Without milliseconds. */
export const formatSeconds = (timestampMs: number): string =>
  formatTime(timestampMs).replace(/\.\d+$/, '');

export abstract class RoomsView extends View {
  /** Undefined until they are known. */
  protected apps: readonly string[] | undefined;
  #open: { readonly app: string; readonly operator: RoomOperator } | undefined;

  protected get app(): string | undefined {
    return this.route.query['app'] ?? this.apps?.[0];
  }

  /** Undefined if the cluster has no app. */
  protected async operator(): Promise<RoomOperator | undefined> {
    const { cluster } = this.context.bus;
    if (!this.apps?.includes(this.app!)) this.apps = await listApps(cluster);
    const { app, apps } = this;
    if (app === undefined || !this.isConnected) return undefined;
    if (!apps.includes(app)) throw new Error(`The cluster has no app ${app}.`);
    if (this.#open?.app !== app) {
      this.#close();
      this.#open = { app, operator: new RoomOperator(cluster, app) };
    }
    return this.#open.operator;
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#close();
  }

  #close(): void {
    void this.#open?.operator.close();
    this.#open = undefined;
  }
}
