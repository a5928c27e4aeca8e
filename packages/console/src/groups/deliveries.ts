/**
 * Renders the web console's table of failed deliveries: records that a share group has received but not processed
 * successfully. For each record, the table shows whether the broker will redeliver it or has given up.
 */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { BrokerError, UnsupportedApi } from '@odradek/client';
import type { Cluster, TopicPartition } from '@odradek/client';
import { listStoredDeliveries } from '@odradek/client/share-state';
import type { StoredDeliveries } from '@odradek/client/share-state';
import { formatCount } from '../look/figures.ts';

const SHOWN_MAX = 100;

/** Empty if the broker does not allow this client to read the state. It needs the right CLUSTER_ACTION. */
export async function gatherDeliveries(
  cluster: Cluster,
  groupId: string,
): Promise<readonly StoredDeliveries[]> {
  try {
    const all = await listStoredDeliveries(cluster, groupId);
    // Records that a member had only fetched ahead have had no attempt.
    return all.filter(({ state, deliveryCount }) => state !== 'acknowledged' && deliveryCount > 0);
  } catch (error) {
    const isRefused =
      error instanceof UnsupportedApi ||
      (error instanceof BrokerError && error.errorName === 'CLUSTER_AUTHORIZATION_FAILED');
    if (isRefused) return [];
    throw error;
  }
}

/** `hrefOf` returns the address of a record. */
export function deliveryTable(
  deliveries: readonly StoredDeliveries[],
  hrefOf: (partition: TopicPartition, offset: number) => string,
): TemplateResult | typeof nothing {
  if (deliveries.length === 0) return nothing;
  return html`<section>
    <h2>Failed deliveries</h2>
    <div class="panel" tabindex="0" role="region" aria-label="Failed deliveries">
      <table>
        <thead>
          <tr>
            <th>Partition</th>
            <th>Offsets</th>
            <th class="number">Deliveries</th>
            <th>Result</th>
          </tr>
        </thead>
        <tbody>
          ${deliveries.slice(0, SHOWN_MAX).map(
            (each) =>
              html`<tr>
                <td>${each.topic}-${each.partition}</td>
                <td><a href=${hrefOf(each, each.firstOffset)}>${rangeOf(each)}</a></td>
                <td class="number">${formatCount(each.deliveryCount)}</td>
                <td>
                  ${
                    each.state === 'available'
                      ? html`<span class="badge warn">repeated</span>`
                      : html`<span class="badge bad">given up</span>`
                  }
                </td>
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    <p class="hint">
      ${
        deliveries.length > SHOWN_MAX
          ? `The first ${SHOWN_MAX} of ${formatCount(deliveries.length)} entries. `
          : nothing
      }A
      record leaves this list when all older records of its partition are finished.
    </p>
  </section>`;
}

export const rangeOf = ({
  firstOffset,
  lastOffset,
}: Pick<StoredDeliveries, 'firstOffset' | 'lastOffset'>): string =>
  firstOffset === lastOffset
    ? formatCount(firstOffset)
    : `${formatCount(firstOffset)} to ${formatCount(lastOffset)}`;
