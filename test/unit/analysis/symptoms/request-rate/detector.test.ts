// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { TestSpan } from '../../../../fixtures/traces/span-rows.ts';
import { BY_METRICS, Watched } from '../../watched.ts';

describe('RequestRate', () => {
  it.each([
    ['surge', 40],
    ['drop', 0.3],
  ])('finds a %s', (classification, perSecond) => {
    const { evidence } = new Watched('RequestRate').run(90).run(35, { perSecond });
    expect(evidence).toMatchObject({ firing: true, classification });
  });

  it('takes lost spans for no drop, then or afterwards', () => {
    const web = new Watched('RequestRate').run(90).run(240, (_, s) => ({ isLost: s < 120 }));
    expect([web.hasFired, web.state]).toEqual([false, 'fine']);
  });

  it.each([BY_METRICS, { metricsEveryMs: 60_000 }])(
    'hears from a metric that no request comes',
    (setting) => {
      const web = new Watched('RequestRate', setting).run(300);
      expect([web.hasFired, web.state]).toEqual([false, 'fine']);
      expect(web.run(150, { perSecond: 0 }).evidence).toMatchObject({
        firing: true,
        classification: 'drop',
      });
    },
  );

  it('takes the first export of a metric for no surge when spans are sampled', () => {
    const keepsSpan = ({ trace }: TestSpan) => trace % 10 === 0;
    const web = new Watched('RequestRate', { metricsEveryMs: 60_000, keepsSpan }).run(400);
    expect([web.hasFired, web.state]).toEqual([false, 'fine']);
    expect(web.run(180, { perSecond: 40 }).evidence?.classification).toBe('surge');
  });

  it.each([
    [300, false],
    [325, false],
    [355, false],
    [300, true],
  ])('takes sampling that begins after %i s for no drop (new pods: %s)', (seconds, isRollout) => {
    let oneIn = 1;
    const keepsSpan = ({ trace }: TestSpan) => trace % oneIn === 0;
    const web = new Watched('RequestRate', { metricsEveryMs: 60_000, keepsSpan }).run(seconds);
    expect(web.state).toBe('fine');
    oneIn = 10;
    if (isRollout) web.put('c').put('d').remove('a', 'b');
    expect([web.run(300).hasFired, web.state]).toEqual([false, 'fine']);
    expect(web.run(180, { perSecond: 0.3 }).evidence).toMatchObject({
      firing: true,
      classification: 'drop',
    });
  });

  it('accepts a level that stays for more than an hour', () => {
    const web = new Watched('RequestRate').run(90);
    expect(web.run(3_500, { perSecond: 0.5 }).state).toBe('firing');
    expect(web.run(600, { perSecond: 0.5 }).state).toBe('fine');
  });
});
