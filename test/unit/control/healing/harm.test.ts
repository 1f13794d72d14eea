// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { trackedFromStatus } from '../../../../src/control/healing/diagnose/faults/tracked.ts';
import { harmStatus } from '../../../../src/control/healing/report/harm.ts';
import { impactLevelOf } from '../../../../src/control/incidents/impact-level.ts';
import type { Json } from '../../../soak/cluster/objects.ts';

const [ONSET_MS, NOW_MS] = [1_000_000, 1_300_000];
const pod = (ready: boolean, readySinceMs = 0, restartCount = 0) => ({
  readySinceMs,
  facts: {
    name: 'web-5d9c7b-x8qlm',
    namespace: 'shop',
    controller: null,
    createdAtMs: 0,
    ready,
    containers: [{ restartCount, startedAtMs: readySinceMs }],
  },
});
const [OLD, BROKEN] = [pod(true), pod(false)];
const backFor = (seconds: number) => {
  const downUntil = timeText(NOW_MS - 1_000 * seconds);
  return {
    harm: { recoveredAt: downUntil, pods: { workload: 'web', ready: 1, desired: 1, downUntil } },
  };
};

it.each<[string, string, string, Json]>([
  ['no pod is Ready', 'CrashLoop Firing', 'Outage', { pods: [BROKEN] }],
  [
    'a pod is Ready between crashes',
    'CrashLoop Firing',
    'Outage',
    { pods: [pod(true, NOW_MS, 3)] },
  ],
  ['pods are not watched', 'CrashLoop Firing', 'Degraded', { pods: [], isCurrent: false }],
  [
    'a replaced pod still serves',
    'ErrorRate Firing',
    'Failing',
    { pods: [BROKEN], released: [OLD] },
  ],
  ['pods restart during a race', 'Race Firing', 'AtRisk', { pods: [BROKEN] }],
  ['only a new pod crashes', 'RolloutRegression Firing', 'AtRisk', { pods: [OLD, BROKEN] }],
  ['the bad pod is gone', 'RolloutRegression Unknown', 'None', {}],
  [
    'its successor has just started',
    'RolloutRegression Unknown',
    'Unknown',
    { pods: [pod(true, NOW_MS)] },
  ],
  [
    'its requests are not seen',
    'RolloutRegression Unknown',
    'Unknown',
    { classification: 'errors' },
  ],
  ['the pod that crashed runs', 'CrashLoop Unknown', 'Unknown', { pods: [pod(true, ONSET_MS, 3)] }],
  [
    'a replaced pod of web-api serves',
    'ErrorRate Firing',
    'Outage',
    { pods: [], released: [{ facts: { ...OLD.facts, name: 'web-api-5d9c7b-x8qlm' } }] },
  ],
  ['the pods have just come back', 'ErrorRate Firing', 'None', backFor(30)],
  ['they came back minutes ago', 'ErrorRate Firing', 'Failing', backFor(120)],
  ['telemetry has stopped', 'ErrorRate Unknown', 'Unknown', {}],
])('%s, with %s: %s', (_, problem, level, given) => {
  const { pods = [OLD], released = [], isCurrent = true, classification = 'crashes' } = given;
  const [detector, state] = problem.split(' ');
  const [ref, since] = [{ name: 'web', uid: 'web' }, timeText(ONSET_MS)];
  const problems: Json = [
    { workload: 'web', workloadUid: 'web', detector, state, lastTransitionTime: since },
  ];
  const incident: Json = {
    metadata: { namespace: 'shop' },
    spec: { detector, subject: { workload: ref } },
    status: {
      problems,
      harm: given.harm,
      diagnosis: { since },
      evidence: [{ workload: 'web', classification }],
    },
  };
  const cluster: Json = {
    workloads: () => [{ ref, desiredReplicas: 1 }],
    podsOf: () => pods,
    releasedPods: () => released,
    isCurrent: () => isCurrent,
  };
  incident.status.harm = harmStatus(
    cluster,
    {
      incident,
      before: trackedFromStatus(incident),
      problems,
      recovery: { state: 'Unknown', message: '' },
    },
    NOW_MS,
  );
  expect(impactLevelOf(incident, NOW_MS)).toBe(level);
});
