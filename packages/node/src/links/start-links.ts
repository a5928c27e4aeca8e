/** Enables a broker to run links: tasks that copy topics from another cluster. */
import type { Broker } from '@odradek/broker';
import { LinkManager, type LinkRunner } from '@odradek/broker/links';

export const startLinks = (broker: Broker): void => {
  const tokenUrls = broker.settings.broker['odradek.link.allowed.token.urls'];
  const from = late(() => loadCopying(tokenUrls));
  broker.attach((services) => new LinkManager({ services, runners: { from } }));
};

/** The code that copies topics is loaded on first use, so that brokers without links start faster. */
const loadCopying = async (tokenUrls: readonly string[]): Promise<LinkRunner> => {
  const [{ copyingLinks }, { linkSourceOpener }] = await Promise.all([
    import('@odradek/broker/copying-links'),
    import('./open-source.ts'),
  ]);
  return copyingLinks(linkSourceOpener(tokenUrls));
};

const late = (load: () => Promise<LinkRunner>): LinkRunner => ({
  check: async (link) => (await load()).check(link),
  run: async (services, link) => (await load()).run(services, link),
});
