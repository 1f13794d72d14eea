// SPDX-License-Identifier: Apache-2.0
/** Writes that several actions make. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ActionFacts, Intent, ObjectPreconditions, ProbeResult } from '../action.ts';

interface SendOptions {
  readonly preconditions: ObjectPreconditions;
  readonly dryRun: boolean;
}

/** Builds the JSON patch of an intent, which applies only to the version that was evaluated. */
export const guardedPatch = (
  place: Place,
  intent: Intent,
  { preconditions, dryRun }: SendOptions,
): ApiRequest => {
  const tests = Object.entries(preconditions).map(([key, value]) => ({
    op: 'test',
    path: `/metadata/${key}`,
    value,
  }));
  const body = [...tests, ...JSON.parse(intent.body ?? '[]')];
  return { ...place, verb: 'patch', patchType: 'json', body, dryRun };
};

/** The intent to evict a pod. */
export const evict = ({ target }: Pick<ActionFacts, 'target'>, seq: number): Intent => ({
  seq,
  verb: 'evict',
  path: `/api/v1/namespaces/${target.namespace}/pods/${target.name}/eviction`,
  preconditions: { uid: target.uid, resourceVersion: target.resourceVersion },
});

/** Returns the name of the pod that an intent evicts. */
export const evictedBy = ({ path }: Intent): string => path.split('/').at(-2) ?? '';

/**
 * Determines from the pod's uid and deletion timestamp whether it was evicted. The DisruptionTarget condition
 * proves nothing: the API server sets it before it deletes the pod, and may fail in between.
 */
export const probeEviction = (intent: Intent, pod: unknown): ProbeResult => {
  // The pod is evicted if it is gone, if another pod has taken its name, or if it is terminating.
  if (pod === null) return 'done';
  const uid = textAt(pod, 'metadata', 'uid');
  if (uid === '') return 'unknown';
  if (uid !== intent.preconditions.uid) return 'done';
  return at(pod, 'metadata', 'deletionTimestamp') === undefined ? 'notDone' : 'done';
};

/** The pod that is expected to take the place of another. */
export const replacementOf = (target: PodFacts): PodFacts => ({
  ...target,
  name: '',
  uid: '',
  resourceVersion: '',
  nodeName: null,
  ready: true,
  containers: target.containers.map((each) => ({
    ...each,
    restartCount: 0,
    startedAtMs: null,
    lastTermination: null,
  })),
});
