// SPDX-License-Identifier: Apache-2.0
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Log } from '../../../../src/base/instrumentation/log.ts';
import type { IssuerKeys } from '../../../../src/ingestion/otlp/trust/issuer-keys.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { IssuerKeyFeed } from '../../../../src/operator/manager/issuer-key-feed.ts';
import { createSigner, ISSUER } from '../../../fixtures/otlp/token-issuer.ts';
import { settle } from '../../../rig/passing-time.ts';
import { silentLog } from '../../../rig/silent-log.ts';
import { FakeTransport, status } from '../../kubernetes/client/fake-transport.ts';

const MINUTE = 60_000;
const { jwk } = createSigner('ES256');

let clock: VirtualClock;
let transport: FakeTransport;
let told: (IssuerKeys | null)[];
let lines: string[];
let feed: IssuerKeyFeed;

const published: FakeTransport['onRequest'] = ({ path }) => ({
  body: path === '/openid/v1/jwks' ? { keys: [jwk] } : { issuer: ISSUER },
});

beforeEach(() => {
  clock = new VirtualClock();
  transport = new FakeTransport();
  transport.onRequest = published;
  told = [];
  lines = [];
  const note = (message: string) => void lines.push(message);
  const log: Log = { ...silentLog, info: note, error: note };
  feed = new IssuerKeyFeed({ transport, clock, log, onUpdate: (keys) => told.push(keys) });
});
afterEach(() => feed.stop());

describe('IssuerKeyFeed', () => {
  it('reads nothing before it is asked, and then at once', async () => {
    await clock.advance(MINUTE);
    expect(transport.requests).toEqual([]);
    feed.ask();
    await settle();
    expect(transport.requests.map(({ method, path }) => `${method} ${path}`)).toEqual([
      'GET /.well-known/openid-configuration',
      'GET /openid/v1/jwks',
    ]);
    expect(told).toMatchObject([
      { issuer: ISSUER, keys: [{ id: jwk['kid'] }], askedAtMs: clock.wallMs() },
    ]);
  });

  it('reads again every ten minutes, and when it is asked, but not more often than every ten seconds', async () => {
    feed.ask();
    await clock.advance(60 * MINUTE);
    expect(told.length).toBeGreaterThanOrEqual(6);
    expect(told.length).toBeLessThanOrEqual(7);
    told.length = 0;
    for (let each = 0; each < 600; each += 1) {
      feed.ask();
      await clock.advance(100);
    }
    expect(told.length).toBeGreaterThanOrEqual(5);
    expect(told.length).toBeLessThanOrEqual(7);
  });

  it('goes on trying when it fails, ever more slowly, and says so once', async () => {
    transport.onRequest = () => status(403, 'Forbidden');
    feed.ask();
    await clock.advance(30 * MINUTE);
    expect(new Set(told)).toEqual(new Set([null]));
    expect(told.length).toBeGreaterThan(30);
    expect(told.length).toBeLessThan(40);
    expect(lines).toEqual(['the keys of ServiceAccount tokens cannot be read']);
    transport.onRequest = published;
    await clock.advance(MINUTE);
    expect(told.at(-1)).toMatchObject({ issuer: ISSUER });
    expect(lines).toHaveLength(2);
  });

  it('takes an answer without a usable key for a failure', async () => {
    transport.onRequest = () => ({ body: { issuer: ISSUER, keys: [] } });
    feed.ask();
    await settle();
    expect(told).toEqual([null]);
  });

  it('stops at once, asked or not', async () => {
    await feed.stop();
    feed.ask();
    await clock.advance(MINUTE);
    expect(transport.requests).toEqual([]);
    expect(clock.sleeping).toBe(0);
  });
});
