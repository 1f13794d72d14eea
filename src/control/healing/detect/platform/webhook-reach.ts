// SPDX-License-Identifier: Apache-2.0
/** Says whether the API server has anything to call a webhook for. Pure. */
import { type Selector, selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { Webhook } from '../../../../kubernetes/objects/platform/platform-object.ts';
import type { View } from './finding.ts';

/** Templates count too: the pods that the webhook blocks do not exist. */
const hasPodFor = (selector: Selector, namespace: string, { state }: View): boolean =>
  state.pods(namespace).some(({ facts }) => selectorMatches(selector, facts.labels)) ||
  state.workloads(namespace).some(({ podLabels }) => selectorMatches(selector, podLabels));

/** What is not known may match. */
export const mayBeCalled = (webhook: Webhook, view: View): boolean => {
  const { namespaceSelector, objectSelector, isNamespaced, isOff, resources } = webhook;
  if (isOff) return false;
  if (!isNamespaced) return true;
  const isForSomePods =
    resources.every((each) => each === 'pods') && !selectorMatches(objectSelector, {});
  return (
    view.allNamespaces
      ?.filter(({ name, labels }) =>
        selectorMatches(namespaceSelector, { ...labels, 'kubernetes.io/metadata.name': name }),
      )
      .some(
        ({ name }) => !isForSomePods || !view.sees(name) || hasPodFor(objectSelector, name, view),
      ) ?? true
  );
};
