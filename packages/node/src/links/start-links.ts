/** Enables a broker to run links: tasks that copy topics from another cluster. */
import type { Broker } from '@odradek/broker';
import { LinkManager, type LinkRunner } from '@odradek/broker/links';

export const startLinks = (broker: Broker): void => {
  broker.attach((services) => new LinkManager({ services, runners: { from: late(loadCopying) } }));
};

/** The code that copies topics is loaded on first use, so that brokers without links start faster. */
const loadCopying = async (): Promise<LinkRunner> => {
  const [{ copyingLinks }, { openLinkSource }] = await Promise.all([
    import('@odradek/broker/copying-links'),
    import('./open-source.ts'),
  ]);
  return copyingLinks(openLinkSource);
};

const late = (load: () => Promise<LinkRunner>): LinkRunner => ({
  check: async (link) => (await load()).check(link),
  run: async (services, link) => (await load()).run(services, link),
});
