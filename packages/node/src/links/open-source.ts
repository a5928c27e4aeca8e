/**
 * A cluster link copies topics from another cluster, called its source. This file connects to the source, using the
 * credentials in the link's settings.
 */
import type { OpenLinkSource } from '@odradek/broker/links';
import { Cluster } from '@odradek/client';
import { LinkClusterSource } from '@odradek/client/link-source';
import type { Endpoint } from '@odradek/ports';
import { createSecureClientHost, readClientSecurity } from '../client-settings/client-security.ts';
import { fileSettingIn } from '../client-settings/inline-files.ts';
import { BrokerConfigError } from '../running-broker.ts';

const CLIENT_ID = 'odradek-link';

export const openLinkSource: OpenLinkSource = async ({ addresses, settings }) => {
  const all = new Map(Object.entries(settings));
  // A user with the right to create links must not be able to read files of this machine.
  const file = fileSettingIn(all);
  if (file !== undefined)
    throw new BrokerConfigError(
      `${file} names a file, and a broker reads no files for links: pass certificates as text, as \`odradek link create\` does`,
    );
  const { tls, sasl } = await readClientSecurity(all);
  const host = await createSecureClientHost({ kind: 'tcp' }, tls);
  return new LinkClusterSource(
    host,
    { bootstrap: addresses.map(endpointOf) },
    (options) => new Cluster(host, { ...options, clientId: CLIENT_ID, ...(sasl && { sasl }) }),
  );
};

/** IPv6 addresses have brackets. */
const endpointOf = (address: string): Endpoint => {
  const at = address.lastIndexOf(':');
  return {
    host: address.slice(0, at).replace(/^\[(.*)\]$/, '$1'),
    port: Number(address.slice(at + 1)),
  };
};
