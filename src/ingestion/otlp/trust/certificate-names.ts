// SPDX-License-Identifier: Apache-2.0
import type { PeerCertificate } from 'node:tls';

/** Names in a client certificate that its authority has vouched for. */
export interface CertificateNames {
  readonly commonName: string | null;
  readonly dnsNames: readonly string[];
  readonly uris: readonly string[];
  /** When the certificate ends, in ms since 1970. */
  readonly notAfterMs: number;
}

/** One name as OpenSSL prints it, quoted as JSON when it has a character that could deceive. */
const ENTRY = /([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,"]*)(?:, |$)/y;

/** Splits the alternative names; what cannot be split without doubt gives none at all. */
const alternativeNames = (text: string): readonly (readonly [kind: string, name: string])[] => {
  const found: (readonly [string, string])[] = [];
  ENTRY.lastIndex = 0;
  while (ENTRY.lastIndex < text.length) {
    const match = ENTRY.exec(text);
    if (match === null) return [];
    const [, kind = '', name = ''] = match;
    // A quoted name is not one that a list of senders can hold.
    if (!name.startsWith('"')) found.push([kind, name]);
  }
  return found;
};

/** Reads the names of a certificate that has been verified; `null` when there is none. */
export const certificateNames = (
  certificate: Pick<PeerCertificate, 'subject' | 'subjectaltname' | 'valid_to'> | null,
): CertificateNames | null => {
  if (certificate === null || certificate.valid_to === undefined) return null;
  const names = alternativeNames(certificate.subjectaltname ?? '');
  const of = (kind: string): string[] =>
    names.filter(([each]) => each === kind).map(([, name]) => name);
  // Several common names come as a list: which one counts would be a guess.
  const commonName: unknown = certificate.subject?.CN;
  return {
    commonName: typeof commonName === 'string' ? commonName : null,
    dnsNames: of('DNS'),
    uris: of('URI'),
    notAfterMs: Date.parse(certificate.valid_to),
  };
};
