// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Incident } from '../../../../../src/api/incident.ts';
import { handoverOf } from '../../../../../src/control/quorum/decide/handover.ts';
import { type GroupView, NO_VIEW } from '../../../../../src/control/quorum/decide/view.ts';
import { watchedState } from '../../../../../src/offline/backtest/watched-state.ts';
import { ETCD, QuorumWorld } from '../../../../model/quorum-world.ts';

it('hands over for a fault of the workload that showed first in another pod, and not to that pod', () => {
  const state = watchedState(new QuorumWorld(3, {}).server);
  const pods = state.pods(ETCD.namespace).map(({ facts }) => facts);
  const view: GroupView = {
    ...NO_VIEW,
    sight: {
      ...NO_VIEW.sight,
      leader: { name: 'etcd-0', term: 2n },
      voters: pods.map(({ name }) => ({ name, state: 'Serving' })),
    },
    course: {
      ...NO_VIEW.course,
      isSteady: true,
      finding: { verdict: 'Healthy', about: [], summary: '' },
    },
  };
  const incident = {
    metadata: { name: 'slow' },
    spec: { subject: { pod: { uid: pods[1]?.uid } } },
    status: { leaderToMove: 'etcd-0' },
  } as Incident;
  expect(
    handoverOf(view, {
      workload: state.workloads(ETCD.namespace)[0]!,
      pods,
      incidents: [incident],
    }),
  ).toMatchObject({ to: 'etcd-2' });
});
