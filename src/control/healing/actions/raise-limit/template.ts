// SPDX-License-Identifier: Apache-2.0
/** The higher limit as a change of the pod template, which the workload's controller rolls out. */
import { MAX_PODS_TO_COME, type PredictedState } from '../../../../base/domain/healing.ts';
import { collectionOf } from '../../../../base/domain/workload-kinds.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { settingFields } from '../../diagnose/limits/edit.ts';
import type { Intent } from '../../execute/action.ts';
import { handBack } from '../../execute/shared/rollout/hand-back.ts';
import { serves, unavailable } from '../../execute/shared/rollout/progress.ts';
import { replacementOf } from '../../execute/shared/writes.ts';
import type { Facts } from './params.ts';
import { raisedLimit, templateFields } from './size.ts';
import { inTemplate } from './target.ts';

export const templateIntents = (facts: Facts): readonly Intent[] => {
  const [container, raw] = [inTemplate(facts), facts.read?.['workload']];
  if (container === undefined) return [];
  const { kind, namespace, name, uid } = facts.workload.ref;
  const { group, version, resource } = collectionOf(kind);
  const place = { ...container, pointer: `/spec/template${container.pointer}` };
  const patch = {
    seq: 0,
    verb: 'raiseLimit',
    path: `/apis/${group}/${version}/namespaces/${namespace}/${resource}/${name}`,
    preconditions: { uid, resourceVersion: textAt(raw, 'metadata', 'resourceVersion') },
    body: JSON.stringify(settingFields(place, templateFields(facts), raisedLimit(facts).proposed)),
  };
  return [patch, handBack(patch, raw)].filter((each) => each !== null);
};

/** The present state, the worst that the strategy allows, and the last. */
export const predictRollout = ({
  peers,
  workload,
  target,
  read,
}: Facts): readonly PredictedState[] => {
  const { desiredReplicas } = workload;
  const serving = peers.filter(serves);
  const spare = serving.length - desiredReplicas + unavailable(workload, read?.['workload']);
  const first = serving.slice(0, Math.max(0, spare));
  const coming = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () =>
    replacementOf(target),
  );
  return [peers, peers.filter((pod) => !first.includes(pod)), coming].map((pods) => ({
    pods,
    desiredReplicas,
  }));
};
