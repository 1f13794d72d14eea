// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { strengthOf } from '../../../../src/analysis/diagnosis/finding.ts';
import { podFindings } from '../../../../src/analysis/diagnosis/pod-findings.ts';
import type { ContainerFacts, PodTrouble } from '../../../../src/base/domain/cluster/entity.ts';
import { web } from './situations.ts';

type State = PodTrouble['state'] | 'Ready';

const findingsOf = (states: readonly State[], failingSinceMs: number | null = null) => {
  const containers = states.map(
    (state, at): ContainerFacts => ({
      ref: {
        pod: { namespace: 'shop', name: `${at}`, uid: `${at}` },
        workload: web.workload,
        container: 'main',
      },
      templateHash: '',
      memoryLimitBytes: null,
      restartCount: 0,
      startedAtMs: 0,
      podCreatedAtMs: 0,
      podReady: state === 'Ready',
      lastTermination: null,
      ...(state !== 'Ready' && { podTrouble: { state, text: state, sinceMs: 1_000 } }),
    }),
  );
  return podFindings(web, containers, { failingSinceMs }, 60_000);
};

it.each<[State[], string[]]>([
  [['Ready'], []],
  [['Unschedulable'], ['unavailable']],
  [['Waiting'], ['unavailable']],
  [['Starting'], ['unavailable']],
  [['NotReady'], ['unready']],
  [['NodeLost', 'Ready'], ['unavailable']],
  [['Unschedulable', 'Ready'], []],
  [['Starting', 'Ready'], []],
])('pods that are %j are evidence of %j', (states, families) => {
  expect(findingsOf(states).map(({ family }) => family)).toEqual(families);
});

it('weighs a pod less the more others are Ready, and names it', () => {
  const [[alone], [among]] = [
    findingsOf(['NotReady']),
    findingsOf(['Ready', 'NotReady', 'Ready', 'Ready']),
  ];
  expect(strengthOf(among!)).toBeLessThan(strengthOf(alone!));
  expect(among).toMatchObject({ podUids: ['1'], onsetMs: 1_000 });
});

it('takes a workload without pods for a fault only if calls to it fail', () => {
  expect(findingsOf([])).toEqual([]);
  expect(findingsOf([], 5_000)).toMatchObject([{ family: 'unavailable', onsetMs: 5_000 }]);
});

it('words missing pods in the past, since an Incident keeps that after a pod has started', () => {
  expect(podFindings(web, [], { failingSinceMs: 0 }, 60_000)[0]?.text).toContain('had no pods');
});

it.each([
  [240_000, true, 260_000],
  [30_000, true, 0],
  [240_000, false, 0],
])('dates crashes after a run of %i ms (Ready: %s)', (lengthMs, wasReady, onsetMs) => {
  const crashed = {
    ref: { pod: { uid: 'a' } },
    restartCount: 6,
    startedAtMs: null,
    podCreatedAtMs: 0,
    lastTermination: { reason: 'Error', finishedAtMs: 330_000 },
  } as ContainerFacts;
  const runs = [{ podUid: 'a', template: '', endedMs: 260_000, lengthMs, wasReady }];
  expect(podFindings(web, [crashed], { failingSinceMs: null, runs }, 340_000)).toMatchObject([
    { onsetMs },
  ]);
});
