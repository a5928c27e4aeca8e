/**
 * The web console's page for one group, such as a consumer group or a share group. It lists the members with their
 * partitions, and the lag of each partition. A chart shows the lag of each topic over time.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { GivenUp, TopicPartition } from '@odradek/client';
import type { StoredDeliveries } from '@odradek/client/share-state';
import { History } from '../charts/history.ts';
import { LineChartElement } from '../charts/line-chart.ts';
import { ConfirmDeletionElement } from '../elements/confirm-deletion.ts';
import { figureList, figureListStyles } from '../elements/figure-list.ts';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { deliveryTable, gatherDeliveries } from './deliveries.ts';
import { givenUpSection, totalGivenUp } from './given-up.ts';
import { gatherGroup } from './group-facts.ts';
import type { GroupPageFacts } from './group-facts.ts';
import { groupState, groupType } from './group-state.ts';
import { memberTable, partitionTable } from './group-tables.ts';
import { ResetOffsetsElement } from './reset-offsets.ts';

const REFRESH_MS = 1000;

interface PageFacts extends GroupPageFacts {
  readonly deliveries: readonly StoredDeliveries[];
  /** Undefined for a consumer group. */
  readonly givenUp: GivenUp | undefined;
}

export class GroupPageElement extends View {
  static readonly tag = 'odradek-group-page';
  static readonly uses = [ConfirmDeletionElement, LineChartElement, ResetOffsetsElement];
  static override styles = [
    base,
    noticeStyles,
    figureListStyles,
    css`
      .page {
        display: grid;
        grid-template-columns: minmax(0, 1fr);
        gap: 16px;
      }
      h2 {
        margin-bottom: 8px;
      }
      .panel {
        position: relative;
      }
      .panel + .hint {
        margin-top: 6px;
      }
      td {
        overflow-wrap: anywhere;
      }
      .given-up > p:not(.hint) {
        margin-bottom: 8px;
      }
      td .hint {
        display: block;
      }
      .lag {
        display: inline-flex;
        gap: 8px;
        align-items: center;
      }
      meter {
        width: 70px;
        height: 8px;
      }
      @media (max-width: 600px) {
        th,
        td {
          padding: 7px 8px;
        }
        meter,
        .time,
        .epoch {
          display: none;
        }
      }
    `,
  ];

  readonly #history = new History();
  #loadedGroup = '';
  readonly #group = new Loaded(this, () => this.#load(), { everyMs: REFRESH_MS });
  #openDialog: 'reset' | 'deletion' | undefined;

  get #groupId(): string {
    return this.route.path[1] ?? '';
  }

  async #load(): Promise<PageFacts> {
    const groupId = this.#groupId;
    if (groupId !== this.#loadedGroup) this.#history.clear();
    this.#loadedGroup = groupId;
    const { admin, cluster } = this.context.bus;
    const facts = await gatherGroup(admin, groupId);
    const isQueue = facts.description.type === 'share';
    const lags = new Map<string, number>();
    for (const { topic, lag } of facts.partitions)
      if (lag !== undefined) lags.set(topic, (lags.get(topic) ?? 0) + lag);
    this.#history.add({ atMs: Date.now(), figures: lags });
    const [deliveries, givenUp] = isQueue
      ? await Promise.all([gatherDeliveries(cluster, groupId), admin.listGivenUp(groupId)])
      : [[], undefined];
    return { ...facts, deliveries, givenUp };
  }

  override render(): TemplateResult {
    const { value, error } = this.#group;
    return html`<div class="page">
      <div class="bar">
        <h1>${this.#groupId}</h1>
        ${value === undefined ? nothing : groupState(value.description.state)}
      </div>
      ${problem(error, () => void this.#group.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the group…')
            : html`<p><a href=${this.link(['groups'])}>All groups</a></p>`
          : this.#page(value)
      }
    </div>`;
  }

  #page(value: PageFacts): TemplateResult {
    const { description, partitions, deliveries, givenUp } = value;
    const recordLink = ({ topic, partition }: TopicPartition, offset: number): string =>
      this.link(['topics', topic, 'messages'], { record: `${partition}:${offset}` });
    const topicLink = (name: string): string => this.link(['topics', name, 'messages']);
    const { type, epoch, members, protocol, coordinator } = description;
    const isEmpty = members.length === 0;
    const lags = partitions.flatMap((each) => each.lag ?? []);
    return html`
      <div class="bar">
        ${figureList([
          ['Type', groupType(type)],
          ['Members', formatCount(members.length)],
          ['Partitions', formatCount(partitions.length)],
          ['Lag', lags.length === 0 ? '—' : formatCount(lags.reduce((a, b) => a + b))],
          ...(givenUp?.isCounted
            ? [['Given up', formatCount(totalGivenUp(givenUp))] as const]
            : []),
          ['Coordinator', html`broker ${coordinator}`],
          ['Assignor', protocol === '' ? '—' : protocol],
          ...(epoch === undefined ? [] : [['Epoch', formatCount(epoch)] as const]),
        ])}
        <button
          ?disabled=${!isEmpty || partitions.length === 0}
          @click=${() => this.#show('reset')}
        >
          Reset offsets
        </button>
        <button ?disabled=${!isEmpty} @click=${() => this.#show('deletion')}>Delete group</button>
      </div>
      ${
        isEmpty
          ? nothing
          : html`<p class="hint">
              To reset offsets or delete the group, stop all of its members first.
            </p>`
      }
      ${
        partitions.length === 0
          ? nothing
          : html`<odradek-line-chart
              heading="Lag"
              .samples=${this.#history.samples}
              .lines=${[...new Set(partitions.map(({ topic }) => topic))]}
              .format=${formatCount}
            ></odradek-line-chart>`
      }
      ${isEmpty ? nothing : memberTable(description)}
      ${partitionTable(partitions, description, ({ topic, partition }) =>
        this.link(['topics', topic, 'messages'], { partition }),
      )}
      ${givenUp ? givenUpSection(givenUp, { record: recordLink, topic: topicLink }) : nothing}
      ${deliveryTable(deliveries, recordLink)} ${this.#dialog(value)}
    `;
  }

  #dialog({ description, partitions }: GroupPageFacts): TemplateResult | typeof nothing {
    if (this.#openDialog === 'reset')
      return html`<odradek-reset-offsets
        .context=${this.context}
        .group=${this.#groupId}
        .isQueue=${description.type === 'share'}
        .partitions=${partitions}
        @closed=${() => this.#show(undefined)}
        @moved=${() => void this.#group.refresh()}
      ></odradek-reset-offsets>`;
    if (this.#openDialog === 'deletion')
      return html`<odradek-confirm-deletion
        .what=${'group'}
        .name=${this.#groupId}
        .consequence=${'this deletes its offsets. New members start like those of a new group.'}
        .deletion=${() => this.#delete()}
        @closed=${() => this.#show(undefined)}
        @deleted=${() => this.context.go(formatRoute(['groups']))}
      ></odradek-confirm-deletion>`;
    return nothing;
  }

  async #delete(): Promise<void> {
    await this.context.bus.admin.deleteGroup(this.#groupId);
    this.context.notify(`Deleted group ${this.#groupId}`);
  }

  #show(dialog: 'reset' | 'deletion' | undefined): void {
    this.#openDialog = dialog;
    this.requestUpdate();
  }
}
