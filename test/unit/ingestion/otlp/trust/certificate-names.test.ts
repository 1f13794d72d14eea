// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { certificateNames } from '../../../../../src/ingestion/otlp/trust/sender-gate.ts';

const VALID_TO = 'Nov 24 21:00:00 2027 GMT';
const of = (subjectaltname: string, CN: unknown = 'x') =>
  certificateNames({ subject: { CN } as never, subjectaltname, valid_to: VALID_TO });

describe('certificateNames', () => {
  it('gives the common name, the DNS names, the URIs and the end', () => {
    expect(of('DNS:a.shop, IP Address:10.0.0.1, URI:spiffe://t/ns/shop/sa/web, DNS:b')).toEqual({
      commonName: 'x',
      dnsNames: ['a.shop', 'b'],
      uris: ['spiffe://t/ns/shop/sa/web'],
      notAfterMs: Date.parse(VALID_TO),
    });
  });

  it('has no certificate when the client had none', () => {
    expect(certificateNames(null)).toBeNull();
    expect(certificateNames({} as never)).toBeNull();
  });

  it('takes no name out of a quoted one, as Node quotes what could deceive', () => {
    const deceiving = 'DNS:"good.example, DNS:evil.example", URI:"spiffe://t/ns/a/sa/b, URI:x"';
    expect(of(deceiving)).toMatchObject({ dnsNames: [], uris: [] });
    expect(of('DNS:"a\\", DNS:evil", DNS:plain')).toMatchObject({ dnsNames: ['plain'] });
  });

  it('gives no names at all when the text cannot be split without doubt', () => {
    expect(of('DNS:a"b, DNS:evil')).toMatchObject({ dnsNames: [] });
    expect(of('DNS:a, nonsense')).toMatchObject({ dnsNames: [] });
  });

  it('does not choose between several common names', () => {
    expect(of('', ['a', 'b'])).toMatchObject({ commonName: null });
    expect(of('', null)).toMatchObject({ commonName: null });
  });
});
