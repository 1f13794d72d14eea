// SPDX-License-Identifier: Apache-2.0
/** Checks on live objects that what an alert names belongs to the workload. Pure. */

import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { AlertObject } from '../../../../base/domain/evidence/alert.ts';
import { at, listAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ActionFacts } from '../action.ts';

const HPA = 'HorizontalPodAutoscaler';
const AUTOSCALERS = { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' };

export const subjectReads = ({ rule, workload }: ActionFacts): Readonly<Record<string, Place>> =>
  rule?.alert?.object?.kind === HPA
    ? { alertAutoscalers: { ...AUTOSCALERS, namespace: workload.ref.namespace } }
    : {};

/** `undefined`: the object was not found. */
const isOwn = ({ kind, name }: AlertObject, facts: ActionFacts): boolean | undefined => {
  const { peers, target, surroundings, dependencies, workload } = facts;
  if (kind === 'Pod') return peers.some((pod) => pod.name === name) || undefined;
  if (kind === 'PersistentVolumeClaim')
    return peers.some(
      (pod) => pod.claims.includes(name) || `${pod.name}-${pod.writableVolume}` === name,
    );
  if (kind === HPA) {
    const found = listAt(dependencies, 'alertAutoscalers', 'items').find(
      (each) => at(each, 'metadata', 'name') === name,
    );
    const scaled = (field: 'kind' | 'name') =>
      at(found, 'spec', 'scaleTargetRef', field) === workload.ref[field];
    return found === undefined ? undefined : scaled('kind') && scaled('name');
  }
  const selecting = surroundings.kind === 'known' ? surroundings.value.selecting : [];
  const found = selecting.find((each) => each.kind === kind && each.name === name);
  return found && selectorMatches(found.selector, target.labels);
};

/** The object that the trigger names, if the API server shows it to be the workload's. */
export const confirmedObject = (facts: ActionFacts): AlertObject | undefined => {
  const { alert, claim } = facts.rule ?? {};
  const object = claim ? { kind: 'PersistentVolumeClaim', name: claim } : alert?.object;
  return object && isOwn(object, facts) ? object : undefined;
};

const whyNotSubject = (facts: ActionFacts): string | undefined => {
  const { object, doubt } = facts.rule?.alert ?? {};
  // The analysis sees pods, their claims and Services itself, but only the names of these two.
  if (object?.kind !== HPA && object?.kind !== 'PodDisruptionBudget') return doubt;
  const own = isOwn(object, facts);
  if (own === undefined) return doubt;
  return own ? undefined : `names ${object.kind} ${object.name}, which belongs to another workload`;
};

/** Says what about its alert keeps a rule from acting without approval. */
export const alertDoubts = (facts: ActionFacts): readonly string[] => {
  const { name, returnsAfter } = facts.rule?.alert ?? {};
  return [
    whyNotSubject(facts),
    returnsAfter &&
      `has twice come back ${returnsAfter} after the rule ran, so it was probably only pending in between`,
  ].flatMap((clause) => (clause ? `the alert ${name} ${clause}` : []));
};
