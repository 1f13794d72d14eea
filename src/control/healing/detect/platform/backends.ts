// SPDX-License-Identifier: Apache-2.0
/**
 * Says whether a Service has a Ready pod, and which workloads should provide one. The rules for webhooks, DNS and
 * APIServices use it.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import { hasReplicas } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { ObjectName } from '../../../../base/domain/diagnosis/change.ts';
import { objectText } from '../../../../base/domain/evidence/platform.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { fitsLabels, selectedBy } from '../availability/services.ts';
import { describe, kubectl, type PlatformFinding, targetOf, type View } from './finding.ts';

/** Why a Service has no Ready pod. Its message continues a sentence that begins with the Service. */
export type Absence = Pick<
  PlatformFinding,
  'message' | 'sinceMs' | 'waitMs' | 'backends' | 'inspect' | 'commands'
>;

const byName = oncePer(
  (all: readonly ServiceFacts[]) =>
    new Map(all.map((each) => [`${each.namespace}/${each.name}`, each])),
);

/** `undefined`: the Service is missing, or has no selector. */
export const serviceOf = (
  state: Pick<View['state'], 'services'>,
  namespace: string,
  name: string,
) => byName(state.services()).get(`${namespace}/${name}`);

/**
 * Returns whether a pod is Ready. If no pod is known, they may not have been read, so the workloads' status decides.
 */
const isServing = (pods: readonly ObservedPod[], workloads: readonly WorkloadFacts[]): boolean =>
  pods.length > 0
    ? pods.some(({ facts }) => facts.ready)
    : workloads.some((each) => each.readyReplicas > 0);

const troubleIn = (pods: readonly ObservedPod[]): string | undefined =>
  pods.flatMap(({ facts, trouble }) => (trouble ? `pod ${facts.name} is ${trouble.text}` : []))[0];

/** Explains why none of the pods behind a Service is Ready; `undefined`: one is. */
export const absenceOf = (
  service: ObjectName,
  pods: readonly ObservedPod[],
  workloads: readonly WorkloadFacts[],
  { subjects, changedAtMs, afterMs, settleMs }: View,
): Absence | undefined => {
  if (isServing(pods, workloads)) return undefined;
  const workload = workloads.find(({ desiredReplicas }) => desiredReplicas > 0) ?? workloads[0];
  const finding = subjects.find((each) => each.workload.ref.uid === workload?.ref.uid)?.finding;
  const backends = workloads.map(({ ref }) => ref);
  const times = pods.flatMap(({ trouble }) => trouble?.sinceMs ?? []);
  // Without pods, nothing dates the fault. A scan, which alone has `changedAtMs`, then uses the last change of the
  // Service or its workloads.
  if (changedAtMs && pods.length === 0) times.push(...[service, ...backends].map(changedAtMs));
  const isStopped = workload?.desiredReplicas === 0 && hasReplicas(workload.ref.kind);
  const why = isStopped
    ? `${objectText(workload.ref)} is scaled to zero`
    : (finding?.message ?? troubleIn(pods));
  const waitMs = pods.some(({ isStarting }) => isStarting) ? settleMs : afterMs;
  return {
    message: `has no Ready pod${why ? `: ${why}` : ''}`,
    sinceMs: finding?.sinceMs ?? (times.length > 0 ? Math.max(...times) : null),
    // A workload's own finding has already lasted long enough.
    waitMs: finding ? 0 : waitMs,
    backends,
    inspect: describe(workload?.ref ?? { ...service, apiVersion: 'v1', uid: '' }),
    ...(isStopped && {
      commands: [kubectl(['scale', targetOf(workload.ref), '--replicas=1'], service.namespace)],
    }),
  };
};

/** Finds the pods and workloads behind a Service. `absence` is missing if it has a Ready pod, or that is not known. */
export const backendOf = (
  service: ObjectName | undefined,
  view: View,
): {
  readonly absence?: Absence | undefined;
  readonly pods: readonly ObservedPod[];
  readonly workloads: readonly WorkloadFacts[];
} => {
  const none = { pods: [], workloads: [] };
  if (service === undefined || !view.sees(service.namespace)) return none;
  const { namespace, name } = service;
  if (!view.state.routes.hasService(namespace, name)) {
    const inspect = kubectl(['get', 'services,pods'], namespace);
    return {
      ...none,
      absence: { message: 'does not exist', sinceMs: null, waitMs: view.afterMs, inspect },
    };
  }
  const facts = serviceOf(view.state, namespace, name);
  // The Service exists but has no selector, so its endpoints are managed in some other way.
  if (facts === undefined) return none;
  const pods = selectedBy(facts, view);
  const workloads = view.state.workloads(namespace).filter((each) => fitsLabels(facts, each));
  return { pods, workloads, absence: absenceOf(service, pods, workloads, view) };
};
