// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { BY_METRICS, Watched } from '../../watched.ts';

describe('Latency', () => {
  it('finds one slow pod of five', () => {
    const web = new Watched('Latency').put('c').put('d').put('e').run(90);
    web.run(40, ({ ref }) => ({ ms: ref.pod.uid === 'd' ? 500 : 20 }));
    expect(web.evidence).toMatchObject({ firing: true, subject: { pod: { uid: 'd' } } });
  });

  it('finds a delay of all requests that a long tail hides', () => {
    const web = new Watched('Latency')
      .run(120, { sigma: 1.5 })
      .run(30, { sigma: 1.5, delayMs: 100 });
    expect(web.state).toBe('firing');
    expect(web.evidence?.summary).toMatch(/^web: p50 is 1\d0 ms, usually/);
  });

  it('learns nothing from a cold start, nor from the fault', () => {
    const web = new Watched('Latency').run(10, { ms: 2_000 }).run(80);
    expect(web.run(900, { ms: 300 }).state).toBe('firing');
  });

  it('does not take the end of an outage with quick failures for slowness', () => {
    const web = new Watched('Latency').run(90, { ms: 200 }).run(600, { ms: 1, errorShare: 1 });
    expect(web.run(60, { ms: 200 }).hasFired).toBe(false);
  });

  it('reads histograms, where a step into the next bucket is no doubling', () => {
    const web = new Watched('Latency', BY_METRICS).run(300, { ms: 95, sigma: 0 });
    expect(web.run(240, { ms: 105, sigma: 0 }).hasFired).toBe(false);
    expect(web.run(180, { ms: 900 }).state).toBe('firing');
  });
});
