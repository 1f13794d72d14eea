// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { confident } from '../../../../../src/control/safety/guards/confident.ts';
import { causeAt, errorsIn } from '../../../../model/disturbances.ts';
import { pod, valid } from '../valid-input.ts';

const { target, diagnosis } = valid.plan;
const web = { name: 'web', workload: target.workload };
const podUid = target.pod.uid;
const plan = {
  ...valid.plan,
  diagnosis: {
    ...diagnosis,
    evidence: errorsIn(target, diagnosis.evidence.trigger, 0, valid.nowMs),
  },
};

it.each([
  ['this replica', causeAt([web], { podUid, probability: 0.9 }), 'Pass'],
  ['perhaps this replica', causeAt([web], { podUid, probability: 0.89 }), 'Refuse'],
  ['another replica', causeAt([web], { podUid: 'other' }), 'Refuse'],
  ['a query', causeAt([web], { podUid, kind: 'SlowQuery' }), 'Refuse'],
  ['not known', null, 'Refuse'],
])('confident, of a restart when the cause is %s', (_, found, kind) => {
  expect(confident.check({ ...valid, plan, cause: known(found, 0, '') }).kind).toBe(kind);
});

it.each([
  [1, 'Refuse'],
  [2, 'Pass'],
])('confident, of the exhausted pool of one among %i replicas', (count, kind) => {
  const cause = known(causeAt([web], { podUid, kind: 'PoolExhausted' }), 0, '');
  const peers = known([pod, { ...pod, uid: 'other' }].slice(0, count), 0, '');
  expect(confident.check({ ...valid, plan, cause, peers }).kind).toBe(kind);
});

it.each([
  [-3_600_000, 'Pass'],
  [-20_000, 'Refuse'],
  [20_000, 'Refuse'],
])('confident, of a restart when the container ended %i ms after the onset', (afterMs, kind) => {
  const found = causeAt([web], { podUid, kind: 'Rollout' });
  const lastTermination = { reason: 'OOMKilled', finishedAtMs: found.onsetMs + afterMs };
  const containers = pod.containers.map((each) => ({ ...each, lastTermination }));
  const peers = known([{ ...pod, containers }], 0, '');
  expect(confident.check({ ...valid, plan, cause: known(found, 0, ''), peers }).kind).toBe(kind);
});

it.each([
  ['has lost its readiness', 30_000, 'Pass'],
  ['is still starting', -2_000, 'Refuse'],
])('confident, of a restart of a pod that %s', (_, afterStartMs, kind) => {
  const cause = known(causeAt([web], { podUid }), 0, '');
  const notReadySinceMs = pod.containers[0]!.startedAtMs! + afterStartMs;
  const peers = known([{ ...pod, ready: false, notReadySinceMs }], 0, '');
  expect(confident.check({ ...valid, plan, cause, peers }).kind).toBe(kind);
});

it.each([
  ['Deadlock', 'Threads', 'restart', 'Pass'],
  ['Deadlock', 'Threads', 'rollback', 'Refuse'],
  ['Deadlock', 'Database', 'rollback', 'Pass'],
  ['Deadlock', 'Database', 'restart', 'Refuse'],
  ['Livelock', null, 'restart', 'Refuse'],
  ['Race', null, 'restart', 'Refuse'],
  ['StaleRead', null, 'restart', 'Refuse'],
] as const)(
  'confident, of a %s (%s) and a %s, whatever the diagnosis',
  (cause, kind, action, verdict) => {
    const deadlock = kind && { deadlock: { kind, blockers: [target], witnesses: [] } };
    const evidence = { ...plan.diagnosis.evidence, detector: cause, ...deadlock };
    const own = {
      ...plan,
      step: { ...plan.step, action },
      diagnosis: { ...diagnosis, cause, evidence },
    };
    const found = known(causeAt([web], { podUid }), 0, '');
    expect(confident.check({ ...valid, plan: own, cause: found }).kind).toBe(verdict);
  },
);
