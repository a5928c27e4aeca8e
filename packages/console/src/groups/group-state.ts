/** Shows the state of a group as a coloured badge, and the type of the group as a word. */
import { html } from 'lit';
import type { TemplateResult } from 'lit';

const KINDS: Readonly<Record<string, string>> = {
  Stable: 'good',
  PreparingRebalance: 'warn',
  CompletingRebalance: 'warn',
  Assigning: 'warn',
  Reconciling: 'warn',
  Dead: 'bad',
};
const WORDS: Readonly<Record<string, string>> = {
  PreparingRebalance: 'preparing rebalance',
  CompletingRebalance: 'completing rebalance',
};

export const groupState = (state: string): TemplateResult =>
  html`<span class="badge ${KINDS[state] ?? ''}"
    >${WORDS[state] ?? (state === '' ? 'unknown' : state.toLowerCase())}</span
  >`;

/** Members of share groups read topics as queues. Old brokers do not report the type. */
export const groupType = (type: string): string =>
  type === '' ? '—' : type === 'share' ? 'queue' : type;
