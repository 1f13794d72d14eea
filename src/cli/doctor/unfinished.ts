// SPDX-License-Identifier: Apache-2.0
/**
 * Finds work that Homeostat began and nobody continues. An operator has no permission left in a namespace that was
 * taken out of `watchNamespaces`, so only a user's own permissions can find what it left there.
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
import { OWN_PODS } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';
import { installationOf } from './installation.ts';

const marksOn = (pod: KubeObject): readonly Unfinished[] => {
  const [namespace, name] = [textAt(pod, 'metadata', 'namespace'), pod.metadata.name];
  const annotations = textsAt(pod, 'metadata', 'annotations');
  const target = `pod ${name} -n ${namespace}`;
  const found: Unfinished[] = [];
  if (FORCE in annotations) found.push(forcedPodReport({ namespace, name }));
  if (RELEASED in annotations)
    found.push({
      problem: `pod ${namespace}/${name} was detached from its ReplicaSet: delete it once its replacement is Ready`,
      commands: [`kubectl delete ${target}`],
    });
  if (textAt(pod, 'metadata', 'labels', SERVING) === WITHDRAWN)
    found.push({
      problem: `pod ${namespace}/${name} is withdrawn from client traffic`,
      commands: [`kubectl label ${target} ${SERVING}=true --overwrite`],
    });
  return found;
};

/** Reports repairs that wait for a user, and all that was left where no operator of this installation works. */
export const unfinished: Check = async (patient) => {
  const { cluster, operator } = patient;
  const [{ watched }, own, ...lists] = await Promise.all([
    installationOf(patient),
    cluster.list({ type: BUILT_IN.pods, namespace: operator, labelSelector: OWN_PODS }),
    cluster.list({ type: KINDS.groups }),
    cluster.list({ type: KINDS.actions }),
  ]);
  const isAllWatched = own.items.length > 0 && watched.length === 0;
  // The selector leaves out the pods of ReplicaSets, which carry none of these marks.
  const pods = isAllWatched
    ? { items: [], missing: '' }
    : await cluster.list({ type: BUILT_IN.pods, labelSelector: '!pod-template-hash' });
  const isLeft = (object: KubeObject): boolean =>
    own.missing === '' &&
    !isAllWatched &&
    !watched.includes(textAt(object, 'metadata', 'namespace'));
  const [groups, actions] = lists;
  const repairs = groups.items.flatMap((raw) => {
    const group = parseQuorumGroup(raw);
    const repair = group?.status?.repair;
    if (group === null || !isUnfinished(repair)) return [];
    return isLeft(raw) || isStopReason(repair.reason)
      ? unfinishedRepair(repair, group.metadata)
      : [];
  });
  const others = [
    ...actions.items.filter(isLeft).flatMap((raw) => {
      const record = parseHealingAction(raw);
      return (record && unfinishedAction(record)) ?? [];
    }),
    ...pods.items.filter(isLeft).flatMap(marksOn),
  ].map((each) => ({
    ...each,
    problem: `${each.problem}. This installation does not watch that namespace`,
  }));
  const found = [...repairs, ...others].map(
    ({ problem, commands }): Finding => ({ state: 'problem', says: problem, mend: commands }),
  );
  const missing = [own, groups, actions, pods].find((each) => each.missing !== '')?.missing;
  return missing === undefined
    ? found
    : [...found, { state: 'unknown', says: `cannot check for unfinished work: ${missing}` }];
};
