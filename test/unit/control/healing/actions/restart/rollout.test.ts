// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type {
  UpdateFacts,
  WorkloadFacts,
} from '../../../../../../src/base/domain/actions/healing.ts';
import { blockingRollout } from '../../../../../../src/control/healing/execute/shared/replacement/preconditions.ts';
import { pod, workload } from '../../../safety/valid-input.ts';

const says = (change: Partial<WorkloadFacts>, update: Partial<UpdateFacts> = {}, labels = {}) =>
  blockingRollout({
    target: { ...pod, labels },
    workload: { ...workload, ...change, update: { ...workload.update, ...update } },
  });

/** What the StatefulSet controller updates next, from the last pod down to `partition`; -1: it is done. */
const nextToUpdate = (isUpdated: readonly boolean[], partition: number): number =>
  isUpdated.findLastIndex((each, ordinal) => !each && ordinal >= partition);

describe('a rollout', () => {
  it('of a StatefulSet is under way exactly as long as its controller has a pod to update', () => {
    for (let replicas = 0; replicas <= 5; replicas += 1) {
      for (let partition = 0; partition <= 6; partition += 1) {
        const isUpdated = new Array<boolean>(replicas).fill(false);
        for (;;) {
          const updatedReplicas = isUpdated.filter(Boolean).length;
          const counts = { desiredReplicas: replicas, presentReplicas: replicas, updatedReplicas };
          const next = nextToUpdate(isUpdated, partition);
          expect(
            says(counts, { partition }) !== null,
            JSON.stringify({ ...counts, partition }),
          ).toBe(next !== -1);
          if (next === -1) break;
          isUpdated[next] = true;
        }
      }
    }
  });

  it('of a Deployment is under way until its old pods are gone', () => {
    expect(says({ updatedReplicas: 1 })).toMatch(/1 of 3 replicas are of the newest/);
    expect(says({ presentReplicas: 4 })).toMatch(/has 4 of 3 replicas/);
    expect(says({})).toBeNull();
  });

  it('that a person has paused is not under way, however far it came', () => {
    expect(says({ updatedReplicas: 1, presentReplicas: 4 }, { mode: 'Paused' })).toBeNull();
    expect(says({ observedGeneration: 3 }, { mode: 'Paused' })).toMatch(/has not seen/);
  });

  it('by deletion holds back only pods that would come back with a newer template', () => {
    const onDelete = { mode: 'OnDelete', revision: 'db-2' } as const;
    const revision = (value: string) => ({ 'controller-revision-hash': value });
    expect(says({ updatedReplicas: 1 }, onDelete, revision('db-2'))).toBeNull();
    expect(says({ updatedReplicas: 1 }, onDelete, revision('db-1'))).toMatch(
      /newer template.*would apply to pod web-1.*delete the pod/,
    );
  });
});
