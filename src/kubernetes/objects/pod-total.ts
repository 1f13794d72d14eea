// SPDX-License-Identifier: Apache-2.0
/**
 * The requests or limits of a whole pod, as the scheduler, the kubelet and a ResourceQuota count them.
 * Source: `PodRequests` and `PodLimits` in k8s.io/component-helpers/resource.
 */
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { isSidecar } from './pod-facts.ts';
import { at, listAt, textAt } from './raw-json.ts';

export const containerStatus = (pod: unknown, name: string): unknown =>
  ['containerStatuses', 'initContainerStatuses']
    .flatMap((list) => listAt(pod, 'status', list))
    .find((each) => textAt(each, 'name') === name);

/** @param raised returns the amount that a container is about to get, or 0 */
export const countedTotal = (
  pod: unknown,
  [field, resource]: readonly ['limits' | 'requests', string],
  raised: (container: string) => number = () => 0,
): number => {
  const amountIn = (list: unknown): number => parseQuantity(String(at(list, resource))) ?? 0;
  const isInfeasible = listAt(pod, 'status', 'conditions').some(
    (each) => textAt(each, 'reason') === 'Infeasible',
  );
  // During a resize the higher amount counts, unless the kubelet has ruled the new one out.
  const inForce = (spec: unknown, status: unknown): number =>
    Math.max(
      isInfeasible && at(status, 'resources') ? 0 : amountIn(at(spec, 'resources', field)),
      amountIn(at(status, 'resources', field)),
      field === 'requests' ? amountIn(at(status, 'allocatedResources')) : 0,
    );
  const amountOf = (spec: unknown, name = textAt(spec, 'name')): number =>
    Math.max(inForce(spec, containerStatus(pod, name)), raised(name));

  // An init container runs beside the sidecars before it, and counts for the whole life of the pod.
  let [running, starting] = [0, 0];
  for (const spec of listAt(pod, 'spec', 'initContainers')) {
    const amount = amountOf(spec);
    if (isSidecar(spec)) running += amount;
    else starting = Math.max(starting, running + amount);
  }
  for (const spec of listAt(pod, 'spec', 'containers')) running += amountOf(spec);
  const total = at(pod, 'spec', 'resources', field, resource)
    ? inForce(at(pod, 'spec'), at(pod, 'status'))
    : Math.max(running, starting);
  return total + amountIn(at(pod, 'spec', 'overhead'));
};
