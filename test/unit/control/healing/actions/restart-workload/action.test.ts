// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import { restartWorkload } from '../../../../../../src/control/healing/actions/restart-workload/action.ts';
import { firstRefusal } from '../../../../../../src/control/safety/guard-table.ts';
import { localDataOf } from '../../../../../../src/kubernetes/objects/local-data.ts';
import { actFacts, having } from '../../../safety/valid-input.ts';
import { askedText } from '../why-ask.ts';

const trial = { measure: 'Readiness', minSeconds: 30, suspicion: 'NotReady' } as const;
const client = { kind: 'Deployment', name: 'api' };
const facts = { ...actFacts, trial, params: {} };

it('asks although the step has `automatic`', () => {
  const policyParams = { automatic: 'WhenNotReady' };
  expect(askedText(restartWorkload, { ...facts, policyParams })).not.toBeNull();
});

it.each([
  [1, {}, undefined],
  [0.5, {}, 'MinHealthy'],
  [1, { callerUid: 'caller' }, 'MinHealthy'],
  [0.5, { suspicion: 'OwnError' }, undefined],
  [0.5, { callerUid: 'caller', client }, undefined],
  [0.1, { callerUid: 'caller', client }, 'MinHealthy'],
])(
  'stops the only Ready pod only if it serves nobody, or has the fault: %d fail, %j',
  (errorShare, more, reason) => {
    const input = having({
      predicted: [[facts.target], []].map((pods) => ({ pods, desiredReplicas: 1 })),
    });
    const { diagnosis } = input.plan;
    const plan = {
      ...input.plan,
      trial: { ...trial, measure: 'Errors' as const, ...more },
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

const CLAIM = { name: 'data', persistentVolumeClaim: { claimName: 'rows' } };
const SCRATCH = { name: 'data', emptyDir: {} };

const backend = (image: string, volumes: readonly { name: string }[], args: string[] = []) => {
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const containers = [{ name: 'app', image, args, volumeMounts }];
  const rawTarget = { spec: { volumes, containers } };
  return { rawTarget, target: { ...facts.target, ...localDataOf(rawTarget, containers) } };
};

const refusalFor = (change: object) =>
  restartWorkload.preconditions.find(({ objection }) => objection({ ...facts, ...change }))?.reason;

it.each([
  ['a database on a claim', backend('postgres:17', [CLAIM]), undefined],
  ['a pooler with an emptyDir', backend('bitnami/pgbouncer:1', [SCRATCH]), undefined],
  ['a server without volumes', backend('shop/search:1', []), undefined],
  ['a database in memory', backend('redis:7', []), 'NotConfident'],
  ['an unknown program with files', backend('shop/search:1', [SCRATCH]), 'NotConfident'],
  [
    'data beside its claim',
    backend('postgres:17', [SCRATCH, { ...CLAIM, name: 'backup' }]),
    'NotConfident',
  ],
  ['a Redis that saves nothing', backend('redis:7', [CLAIM], ['--save', '']), 'NotConfident'],
  [
    'a Redis with a log',
    backend('redis:7', [CLAIM], ['--save', '', '--appendonly', 'yes']),
    undefined,
  ],
  ['a quorum group', { ...backend('etcd:3', [CLAIM]), isQuorumGroup: true }, 'NotConfident'],
  [
    'a database with replicas',
    { ...backend('postgres:17', [CLAIM]), workload: { ...facts.workload, desiredReplicas: 2 } },
    'NotConfident',
  ],
])('knows whether to ask for the restart of %s', (_, change, reason) => {
  const workload = { ...facts.workload, desiredReplicas: 1, presentReplicas: 1 };
  const own = { ...trial, suspicion: 'FailsCallers', client };
  expect(refusalFor({ workload, trial: own, ...change })).toBe(reason);
});

it.each([
  [0.5, 'TargetBusy'],
  [1, undefined],
])('gives up no pod that serves while a new one does not start: %d fail', (errorShare, reason) => {
  const target = { ...facts.target, exclusive: ['host port 80'] };
  const starting = { ...target, uid: 'new', ready: false, phase: 'Pending', createdAtMs: 2 };
  expect(
    refusalFor({
      target,
      peers: [target, starting],
      sinceMs: 1,
      trial: { ...trial, measure: 'Errors' },
      evidence: { measures: { errorShare } },
    }),
  ).toBe(reason);
});
