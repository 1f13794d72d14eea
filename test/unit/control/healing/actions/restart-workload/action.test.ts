// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import { restartWorkload } from '../../../../../../src/control/healing/actions/restart-workload/action.ts';
import { firstRefusal } from '../../../../../../src/control/safety/guard-table.ts';
import { actFacts, having } from '../../../safety/valid-input.ts';

const trial = { measure: 'Readiness', minSeconds: 30, suspicion: 'NotReady' } as const;
const facts = { ...actFacts, trial, params: {}, policyParams: { automatic: 'WhenNotReady' } };

it.each([
  ['the kubelet reports the failure', {}, false],
  ['only telemetry does', { trial: { ...trial, suspicion: 'Failing' } }, true],
  ['the pod can write to a claim', { target: { ...facts.target, writableVolume: 'data' } }, true],
  ['it has a host port', { target: { ...facts.target, exclusive: ['host port 80'] } }, true],
])('knows whether to ask if %s', (_, change, asks) => {
  expect(restartWorkload.approvalReason?.({ ...facts, ...change }) !== null).toBe(asks);
});

it.each([
  [1, undefined, undefined],
  [0.5, undefined, 'MinHealthy'],
  [1, 'caller', 'MinHealthy'],
])(
  'stops the only Ready pod only if it is known to serve nobody: %d fail, as seen by %s',
  (errorShare, callerUid, reason) => {
    const input = having({
      predicted: [[facts.target], []].map((pods) => ({ pods, desiredReplicas: 1 })),
    });
    const { diagnosis } = input.plan;
    const plan = {
      ...input.plan,
      trial: { ...trial, callerUid },
      diagnosis: { ...diagnosis, evidence: { ...diagnosis.evidence, measures: { errorShare } } },
    };
    expect(firstRefusal(restartWorkload, { ...input, plan }, ['minHealthy'])?.reason).toBe(reason);
  },
);

it('waits until a rare probe would have noticed that the other pods recovered', () => {
  const readinessProbe = { periodSeconds: 60, successThreshold: 1, failureThreshold: 1 };
  const rawTarget = { spec: { containers: [{ readinessProbe }] } };
  expect(restartWorkload.ownSpec?.({ ...facts, rawTarget }).trial?.minSeconds).toBe(120);
});

it('does not fall back to an eviction because a read has failed', () => {
  const surroundings = { kind: 'unknown', missing: 'Services' } as const;
  expect(restartWorkload.resolve?.({ ...facts, surroundings }, null)).toMatchObject({
    reason: 'FactMissing',
  });
});
