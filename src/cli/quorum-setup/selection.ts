// SPDX-License-Identifier: Apache-2.0
/** Which pods are the members of a StatefulSet, and which others a selector takes in. Pure. */
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { SERVING } from '../../base/domain/cluster/marks.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { podLabelsOf } from '../../kubernetes/objects/stores/recognize.ts';

export type Labels = Readonly<Record<string, string>>;

/** A Service that selected by one of these would lose its pods in the next upgrade. */
const CHANGING = /version|chart|revision|hash|checksum/i;

export const isMember = ({ metadata }: KubeObject, set: KubeObject): boolean =>
  metadata.name.replace(/-\d+$/, '') === set.metadata.name && metadata.name !== set.metadata.name;

/** Names the pods that match and are no members. Pods that have ended get no traffic. */
export const foreignPods = (matchLabels: Labels, set: KubeObject, pods: readonly KubeObject[]) =>
  pods
    .filter(
      (pod) => !isMember(pod, set) && selectorMatches({ matchLabels }, pod.metadata.labels ?? {}),
    )
    .filter((pod) => !['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase')))
    .map(({ metadata }) => metadata.name);

/** The StatefulSet's own selector, with further labels of its template where other pods match that too. */
export const memberSelector = (set: KubeObject, pods: readonly KubeObject[]): Labels => {
  const keys = [
    ...Object.keys(textsAt(set, 'spec', 'selector', 'matchLabels')),
    ...listAt(set, 'spec', 'selector', 'matchExpressions').map((each) => textAt(each, 'key')),
  ];
  const labels = Object.entries(podLabelsOf(set)).filter(([key]) => key !== SERVING);
  const selector = Object.fromEntries(labels.filter(([key]) => keys.includes(key)));
  for (const [key, value] of labels) {
    const isShared = pods.every(
      (pod) => !isMember(pod, set) || pod.metadata.labels?.[key] === value,
    );
    const narrows =
      foreignPods({ ...selector, [key]: value }, set, pods).length <
      foreignPods(selector, set, pods).length;
    if (isShared && narrows && !CHANGING.test(key)) selector[key] = value;
  }
  return selector;
};

/** Describes each Service that sends the database's clients to other pods too. */
export const mixedServices = (
  set: KubeObject,
  { services, pods }: Readonly<Record<'services' | 'pods', readonly KubeObject[]>>,
): readonly string[] =>
  services.flatMap((service) => {
    const matchLabels = textsAt(service, 'spec', 'selector');
    const hasMember = pods.some(
      (pod) => isMember(pod, set) && selectorMatches({ matchLabels }, pod.metadata.labels ?? {}),
    );
    const foreign = foreignPods(matchLabels, set, pods);
    return hasMember && foreign.length > 0 && Object.keys(matchLabels).length > 0
      ? `Service ${set.metadata.namespace}/${service.metadata.name} selects members of StatefulSet ${set.metadata.name}, and also other pods, such as ${foreign[0]}: clients can reach the wrong pod. Narrow its selector`
      : [];
  });
