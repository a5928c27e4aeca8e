/**
 * Checks the TLS certificate of a peer that wants to join the cluster as a broker. Brokers have access to all records
 * and metadata, so the check is strict: the certificate must have the same subject as this broker's own, or belong to a
 * super user. A broker that runs in a web page has no certificate and needs a token instead.
 */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import {
  formatPrincipal,
  parseSuperUsers,
  principalOfSubject,
  type BrokerConfig,
} from '@odradek/broker';
import type { PeerCertificate } from '@odradek/ports';
import { subjectOf, verifiedCertificateOf, type ServerTls } from '@odradek/transport/tls';

/** Returns the certificate of another broker, or the reason why the client must not join the cluster. */
export function brokerCertificateOf(
  socket: Socket,
  tls: ServerTls,
  config: BrokerConfig,
): PeerCertificate | string {
  const certificate = verifiedCertificateOf(socket as TLSSocket);
  if (typeof certificate === 'string') return certificate;
  const { subject } = certificate;
  if (subject === ownSubject(tls)) return certificate;
  const principal = principalOfSubject(subject, config['ssl.principal.mapping.rules']);
  const isSuperUser =
    principal !== undefined &&
    parseSuperUsers(config['super.users']).has(formatPrincipal(principal));
  return isSuperUser
    ? certificate
    : `${subject} is not a broker: add its principal to super.users, or give all brokers certificates with the same subject`;
}

const ownSubject = (tls: ServerTls): string =>
  subjectOf(new X509Certificate(String(tls.material.cert)).raw);
