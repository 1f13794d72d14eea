// SPDX-License-Identifier: Apache-2.0
/** Says whether the selectors of a webhook match anything, so that the API server would call it. */

import { type Selector, selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { Webhook } from '../../../../kubernetes/objects/platform/platform-object.ts';
import type { View } from './finding.ts';

/** Returns whether a pod matches. Pod templates count too, because the pods that the webhook blocks do not exist. */
const hasPodFor = (selector: Selector, namespace: string, { state }: View): boolean =>
  state.pods(namespace).some(({ facts }) => selectorMatches(selector, facts.labels)) ||
  state.workloads(namespace).some(({ podLabels }) => selectorMatches(selector, podLabels));

/**
 * Returns whether any object may match the webhook's selectors. Namespaces and pods that are not known count as a
 * match.
 */
export const mayBeCalled = (webhook: Webhook, view: View): boolean => {
  const { namespaceSelector, objectSelector, isNamespaced, isOff, resources } = webhook;
  if (isOff) return false;
  if (!isNamespaced) return true;
  // A selector that matches an object without labels is taken to match everything.
  const isForSomePods =
    resources.every((each) => each === 'pods') && !selectorMatches(objectSelector, {});
  if (view.allNamespaces === undefined) return true;
  const namespaces = view.allNamespaces.filter(({ name, labels }) =>
    selectorMatches(namespaceSelector, { ...labels, 'kubernetes.io/metadata.name': name }),
  );
  if (!isForSomePods) return namespaces.length > 0;
  return namespaces.some(({ name }) => !view.sees(name) || hasPodFor(objectSelector, name, view));
};
