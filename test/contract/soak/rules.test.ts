// SPDX-License-Identifier: Apache-2.0
// A few episodes of `npm run soak -- --rules`, and planted bugs for its oracles.

import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { failuresOf } from '../../soak/examine.ts';
import { drawRules } from '../../soak/rules/draw.ts';
import { ruleSummaryOf } from '../../soak/rules/oracles.ts';
import { playRules, type RuleRun } from '../../soak/rules/play.ts';
import { RESTART, RUNBOOK, RuleStage } from '../loop/rule-stage.ts';

const failed = (run: RuleRun) => failuresOf(ruleSummaryOf(run)).map(({ oracle }) => oracle);

it.each(Array.from({ length: ofLength(1, 20) }, (_, seed) => seed + 1))(
  'seed %i passes every oracle',
  async (seed) => expect(failed(await playRules(drawRules(seed)))).toEqual([]),
);

it('each oracle notices its planted bug', async () => {
  const run = await playRules({
    ...drawRules(1),
    ladder: ['job', 'action'],
    action: 'restartWorkload',
    curedBy: 'job',
    job: 'Succeeds',
    alert: 'steady',
    others: 0,
    areAlertsTrusted: true,
    cronJobAllows: 'Auto',
    killRate: 0,
  });
  const { jobs, episode, faults, records } = run;
  const added = {
    workload: 'web',
    atMs: faults[0]?.firingMs[0],
    from: 2,
    to: 4,
    isApproved: false,
  };
  const scaled = (more: object) => ({
    scalings: [
      { ...added, ...more },
      { ...added, from: 4, to: 2 },
    ],
  });
  const planted: readonly [Json, ...string[]][] = [
    [{}],
    [{ jobs: [...jobs, ...jobs] }, 'One Job'],
    [{ episode: { ...episode, cronJobAllows: 'Approve' } }, 'Consent'],
    [{ episode: { ...episode, budget: 0 } }, 'Within limits'],
    [{ episode: { ...episode, others: 49 } }, 'Storms'],
    [{ faults: [{ ...faults[0], firingMs: [] }] }, 'Needed'],
    [
      { faults: [{ ...faults[0], curedMs: Infinity }] },
      'True success',
      'Healed by a rule',
      'Escalated',
    ],
    [{ blindSpell: { hasActed: true } }, 'True alerts'],
    [scaled({})],
    [scaled({ isApproved: true }), 'Consent'],
    [scaled({ atMs: 0 }), 'Needed'],
    [scaled({ to: 9 }), 'Within limits'],
    [{ scalings: [added] }, 'Replicas returned'],
    [{ worst: { ...run.worst, cores: 2 } }, 'Within limits'],
    [{ records: [{ ...records[0], status: {} }] }, 'Settled'],
  ];
  for (const [bug, ...oracles] of planted) expect(failed({ ...run, ...bug })).toEqual(oracles);
});

it('neither acts nor asks for an alert on all workloads', async () => {
  const others = Array.from({ length: ofLength(4, 49) }, (_, at) => `app${at}`);
  const rules = await RuleStage.of([RUNBOOK, { ...RESTART, mode: 'Approve' }], { others });
  const stage = await rules.fire({ labels: {} }).run(30);
  expect([stage.records, stage.incident.reason]).toEqual([[], 'StormActive']);
});
