// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  decodePlot,
  encodePlot,
  incidentPlotSchema,
  PLOT_LIMITS,
} from '../../../../src/api/incident-plot.ts';
import type { ReplicaHold } from '../../../../src/api/replica-hold.ts';
import { endOf, gridOver, type Series } from '../../../../src/base/domain/messages/series.ts';
import { inProcessAnalysis } from '../../../../src/offline/simulate/in-process-analysis.ts';
import { ScalingHistory } from '../../../../src/operator/serve/scaling-history.ts';
import { serveSeries } from '../../../../src/operator/serve/series.ts';
import { Fleet, workloadOf } from '../../../fixtures/console/fleet.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';

const fleet = new Fleet(3, 2);
fleet.run(60);
fleet.run(60, [1]);
const scaling = new ScalingHistory();

const get = (change: object = {}) => {
  const params = { ...workloadOf(1), fromMs: NOW_MS, stepMs: 10_000, points: 13, ...change };
  const url = new URL(`http://operator/series?${new URLSearchParams(Object(params))}`);
  const analysis = inProcessAnalysis(fleet.engine, { wallMs: () => fleet.nowMs });
  return serveSeries({ analysis, scaling }, url, fleet.nowMs);
};
const linesOf = async (change?: object) => {
  const { lines } = JSON.parse((await get(change)).body) as Series;
  return Object.fromEntries(lines.map(({ quantity, values }) => [quantity, values]));
};

it('returns rate, errors and latency of complete steps, and gaps for the others', async () => {
  const { rate = [], errors = [], latency = [] } = await linesOf();
  for (const step of [2, 3, 4, 7, 8, 9]) {
    expect(rate[step]).toBeCloseTo(2, 0);
    expect(errors[step]).toBe(step < 6 ? 0 : 1);
    expect(latency[step]).toBeCloseTo(21, -1);
  }
  expect([rate[0], rate[11], rate[12]]).toEqual([null, null, null]);
  expect((await linesOf(workloadOf(2)))['errors']).not.toContain(1);
});

it('returns nothing for the same name in another namespace', async () => {
  expect(await linesOf({ namespace: 'team-2' })).toEqual({});
});

it.each([
  { points: 301 },
  { points: 0 },
  { stepMs: 1 },
  { fromMs: 'now' },
  { name: '' },
  { podUids: 'a,'.repeat(9) },
])('refuses %o', async (change) => expect((await get(change)).status).toBe(400));

it('adds demand, forecast and replicas from the ReplicaHold, until that is deleted', async () => {
  const { namespace, ...workload } = workloadOf(0);
  const hold = (replicas: number, demand?: object) =>
    ({ metadata: { namespace }, spec: { workload }, status: { replicas, demand } }) as ReplicaHold;
  const known = hold(2, { present: 5, expected: 9 });
  for (const [step, each] of [known, known, hold(4)].entries())
    scaling.sample([each], NOW_MS + 10_000 * (step + 1));
  const query = { ...workloadOf(0), points: 5 };
  expect(await linesOf(query)).toEqual({
    demand: [null, 5, 5, null, null],
    forecast: [null, 9, 9, null, null],
    replicas: [null, 2, 2, 4, null],
  });
  scaling.sample([], NOW_MS + 60_000);
  expect(await linesOf(query)).toEqual({});
});

it('covers any period with a bounded grid, whose values an Incident can store to four digits', async () => {
  const value = fc.option(fc.double({ min: 0, max: 1e300, noNaN: true }));
  const size = { minStepMs: 1_000, maxPoints: PLOT_LIMITS.points };
  const values = fc.array(value, { minLength: PLOT_LIMITS.points, maxLength: PLOT_LIMITS.points });
  await fc.assert(
    fc.property(fc.nat(2e9), values, (lengthMs, all) => {
      const grid = gridOver(NOW_MS + 7, NOW_MS + 7 + lengthMs, size);
      expect(grid.fromMs <= NOW_MS + 7 && endOf(grid) + grid.stepMs > NOW_MS + 7 + lengthMs).toBe(
        true,
      );
      const own = all.slice(0, grid.points);
      const plot = incidentPlotSchema.parse(
        encodePlot({ ...grid, lines: [{ quantity: 'rate', values: own }] }),
      );
      const rounded = own.map((each) => each && Number(each.toPrecision(4)));
      expect(decodePlot(plot)).toEqual({ ...grid, lines: [{ quantity: 'rate', values: rounded }] });
    }),
    { seed: 1 },
  );
});
