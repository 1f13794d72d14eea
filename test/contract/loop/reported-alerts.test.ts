// SPDX-License-Identifier: Apache-2.0
// What a trigger with `reportOnly` finds is reported, and changes nothing else.
import { expect, it } from 'vitest';
import { volumeMetrics } from '../../fixtures/runbook.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { ours } from './revert-stage.ts';
import { RESTART, RuleStage } from './rule-stage.ts';

const CRITICAL = { labels: { deployment: 'web', severity: 'critical' } };
const triggers = [
  { name: 'outage', unavailable: { after: '10s' } },
  { name: 'crashes', crashLoop: {} },
  { name: 'volumes', volumeFilling: { reportOnly: true } },
  { name: 'stuck', alert: { severities: ['critical'], reportOnly: true } },
];

const watched = (...steps: readonly object[]) =>
  RuleStage.of([{ name: 'undo', revert: { healthyFor: '20s' } }, ...steps], {
    policy: { triggers },
  });

const incidentsOf = ({ stage }: RuleStage): readonly Json[] => stage.server.peek(ours('incidents'));

/** Breaks the workload by an edit, and approves the revert. */
const breakAndMend = async ({ stage }: RuleStage, meanwhile = () => {}) => {
  await stage.misconfigure();
  await stage.asked();
  meanwhile();
  await stage.run(30);
  await stage.decide();
  await stage.run(900, () => stage.incident.state === 'Resolved');
  await stage.run(120);
};

it('opens an Incident for a critical alert alone, and runs not even a rule', async () => {
  const rules = await watched(RESTART);
  await rules.fire({ labels: { deployment: 'web', severity: 'warning' } }).run(60);
  expect(incidentsOf(rules)).toEqual([]);
  await rules.fire(CRITICAL).run(240);
  expect([incidentsOf(rules), rules.results]).toMatchObject([
    [{ spec: { detector: 'Alert' }, status: { state: 'Open' } }],
    [],
  ]);
  rules.alerts?.clear();
  expect((await rules.stage.run(400)).incident.state).toBe('Resolved');
});

it('lists an alert in the Incident of its workload, which ends although the alert goes on', async () => {
  const rules = await watched();
  await breakAndMend(rules, () => rules.fire(CRITICAL));
  expect([incidentsOf(rules), rules.results]).toMatchObject([
    [{ status: { state: 'Resolved', alerts: [{ name: 'Stuck', workload: 'web' }] } }],
    ['undo Succeeded Effective'],
  ]);
});

it('mends a fault as usual while an old alert fires, and merges the Incident of the alert', async () => {
  const rules = await watched();
  await rules.fire({ ...CRITICAL, sinceMs: rules.stage.clock.wallMs() - 86_400_000 }).run(120);
  await breakAndMend(rules);
  expect([incidentsOf(rules), rules.results]).toMatchObject([
    [
      { spec: { detector: 'Alert' }, status: { outcome: 'Merged' } },
      { status: { state: 'Resolved', alerts: [{ name: 'Stuck' }] } },
    ],
    ['undo Succeeded Effective'],
  ]);
});

it('only warns of a volume that stays nearly full, and mends a fault beside it', async () => {
  const rules = await watched();
  const { stage } = rules;
  const { telemetry } = stage;
  stage.telemetry = () => {
    const pods = stage.cluster.podsOf('web').map(({ name }) => name);
    const body = Buffer.from(JSON.stringify(volumeMetrics(pods, 4, stage.clock.wallMs())));
    return [...telemetry(), { signal: 'metrics', contentType: 'json', body } as Json];
  };
  const warning = { state: 'Open', impactLevels: [{ level: 'AtRisk' }] };
  expect((await stage.run(400)).incident).toMatchObject(warning);
  await stage.misconfigure();
  await stage.asked();
  await stage.decide();
  await stage.run(900, () => incidentsOf(rules).length > 2);
  await stage.run(5);
  expect(rules.results).toEqual(['undo Succeeded Effective']);
  expect(stage.incident).toMatchObject(warning);
});
