/**
 * Shows the settings of a topic with their values and descriptions, and lets the user change them. Each value is either
 * set on the topic itself or inherited from the broker.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { ConfigEntry } from '@odradek/client';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { topicHeader, topicHeaderStyles } from './topic-header.ts';

export class TopicConfigurationElement extends View {
  static readonly tag = 'odradek-topic-configuration';
  static readonly uses = [DialogElement];
  static override styles = [
    base,
    noticeStyles,
    topicHeaderStyles,
    css`
      td:first-child {
        width: 45%;
      }
      td .hint {
        display: block;
        margin-top: 2px;
      }
      td .mono {
        overflow-wrap: anywhere;
      }
      form {
        display: grid;
        gap: 14px;
      }
      .bar {
        justify-content: flex-end;
      }
    `,
  ];

  readonly #entries = new Loaded(this, () => this.context.bus.admin.topicConfig(this.#topic));
  #edited: ConfigEntry | undefined;
  #error: Error | undefined;

  get #topic(): string {
    return this.route.path[1] ?? '';
  }

  override render(): TemplateResult {
    const { value, error } = this.#entries;
    return html`
      ${topicHeader(this)} ${problem(error, () => void this.#entries.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the configuration…')
            : nothing
          : html`<div class="panel">
              <table>
                <thead>
                  <tr>
                    <th>Key</th>
                    <th>Value</th>
                    <th><span class="unseen">Change</span></th>
                  </tr>
                </thead>
                <tbody>
                  ${ownFirst(value).map((entry) => this.#row(entry))}
                </tbody>
              </table>
            </div>`
      }
      ${this.#edited === undefined ? nothing : this.#dialogOf(this.#edited)}
    `;
  }

  #row(entry: ConfigEntry): TemplateResult {
    return html`<tr>
      <td>
        <span class="mono">${entry.name}</span>
        <span class="hint">${entry.documentation ?? ''}</span>
      </td>
      <td>
        <span class="mono">${entry.value ?? '—'}</span>
        ${
          entry.isOverride
            ? html`<span class="badge good">this topic's own</span>`
            : entry.source === 'default'
              ? nothing
              : html`<span class="badge">from ${entry.source}</span>`
        }
      </td>
      <td class="number">
        ${
          entry.readOnly
            ? nothing
            : html`<button
                class="quiet"
                aria-label="Change ${entry.name}"
                @click=${() => this.#edit(entry)}
              >
                Change
              </button>`
        }
      </td>
    </tr>`;
  }

  #dialogOf(entry: ConfigEntry): TemplateResult {
    return html`<odradek-dialog heading=${entry.name} @closed=${() => this.#edit(undefined)}>
      <form @submit=${this.#submitted}>
        ${problem(this.#error)}
        <label>
          Value
          <input
            name="value"
            class="mono"
            autofocus
            autocomplete="off"
            .value=${entry.value ?? ''}
          />
          <span class="hint">${entry.documentation ?? ''}</span>
        </label>
        <div class="bar">
          ${
            entry.isOverride
              ? html`<button type="button" @click=${() => void this.#change(null)}>
                  Use the broker's value
                </button>`
              : nothing
          }
          <span class="grow"></span>
          <button type="button" @click=${() => this.#edit(undefined)}>Cancel</button>
          <button class="primary">Set for this topic</button>
        </div>
      </form>
    </odradek-dialog>`;
  }

  #edit(entry: ConfigEntry | undefined): void {
    this.#edited = entry;
    this.#error = undefined;
    this.requestUpdate();
  }

  async #submitted(event: Event): Promise<void> {
    event.preventDefault();
    const value = new FormData(event.target as HTMLFormElement).get('value');
    await this.#change(String(value).trim());
  }

  /** Null removes the topic's own value. */
  async #change(value: string | null): Promise<void> {
    const { name } = this.#edited!;
    try {
      await this.context.bus.admin.alterConfig({ topic: this.#topic }, { [name]: value });
      this.context.notify(
        value === null ? `${name} uses the broker's value` : `Set ${name} to ${value}`,
      );
      this.renderRoot.querySelector<DialogElement>(DialogElement.tag)?.close();
      await this.#entries.refresh();
    } catch (error) {
      this.#error = error as Error;
      this.requestUpdate();
    }
  }
}

const ownFirst = (entries: readonly ConfigEntry[]): readonly ConfigEntry[] =>
  entries.toSorted(
    (a, b) => Number(b.isOverride) - Number(a.isOverride) || (a.name < b.name ? -1 : 1),
  );
