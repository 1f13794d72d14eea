// SPDX-License-Identifier: Apache-2.0
/**
 * Finds work that Homeostat began and nobody continues. The operator loses its permissions in a namespace that is
 * removed from `watchNamespaces`, so only a check with the user's credentials can find what it left there.
 */

import type { Unfinished } from '../../base/domain/actions/unfinished.ts';
import { RELEASED, SERVING, WITHDRAWN } from '../../base/domain/cluster/marks.ts';
import { FORCE } from '../../base/domain/cluster/repair-site.ts';
import { unfinishedAction } from '../../control/healing/execute/unfinished-action.ts';
import {
  forcedPodReport,
  isStopReason,
  isUnfinished,
  unfinishedRepair,
} from '../../control/quorum/decide/repair/unfinished.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { parseHealingAction, parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import { textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import { operatorPods } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';
import { installationOf } from './installation.ts';

/** Reports the labels and annotations that an interrupted action has left on a pod. */
const leftoversOn = (pod: KubeObject): readonly Unfinished[] => {
  const namespace = textAt(pod, 'metadata', 'namespace');
  const { name } = pod.metadata;
  const annotations = textsAt(pod, 'metadata', 'annotations');
  const target = `pod ${name} -n ${namespace}`;
  const leftovers: Unfinished[] = [];
  if (FORCE in annotations) leftovers.push(forcedPodReport({ namespace, name }));
  if (RELEASED in annotations)
    leftovers.push({
      problem: `pod ${namespace}/${name} was detached from its ReplicaSet: delete it once its replacement is Ready`,
      commands: [`kubectl delete ${target}`],
    });
  if (textAt(pod, 'metadata', 'labels', SERVING) === WITHDRAWN)
    leftovers.push({
      problem: `pod ${namespace}/${name} is withdrawn from client traffic`,
      commands: [`kubectl label ${target} ${SERVING}=true --overwrite`],
    });
  return leftovers;
};

/**
 * Reports repairs that wait for a user, and any unfinished work in namespaces that this installation does not
 * watch.
 */
export const unfinished: Check = async (context) => {
  const { cluster, operator } = context;
  const [{ watched }, own, groups, actions] = await Promise.all([
    installationOf(context),
    operatorPods(cluster, operator),
    cluster.list({ type: KINDS.groups }),
    cluster.list({ type: KINDS.actions }),
  ]);
  const isAllWatched = own.items.length > 0 && watched.length === 0;
  // The selector leaves out the pods of ReplicaSets, which carry none of these labels and annotations.
  const pods = isAllWatched
    ? { items: [], missing: '' }
    : await cluster.list({ type: BUILT_IN.pods, labelSelector: '!pod-template-hash' });
  const isUnwatched = (object: KubeObject): boolean =>
    own.missing === '' &&
    !isAllWatched &&
    !watched.includes(textAt(object, 'metadata', 'namespace'));
  const repairs = groups.items.flatMap((raw) => {
    const group = parseQuorumGroup(raw);
    const repair = group?.status?.repair;
    if (group === null || !isUnfinished(repair)) return [];
    const needsUser = isUnwatched(raw) || isStopReason(repair.reason);
    return needsUser ? unfinishedRepair(repair, group.metadata) : [];
  });
  const abandoned = [
    ...actions.items.filter(isUnwatched).flatMap((raw) => {
      const action = parseHealingAction(raw);
      return (action && unfinishedAction(action)) ?? [];
    }),
    ...pods.items.filter(isUnwatched).flatMap(leftoversOn),
  ].map((each) => ({
    ...each,
    problem: `${each.problem}. This installation does not watch that namespace`,
  }));
  const findings = [...repairs, ...abandoned].map(
    ({ problem, commands }): Finding => ({ state: 'problem', says: problem, mend: commands }),
  );
  const missing = [own, groups, actions, pods].find((each) => each.missing !== '')?.missing;
  return missing === undefined
    ? findings
    : [...findings, { state: 'unknown', says: `cannot check for unfinished work: ${missing}` }];
};
