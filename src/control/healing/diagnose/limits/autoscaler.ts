// SPDX-License-Identifier: Apache-2.0
/** Builds the advice to raise the maximum of a HorizontalPodAutoscaler, or of the KEDA ScaledObject that controls it. */

import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { countAt, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { isKedasOwn, SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { editorOf, reachedLimit } from './edit.ts';

const [HPA, KEDA] = SCALERS;

export const autoscalerOf = ({ kind, name }: WorkloadRef, hpas: readonly unknown[]): unknown =>
  hpas.find(
    (each) =>
      textAt(each, 'spec', 'scaleTargetRef', 'kind') === kind &&
      textAt(each, 'spec', 'scaleTargetRef', 'name') === name,
  );

/**
 * Returns the advice to double the maximum, but only if the autoscaler says that it wants more replicas. Being at the
 * maximum is not enough, because that many replicas may be just what it needs.
 */
export const autoscalerLimit = (
  hpa: unknown,
  scaledObjects: readonly unknown[],
): ReachedLimit | undefined => {
  const isLimited = listAt(hpa, 'status', 'conditions').some(
    (each) =>
      textAt(each, 'type') === 'ScalingLimited' &&
      textAt(each, 'status') === 'True' &&
      textAt(each, 'reason') === 'TooManyReplicas',
  );
  const current = countAt(hpa, 0, 'spec', HPA.max.field);
  if (!isLimited || countAt(hpa, 0, 'status', 'desiredReplicas') < current) return undefined;

  // KEDA would undo an edit of the HorizontalPodAutoscaler that it has created, so the advice names its ScaledObject.
  const scaledObject = scaledObjects.find(
    (each) => isKedasOwn(hpa) && textAt(each, 'metadata', 'uid') === controllerOf(hpa)?.uid,
  );
  const object = scaledObject ?? hpa;
  const { apiKind: kind, max } = scaledObject ? KEDA : HPA;
  const name = textAt(object, 'metadata', 'name');
  const namespace = textAt(hpa, 'metadata', 'namespace');
  const proposed = 2 * current;
  return reachedLimit(
    { kind, name, namespace },
    editorOf(object, max.field),
    {
      type: 'Replicas',
      field: `spec.${max.field}`,
      observed: 'its autoscaler is at its maximum, and wants more replicas',
      current,
      proposed,
    },
    { type: 'merge', body: { spec: { [max.field]: proposed } } },
  );
};
