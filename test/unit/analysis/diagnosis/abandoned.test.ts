// SPDX-License-Identifier: Apache-2.0
// Requests that their callers give up on (HTTP 499) have failed, but that alone does not show whose fault it is.
import { describe, expect, it } from 'vitest';
import { requestMetric } from '../../../bench/rca/stage.ts';
import { type Request, Scripted } from './scripted.ts';

const watched = (): Scripted => {
  const shop = new Scripted({ web: 2 });
  shop.stage.watch(['ErrorRate', 'RolloutRegression']);
  return shop;
};

/** The findings that say how often requests fail, apart from those of triggers. */
const failing = ({ stage }: Scripted) =>
  stage.outcome().situation.findings.filter((each) => each.family === 'failing' && !each.isFiring);

/** `web` works and then queries; later, every second request is abandoned after 400 ms. */
const abandoning = async (
  usualMs: number,
  isReleased: boolean,
  stuckIn: 'work' | 'query' | 'either',
) => {
  const shop = watched();
  const usual = (request: Request) => {
    request.work(usualMs);
    return request.query(5);
  };
  await shop.run(120, shop.service('web', usual));
  if (isReleased) for (const replica of [0, 1]) shop.roll('web', replica);
  let count = 0;
  const troubled = shop.service('web', (request) => {
    count += 1;
    if (count % 2 === 0) return usual(request);
    if (stuckIn === 'work') request.query(5);
    request[stuckIn === 'query' ? 'query' : 'work'](400);
    request.abandon();
    return undefined;
  });
  await shop.run(180, troubled);
  return shop;
};

describe('abandoned requests', () => {
  it.each([
    ['impatient callers', 600, false, 'work', []],
    ['impatient callers that come with a release', 600, true, 'work', []],
    ['a slow service', 20, false, 'work', ['web Slow']],
    ['a slow release', 20, true, 'work', ['web Rollout']],
    ['its own work, or a query that never ended', 20, false, 'either', []],
    ['a release with either', 20, true, 'either', ['web Rollout']],
    ['a slow database', 20, false, 'query', ['orders SlowQuery']],
  ] as const)(
    'fail for trigger and diagnosis alike: %s',
    async (_, usualMs, isReleased, stuckIn, named) => {
      const shop = await abandoning(usualMs, isReleased, stuckIn);
      expect([...shop.stage.firing.keys()]).toContain('ErrorRate web');
      expect([...shop.named]).toEqual(named);
      expect(failing(shop).map(({ share }) => share)).toEqual([expect.closeTo(0.5, 1)]);
    },
  );

  it.each([
    ['at once', 0.03, 0],
    ['after a long wait', 0.4, 1],
  ])(
    'count in a metric by the same rule, and blame no release: %s',
    async (_, seconds, failures) => {
      const shop = watched();
      const { stage } = shop;
      const report = async (exports: number, abandoned: number, suffix = '') => {
        const requests = Array.from({ length: 100 }, (_, at) =>
          at < abandoned ? { seconds, isFailed: true } : { seconds: 0.6, isFailed: false },
        );
        for (let each = 0; each < exports; each += 1) {
          const range = [stage.nowMs, stage.nowMs + 15_000] as const;
          for (const pod of [`web-0${suffix}`, `web-1${suffix}`])
            stage.add(requestMetric({ service: 'web', pod }, range, requests, '499'));
          await shop.run(15);
        }
      };
      // The diagnosis reads metrics only once it has seen a span or a counted call.
      await shop.run(5, shop.service('web'));
      await report(20, 0);
      for (const replica of [0, 1]) shop.roll('web', replica);
      await report(16, 50, '-new');
      expect(stage.firing.has('ErrorRate web')).toBe(failures > 0);
      expect(failing(shop)).toHaveLength(failures);
      expect([...shop.named]).toEqual([]);
    },
  );
});
