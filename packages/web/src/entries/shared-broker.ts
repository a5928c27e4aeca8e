/** The entry point `odradek/shared-broker`: one broker for all tabs, without the rest of a bus. */
import { makeWorker } from '#worker-maker';
import { checkOptions } from '@odradek/ports/options';
import { shareBrokerOptions } from '../option-tables.ts';
import { shareBroker as shareBrokerWith } from '../worker/share-broker.ts';
import type { ShareBrokerOptions, SharedBroker } from '../worker/share-broker.ts';

export { HostedBrokerError } from '../worker/failure.ts';
export type { ShareBrokerOptions, SharedBroker } from '../worker/share-broker.ts';

/**
 * Starts one broker for all tabs of the origin. Call it in every tab, with the same name. Resolves when the code of the
 * worker is loaded. Clients can connect as soon as a tab leads.
 *
 * @throws HostedBrokerError when the page was loaded neither over https nor from localhost
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 * import { shareBroker } from 'odradek/shared-broker';
 *
 * const shared = await shareBroker({ name: 'my-app' });
 * const bus = await connect({ host: shared.clientHost, brokers: shared.bootstrap });
 * await bus.close();
 * await shared.close();
 * ```
 */
export const shareBroker = async (options: ShareBrokerOptions): Promise<SharedBroker> => {
  checkOptions('shareBroker', options, shareBrokerOptions());
  const worker = options.worker ?? (await makeWorker('tab', options.storage));
  return shareBrokerWith({ ...options, ...(worker && { worker }) });
};
