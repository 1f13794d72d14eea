// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import type { PodFacts } from '../../../../../src/base/domain/actions/healing.ts';
import { sameTarget } from '../../../../../src/control/safety/guards/same-target.ts';
import { container, HOUR, having, NOW, pod, policy, workload } from '../valid-input.ts';
import { itJudges, type Row } from './expect-verdict.ts';

const ofPod = (patch: Partial<PodFacts>) => having({ target: { ...pod, ...patch } });
const ofContainer = (patch: Partial<typeof container>) =>
  ofPod({ containers: [{ ...container, ...patch }] });

const web = { name: 'web', kind: 'Deployment' };
const targeting = (target: object) => having({ policy: policy({ targets: [target] }) });
/** A policy as another version stored it. */
const stored = (patch: object) => {
  const before = policy();
  return having({ policy: { ...before, spec: { ...before.spec, ...patch } } });
};
/** Each field of a target, changed so that the workload or container is no longer selected. */
const targetRows: readonly Row[] = [
  {
    when: 'the policy names another workload now',
    input: targeting({ ...web, resourceName: 'other' }),
    says: ['TargetChanged', 'Deployment shop/web is no longer a target'],
  },
  {
    when: 'the policy names another kind now',
    input: targeting({ ...web, kind: 'StatefulSet', resourceName: 'web' }),
    says: ['TargetChanged', 'no longer a target'],
  },
  {
    when: 'the policy selects other labels now',
    input: targeting({ ...web, selector: { matchLabels: { tier: 'other' } } }),
    says: ['TargetChanged', 'no longer a target'],
  },
  {
    when: 'the policy demands a label that is not there',
    input: targeting({
      ...web,
      selector: { matchExpressions: [{ key: 'x', operator: 'Exists' }] },
    }),
    says: ['TargetChanged', 'no longer a target'],
  },
  {
    when: 'the policy excludes the workload now',
    input: targeting({ ...web, selector: {}, exclude: { names: ['web'] } }),
    says: ['TargetChanged', 'no longer a target'],
  },
  {
    when: 'the policy selects all workloads',
    input: targeting({ ...web, selector: {} }),
    says: 'Pass',
  },
  {
    when: 'the policy watches another container now',
    input: targeting({ ...web, resourceName: 'web', containers: ['sidecar'] }),
    says: ['TargetChanged', 'container app', 'target web'],
  },
];

/** What a ClusterHealingPolicy means for a namespace that has a policy of its own. */
const besideOwn = (own: Parameters<typeof policy>[0]) =>
  having({ policy: { ...policy(), cluster: { uid: 'cluster-1', own: [policy(own)] } } });
const ownRows: readonly Row[] = [
  {
    when: 'a policy of the namespace targets the workload too, in whatever mode',
    input: besideOwn({ mode: 'Observe', suspend: true }),
    says: ['TargetChanged', 'managed by HealingPolicy shop/leaks', 'ClusterHealingPolicy leaks'],
  },
  {
    when: 'the policy of the namespace targets another workload',
    input: besideOwn({ targets: [{ ...web, resourceName: 'other' }] }),
    says: 'Pass',
  },
];

describe('sameTarget', () => {
  itJudges(
    sameTarget,
    ['target', 'workload', 'policy'],
    [
      {
        when: 'the pod is gone',
        input: having({ target: null }),
        says: ['TargetChanged', 'pod shop/web-1 is gone'],
      },
      {
        when: 'another pod has the same name',
        input: ofPod({ uid: 'pod-2' }),
        says: ['TargetChanged', 'pod-1', 'pod-2'],
      },
      {
        when: 'the pod is being deleted',
        input: ofPod({ deleting: true }),
        says: ['TargetChanged', 'already being deleted'],
      },
      {
        when: 'the pod has failed',
        input: ofPod({ phase: 'Failed' }),
        says: ['TargetChanged', 'Failed'],
      },
      {
        when: 'the pod is pending, so that an eviction would skip its disruption budget',
        input: ofPod({ phase: 'Pending' }),
        says: ['TargetChanged', 'Pending'],
      },
      {
        when: 'another workload has the same name',
        input: having({ workload: { ...workload, ref: { ...workload.ref, uid: 'workload-2' } } }),
        says: ['TargetChanged', 'Deployment shop/web'],
      },
      {
        when: 'the workload is gone, which ownership refuses',
        input: having({ workload: null }),
        says: 'Pass',
      },
      {
        when: 'the container is not in the pod',
        input: ofContainer({ name: 'sidecar' }),
        says: ['TargetChanged', 'container app', 'does not exist'],
      },
      {
        when: 'the container does not run',
        input: ofContainer({ startedAtMs: null }),
        says: ['TargetChanged', 'not running'],
      },
      {
        when: 'the container has restarted since the evidence',
        input: ofContainer({ restartCount: 1 }),
        says: ['TargetChanged', '1 restarts now, 0 then'],
      },
      {
        when: 'the container started when the window begins',
        input: ofContainer({ startedAtMs: NOW - 2 * HOUR }),
        says: 'Pass',
      },
      {
        when: 'the container started after the window began',
        input: ofContainer({ startedAtMs: NOW - 2 * HOUR + 1 }),
        says: ['TargetChanged', 'started after the beginning'],
      },
      {
        when: 'the window begins with the OOM kill of its previous run',
        input: ofContainer({
          startedAtMs: NOW - 2 * HOUR + 1_000,
          lastTermination: { reason: 'OOMKilled', finishedAtMs: NOW - 2 * HOUR },
        }),
        says: 'Pass',
      },
      {
        when: 'the window includes samples of a run that was OOM-killed',
        input: ofContainer({
          startedAtMs: NOW - HOUR,
          lastTermination: { reason: 'OOMKilled', finishedAtMs: NOW - HOUR - 1_000 },
        }),
        says: ['TargetChanged', 'started after the beginning'],
      },
      {
        when: 'the trigger was removed from the policy',
        input: having({
          policy: policy({ triggers: [{ name: 'other', memoryLeak: {} }] }),
        }),
        says: ['TargetChanged', 'no trigger leak'],
      },
      {
        when: 'the trigger asks another detector now',
        input: stored({ triggers: [{ name: 'leak', slowQuery: {} }] }),
        says: ['TargetChanged', 'no trigger leak of MemoryLeak'],
      },
      {
        when: 'the step does something else now',
        input: stored({
          actions: [{ name: 'restart', rollback: {}, timeout: '1h', settle: '1m' }],
        }),
        says: ['TargetChanged', 'no action restart that does restart'],
      },
      {
        when: 'the action was removed from the policy',
        input: having({ policy: policy({ actions: [{ name: 'other', restart: {} }] }) }),
        says: ['TargetChanged', 'no action restart'],
      },
      ...targetRows,
      ...ownRows,
    ],
  );
});
