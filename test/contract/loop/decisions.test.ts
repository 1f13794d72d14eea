// SPDX-License-Identifier: Apache-2.0
// What a person reads over HTTP about each container, while the whole loop works.
import { afterEach, describe, expect, it } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { serveDecisions } from '../../../src/operator/serve/decisions.ts';
import { startHttp } from '../../../src/operator/serve/http.ts';
import { LoopWorld } from '../../model/loop-world.ts';

const MINUTE = 60_000;

describe('/decisions', () => {
  const closers: (() => unknown)[] = [];
  afterEach(async () => {
    for (const close of closers.splice(0)) await close();
  });
  const open = async () => {
    const world = new LoopWorld({
      sampleMs: 1_000,
      roundMs: 1_000,
      workloads: ['web', 'cart'],
      policy: {
        targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
        safety: { cooldown: { perTarget: '10m', perAction: '5m' } },
      },
    });
    closers.push(() => world.stop());
    const ok = () => ({ ok: true, message: '' });
    const served = await startHttp(
      { host: '127.0.0.1', port: 0 },
      {
        healthy: ok,
        ready: ok,
        metrics: async () => ({ contentType: '', body: '' }),
        decisions: (url) => serveDecisions((filter) => world.loop.decisions(filter), url),
      },
    );
    closers.push(() => served.close());
    const get = async (query = '') => {
      const reply = await fetch(`http://127.0.0.1:${served.port}/decisions${query}`);
      return { status: reply.status, type: reply.headers.get('content-type'), reply };
    };
    const rows = async (query?: string) => {
      const { decisions } = JSON.parse(await (await get(query)).reply.text());
      return decisions;
    };
    await world.clock.advance(10_000);
    return { world, get, rows };
  };

  it('tells what is done about one leak, and what stands against healing the other', async () => {
    const { world, get, rows } = await open();
    for (const { pods } of world.workloads.map((each) => ({ pods: each.pods() }))) {
      world.leak(pods[0] as ModelObject);
    }
    await world.clock.until(
      () => world.all('incidents').some(({ status }) => status?.reason === 'Cooldown'),
      5 * MINUTE,
    );
    const all = await rows('?namespace=shop');
    const refused = all.find(({ refusal }: { refusal: unknown }) => refusal !== null);
    expect(refused).toMatchObject({
      policy: 'web-leaks',
      trigger: 'leak',
      evidence: { firing: true, classification: 'leak' },
      incident: { state: 'Open', reason: 'Cooldown' },
      refusal: { reason: 'Cooldown', message: expect.stringContaining('perAction') },
      action: null,
    });
    const name = refused.workload.replace('Deployment/', '');
    const own = await rows(`?workload=${name}`);
    expect(own.length).toBeGreaterThan(0);
    expect(own.length).toBeLessThan(all.length);
    expect(await rows('?namespace=elsewhere')).toEqual([]);
    const limited = JSON.parse(await (await get('?limit=1')).reply.text());
    expect(limited).toMatchObject({ leader: true, omitted: all.length - 1 });
    // The reason that the objects give is the same, and that of now.
    const told = (): string => world.all('healingpolicies')[0]?.status?.triggers[0].message;
    const present = /Cooldown: .* after the last restart .* lasts until /;
    expect(await world.clock.until(() => present.test(told()), MINUTE)).toBe(true);
  });

  it('says that a replica which does not lead knows no refusals', async () => {
    const { world, get } = await open();
    world.stop();
    const { reply, type } = await get();
    expect(type).toBe('application/json');
    expect(await reply.json()).toMatchObject({ leader: false, note: expect.any(String) });
  });

  it('refuses a limit that is none', async () => {
    const { get } = await open();
    expect(await get('?limit=-1')).toMatchObject({ status: 400 });
  });
});
