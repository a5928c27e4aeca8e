/**
 * A dialog that resets the offsets of a group. The group must have no members. The user first sees a preview of the new
 * offsets. This dialog fires the event "moved" after the reset, and the event "closed" when it closes.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { View } from '../shell/view.ts';
import type { GroupPartition } from './group-facts.ts';
import { planMoves } from './reset-plan.ts';
import type { Move, ResetTarget } from './reset-plan.ts';

const targets = [
  ['earliest', 'the earliest record'],
  ['latest', 'the end: only new records'],
  ['offset', 'an offset'],
  ['time', 'a time'],
] as const;

export class ResetOffsetsElement extends View {
  static readonly tag = 'odradek-reset-offsets';
  static readonly uses = [DialogElement];
  static override styles = [
    base,
    noticeStyles,
    css`
      form {
        display: grid;
        gap: 14px;
      }
      .panel {
        max-height: 40vh;
      }
      td:first-child {
        overflow-wrap: anywhere;
      }
      .end {
        justify-content: flex-end;
      }
    `,
  ];
  group = '';
  /** Whether the group is a share group. */
  isQueue = false;
  partitions: readonly GroupPartition[] = [];
  #to = 'earliest';
  #plan: readonly Move[] | undefined;
  #error: Error | undefined;

  override render(): TemplateResult {
    const topics = [...new Set(this.partitions.map(({ topic }) => topic))];
    return html`<odradek-dialog heading="Reset offsets" @closed=${this.#closed}>
      <form @submit=${this.#submitted} @input=${this.#changed}>
        ${problem(this.#error)}
        <label>
          Topics
          <select name="topic" autofocus>
            <option value="">all topics of the group</option>
            ${topics.map((topic) => html`<option value=${topic}>${topic}</option>`)}
          </select>
        </label>
        <label>
          New position
          <select name="to">
            ${targets.map(([value, name]) => html`<option value=${value}>${name}</option>`)}
          </select>
        </label>
        ${this.#detail()} ${this.#plan === undefined ? nothing : this.#planned(this.#plan)}
        <div class="bar end">
          <button type="button" @click=${() => this.#dialog.close()}>Cancel</button>
          ${
            this.#plan === undefined
              ? html`<button class="primary">Preview</button>`
              : html`<button class="danger" ?disabled=${this.#plan.length === 0}>
                  Reset ${offsets(this.#plan.length)}
                </button>`
          }
        </div>
      </form>
    </odradek-dialog>`;
  }

  #detail(): TemplateResult | typeof nothing {
    if (this.#to === 'offset')
      return html`<label>
        Offset
        <input name="offset" type="number" min="0" required />
        <span class="hint"
          >For each partition. If its log does not have this offset, the nearest one is used.</span
        >
      </label>`;
    if (this.#to === 'time')
      return html`<label>
        Time
        <input name="time" type="datetime-local" step="1" required />
        <span class="hint">In your time zone. The first record at this time or later is used.</span>
      </label>`;
    return nothing;
  }

  #planned(plan: readonly Move[]): TemplateResult {
    return html`<div class="panel" tabindex="0" role="region" aria-label="Preview">
      <table>
        <thead>
          <tr>
            <th>Partition</th>
            <th class="number">From</th>
            <th class="number">To</th>
            <th>Result</th>
          </tr>
        </thead>
        <tbody>
          ${plan.map(
            (move) =>
              html`<tr>
                <td>${move.topic}-${move.partition}</td>
                <td class="number">${move.from === undefined ? '—' : formatCount(move.from)}</td>
                <td class="number">${formatCount(move.to)}</td>
                <td>${consequence(move)}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>`;
  }

  get #dialog(): DialogElement {
    return this.renderRoot.querySelector<DialogElement>(DialogElement.tag)!;
  }

  /** The preview does not match the changed fields any more. */
  #changed(event: Event): void {
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    this.#to = String(fields.get('to'));
    this.#plan = undefined;
    this.requestUpdate();
  }

  async #submitted(event: Event): Promise<void> {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    const plan = this.#plan;
    this.#error = undefined;
    try {
      if (plan === undefined) {
        const topic = String(fields.get('topic'));
        const wanted = this.partitions.filter((each) => topic === '' || each.topic === topic);
        this.#plan = await planMoves(this.context.bus.admin, wanted, targetOf(fields));
      } else {
        const { admin } = this.context.bus;
        const wanted = plan.map(({ topic, partition, to: offset }) => ({
          topic,
          partition,
          offset,
        }));
        await (this.isQueue
          ? admin.setShareGroupOffsets(this.group, wanted)
          : admin.setGroupOffsets(this.group, wanted));
        this.context.notify(`Reset ${offsets(plan.length)} of ${this.group}`);
        this.dispatchEvent(new Event('moved'));
        this.#dialog.close();
      }
    } catch (error) {
      this.#error = error as Error;
    }
    this.requestUpdate();
  }

  #closed(): void {
    this.dispatchEvent(new Event('closed'));
  }
}

const targetOf = (fields: FormData): ResetTarget => {
  const to = String(fields.get('to'));
  if (to === 'offset') return { offset: Number(fields.get('offset')) };
  if (to === 'time') return { timestampMs: new Date(String(fields.get('time'))).getTime() };
  return to === 'latest' ? 'latest' : 'earliest';
};

const offsets = (count: number): string =>
  count === 1 ? '1 offset' : `${formatCount(count)} offsets`;

const consequence = ({ from, to }: Move): string => {
  if (from === undefined) return `starts at ${formatCount(to)}`;
  if (from === to) return 'no change';
  return to < from ? `reads ${formatCount(from - to)} again` : `skips ${formatCount(to - from)}`;
};
