/**
 * A cluster link copies topics from another cluster, called its source. This file connects to the source, using the
 * credentials in the link's settings.
 */
import type { OpenLinkSource } from '@odradek/broker/links';
import { Cluster } from '@odradek/client';
import { LinkClusterSource } from '@odradek/client/link-source';
import type { Endpoint } from '@odradek/ports';
import { createSecureClientHost, readClientSecurity } from '../client-settings/client-security.ts';
import { admittedSettings } from './link-settings.ts';

const CLIENT_ID = 'odradek-link';

/** `tokenUrls` is the broker's setting `odradek.link.allowed.token.urls`. */
export const linkSourceOpener =
  (tokenUrls: readonly string[]): OpenLinkSource =>
  async ({ addresses, settings }) => {
    const admitted = admittedSettings(new Map(Object.entries(settings)), tokenUrls);
    const { tls, sasl } = await readClientSecurity(admitted);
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
