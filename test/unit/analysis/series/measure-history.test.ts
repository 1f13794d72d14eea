// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { MeasureHistory } from '../../../../src/analysis/series/workload-series.ts';
import { containerKey } from '../../../../src/base/domain/cluster/entity.ts';
import { Fleet, factsOf, workloadOf } from '../../../fixtures/console/fleet.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';

it('has a gap where the detector was silent or did not know, and none of the future', () => {
  const history = new MeasureHistory();
  const reports = [
    [0, 1],
    [60, 1],
    [400, 2],
    [420, null],
    [440, 3],
  ] as const;
  for (const [seconds, value] of reports) history.add(value, NOW_MS + 1_000 * seconds);
  const timesMs = [-1, 100, 300, 410, 430, 445, 460].map((seconds) => NOW_MS + 1_000 * seconds);
  expect(history.at(timesMs, NOW_MS + 450_000)).toEqual([null, 1, null, 2, null, 3, null]);
});

it('follows six hours of growth with an error of a tenth of its age', () => {
  const history = new MeasureHistory();
  const steps = 720;
  for (let step = 0; step <= steps; step++) history.add(step, NOW_MS + 30_000 * step);
  for (const step of [0, 100, 400, 700, steps]) {
    const [value] = history.at([NOW_MS + 30_000 * step], NOW_MS + 30_000 * steps);
    expect(step - (value ?? -steps)).toBeLessThanOrEqual((steps - step) / 10);
  }
});

it('gives the series of a workload its crashes and its rollout', () => {
  const fleet = new Fleet(1, 1);
  const old = factsOf(0, 0);
  const trigger = { policyUid: 'p', policyNamespace: 'team-0', policyName: 'all', trigger: 'c' };
  const containers = [containerKey(old.ref.pod.uid, 'app')];
  fleet.engine.bind([{ trigger, detector: 'CrashLoop', params: {}, containers }]);
  fleet.run(20);
  const lastTermination = { reason: 'Error', exitCode: 1, finishedAtMs: fleet.nowMs };
  const crashed = { ...old, restartCount: 1, startedAtMs: fleet.nowMs, lastTermination };
  const next = { ...factsOf(0, 1), templateHash: 'b', podCreatedAtMs: fleet.nowMs };
  fleet.engine.apply(
    [crashed, next].map((each) => ({
      kind: 'upsert',
      podUid: each.ref.pod.uid,
      containers: [each],
    })),
  );
  fleet.run(10);
  const grid = { fromMs: NOW_MS + 10_000, stepMs: 20_000, points: 2 };
  const query = { kind: 'series', workload: workloadOf(0), ...grid, nowMs: fleet.nowMs } as const;
  expect(fleet.engine.query(query).series).toMatchObject({
    lines: [{ quantity: 'crashes', values: [0, 1] }],
    rolloutsMs: [next.podCreatedAtMs],
  });
});
