// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { REVISION_LABEL } from '../../../../../src/base/domain/actions/healing.ts';
import {
  type HandoverFacts,
  handoverOf,
} from '../../../../../src/control/quorum/decide/handover.ts';
import { NO_VIEW } from '../../../../../src/control/quorum/decide/view.ts';

it.each([
  [0, 2, undefined],
  [1, 2, undefined],
  [8, 2, undefined],
  [8, 1, 'etcd-10'],
])(
  'counts a partition from `ordinals.start`: from %i on, partition %i, the second pod leads',
  (start, partition, heir) => {
    const names = [0, 1, 2].map((each) => `etcd-${start + each}`);
    const pods = names.map((name, index) => ({
      name,
      uid: name,
      ready: true,
      deleting: false,
      labels: { [REVISION_LABEL]: index === 2 ? 'new' : 'old' },
    }));
    const workload = { update: { mode: 'Rolling', revision: 'new', partition } };
    const { sight, course } = NO_VIEW;
    const move = handoverOf(
      {
        ...NO_VIEW,
        sight: {
          ...sight,
          voters: names.map((name) => ({ name, state: 'Serving' })),
          leader: { name: names[1]!, term: 1n },
        },
        course: { ...course, isSteady: true, finding: { ...course.finding, verdict: 'Healthy' } },
      },
      { workload, pods, incidents: [] } as unknown as HandoverFacts,
    );
    expect(move?.to).toBe(heir);
  },
);
