// SPDX-License-Identifier: Apache-2.0
/** Checks on live objects that what an alert names belongs to the workload. */

import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { AlertObject } from '../../../../base/domain/evidence/alert.ts';
import { at, listAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ActionFacts } from '../action.ts';

const HPA = 'HorizontalPodAutoscaler';
const AUTOSCALERS = { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' };

/** Lists the autoscalers of the namespace if the alert names one, to see which workload it scales. */
export const subjectReads = ({ rule, workload }: ActionFacts): Readonly<Record<string, Place>> =>
  rule?.alert?.object?.kind === HPA
    ? { alertAutoscalers: { ...AUTOSCALERS, namespace: workload.ref.namespace } }
    : {};

/**
 * Returns whether an object belongs to the workload; `undefined` if the object was not found. Pods and claims are
 * looked up only among the workload's own: another pod gives `undefined`, and another claim false.
 */
const belongsToWorkload = (
  { kind, name }: AlertObject,
  facts: ActionFacts,
): boolean | undefined => {
  const { peers, target, surroundings, dependencies, workload } = facts;
  if (kind === 'Pod') return peers.some((pod) => pod.name === name) ? true : undefined;
  // The claim of an ephemeral volume is named after its pod and volume.
  if (kind === 'PersistentVolumeClaim')
    return peers.some(
      (pod) => pod.claims.includes(name) || `${pod.name}-${pod.writableVolume}` === name,
    );
  if (kind === HPA) {
    const autoscaler = listAt(dependencies, 'alertAutoscalers', 'items').find(
      (each) => at(each, 'metadata', 'name') === name,
    );
    if (autoscaler === undefined) return undefined;
    const scaled = at(autoscaler, 'spec', 'scaleTargetRef');
    return at(scaled, 'kind') === workload.ref.kind && at(scaled, 'name') === workload.ref.name;
  }
  // Any other kind, such as a Service or a PodDisruptionBudget, belongs to the workload if it selects the target pod.
  const selecting = surroundings.kind === 'known' ? surroundings.value.selecting : [];
  const object = selecting.find((each) => each.kind === kind && each.name === name);
  return object && selectorMatches(object.selector, target.labels);
};

/** The object that the trigger names, if the API server shows it to be the workload's. */
export const confirmedObject = (facts: ActionFacts): AlertObject | undefined => {
  const { alert, claim } = facts.rule ?? {};
  const object = claim ? { kind: 'PersistentVolumeClaim', name: claim } : alert?.object;
  return object && belongsToWorkload(object, facts) ? object : undefined;
};

/** Says why the alert may be about another workload; `undefined` if nothing suggests that. */
const whyNotSubject = (facts: ActionFacts): string | undefined => {
  const { object, doubt } = facts.rule?.alert ?? {};
  // `doubt` is what the analysis has concluded. It stands for pods, claims and Services, which the analysis can check.
  // Of an autoscaler or a budget it knows only the name, so the live object decides if it was found.
  if (object?.kind !== HPA && object?.kind !== 'PodDisruptionBudget') return doubt;
  const belongs = belongsToWorkload(object, facts);
  if (belongs === undefined) return doubt;
  return belongs
    ? undefined
    : `names ${object.kind} ${object.name}, which belongs to another workload`;
};

/** Says what about its alert keeps a rule from acting without approval. */
export const alertDoubts = (facts: ActionFacts): readonly string[] => {
  const { name, returnsAfter } = facts.rule?.alert ?? {};
  const doubts: string[] = [];
  const subjectDoubt = whyNotSubject(facts);
  if (subjectDoubt) doubts.push(subjectDoubt);
  if (returnsAfter)
    doubts.push(
      `has twice come back ${returnsAfter} after the rule ran, so it was probably only pending in between`,
    );
  return doubts.map((doubt) => `the alert ${name} ${doubt}`);
};
