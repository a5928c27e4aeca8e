/** Settings that determine how quotas are measured. The quotas themselves are in the cluster's metadata. */
import { INT_MAX, atLeast, int } from '../../config/key.ts';

export const quotaKeys = {
  'quota.window.num': int(11, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Number of windows over which the broker measures the rates of clients and of new connections.',
  }),
  'quota.window.size.seconds': int(1, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Length of each window that quota.window.num counts, in seconds.',
  }),
  'controller.quota.window.num': int(11, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Burst size of the quota controller_mutation_rate, as a number of time windows (KIP-599). This quota limits how many partitions a client may create or delete per second. A client can save up its unused quota for this many windows, and then spend it at once.',
  }),
  'controller.quota.window.size.seconds': int(1, {
    importance: 'low',
    valid: atLeast(1),
    doc: 'Length of each window that controller.quota.window.num counts, in seconds.',
  }),
  'max.connection.creation.rate': int(INT_MAX, {
    updateMode: 'cluster-wide',
    isPerListener: true,
    valid: atLeast(1),
    doc: 'Maximum number of new client connections per second, over all listeners (KIP-612). Further connections wait. Each listener also has a limit of its own, which by default has the same value. To change it, set listener.name.NAME.max.connection.creation.rate, where NAME is the name of the listener in lower case.',
  }),
} as const;
