// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the Services that are meant for a workload, but whose selector, port or protocol no longer fits its pods. A
 * Service is taken to be meant for the workload if it selects the pods, did so until a change, has a similar name,
 * or is blamed by an open Incident.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { ARGO_HASH } from '../../../../kubernetes/objects/argo-rollout.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Port } from '../../../../kubernetes/objects/pod-ports.ts';
import { hasEnded } from './evictions.ts';
import type { Evaluation, Finding } from './finding.ts';

type Labels = Readonly<Record<string, string>>;
type Mismatch = Pick<Finding, 'reason' | 'message' | 'fix' | 'doubt'>;

/** How many Services are checked for one workload. */
const MAX_SERVICES = 16;

export const pairsOf = (labels: Labels): readonly string[] =>
  Object.entries(labels).map(([key, value]) => `${key}=${value}`);

export const isPartOf = (part: Labels, whole: Labels): boolean =>
  Object.entries(part).every(([key, value]) => whole[key] === value);

/** Drops a conventional suffix, so that the Service `web-svc` matches the Deployment `web`. */
export const stemOf = (name: string): string =>
  name.replace(/-(?:svc|service|headless|deploy|deployment)$/, '');

/**
 * Indexes the Services of each namespace three ways: by name, by stem of the name, and by the rarest label of the
 * selector.
 */
const indexOf = oncePer((services: readonly ServiceFacts[]) => {
  const selectorLabels = Map.groupBy(
    services.flatMap(({ namespace, selector }) =>
      pairsOf(selector).map((pair) => `${namespace}/${pair}`),
    ),
    (key) => key,
  );
  // A Service selects a pod only if the pod has all its labels, so one is enough for the index. The rarest gives the
  // fewest false candidates.
  const rarest = ({ namespace, selector }: ServiceFacts): string | undefined => {
    const countOf = (pair: string): number =>
      selectorLabels.get(`${namespace}/${pair}`)?.length ?? 0;
    return pairsOf(selector).toSorted((a, b) => countOf(a) - countOf(b))[0];
  };
  const indexBy = (keyOf: (service: ServiceFacts) => string | undefined) => {
    const groups = Map.groupBy(services, (each) => `${each.namespace}/${keyOf(each)}`);
    return (namespace: string, key: string) => groups.get(`${namespace}/${key}`) ?? [];
  };
  return {
    named: indexBy(({ name }) => name),
    alike: indexBy(({ name }) => stemOf(name)),
    selecting: indexBy(rarest),
  };
});

const isNamedPort = (port: Port): boolean => typeof port === 'string';

const listensOn = ({ ports }: ObservedPod, port: Port): boolean =>
  ports !== undefined &&
  (ports.declared.includes(port) || ports.probed.some((each) => each.port === port));

/** A Service as it was when it last led to the workload. */
interface Match {
  readonly selector: string;
  readonly template: string;
  /** How many of its target ports the pods had, and how many they lacked. */
  readonly matchingPorts: number;
  readonly missingPorts: number;
  readonly isTcp: boolean;
}

/** What a Service is compared with. */
export interface ServiceContext {
  readonly state: Pick<ClusterState, 'services' | 'pods' | 'workloads' | 'routes'>;
  readonly workload: WorkloadFacts;
  /** Its Ready pods. */
  readonly pods: readonly ObservedPod[];
  /** The Service that an open Incident blames. */
  readonly recalled: string | undefined;
}

/** Returns whether a Service may select the pods of a workload. Without pods, only its selector shows their labels. */
export const fitsLabels = ({ selector }: ServiceFacts, { podLabels }: WorkloadFacts): boolean =>
  Object.keys(podLabels).length > 0 &&
  (isPartOf(selector, podLabels) || isPartOf(podLabels, selector));

export const selectedBy = (
  { namespace, selector }: ServiceFacts,
  { state }: { readonly state: Pick<ClusterState, 'pods'> },
) =>
  state.pods(namespace).filter(({ facts }) => !hasEnded(facts) && isPartOf(selector, facts.labels));

/** Returns whether the Service selects other pods, or would select those of another workload that has none Ready. */
export const leadsElsewhere = (service: ServiceFacts, context: ServiceContext): boolean =>
  selectedBy(service, context).length > 0 ||
  context.state.workloads(service.namespace).some(
    (other) =>
      other.ref.uid !== context.workload.ref.uid &&
      // An Argo Rollout may take its template from a Deployment, which then has no pods on purpose.
      other.ref.name !== context.workload.argo?.workloadRef?.name &&
      other.readyReplicas === 0 &&
      fitsLabels(service, other),
  );

const selectorMismatch = ({ name, selector }: ServiceFacts, { facts }: ObservedPod): Mismatch => {
  const labels = Object.entries(selector)
    .filter(([key, value]) => facts.labels[key] !== value)
    .map(([key]) => (key in facts.labels ? `${key}=${facts.labels[key]}` : `no label ${key}`));
  return {
    reason: 'ServiceSelector',
    message: `Service ${name} has no endpoints: it selects ${pairsOf(selector).join(',')}, but the pods have ${labels.join(', ')}`,
    fix: "correct the Service's selector, or the labels of the pods",
  };
};

const portMismatch = (name: string, port: Port, declared: readonly Port[]): Mismatch => ({
  reason: 'ServicePort',
  message: `Service ${name} has targetPort ${port}, but the pods declare ${declared.slice(0, 8).join(', ') || 'no port'}`,
  fix: "correct the Service's targetPort, or the ports of the container",
});

/** Follows the Services of one workload. */
export class ServiceWatch {
  /** Both maps are keyed by the name of the Service. */
  #matches = new Map<string, Match>();
  #brokenSinceMs = new Map<string, UnixMs>();

  /**
   * Returns a mismatch that has lasted; `pending`: there is one, but it has not lasted yet. It remembers which Services
   * work, and since when the others have been broken.
   */
  look(context: ServiceContext, { nowMs, afterMs, past }: Evaluation): Finding | 'pending' | null {
    const [newest] = context.pods.toSorted((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
    if (newest === undefined) return null;
    const services = this.#candidates(context, newest);
    for (const name of this.#matches.keys())
      if (!services.some((each) => each.name === name)) this.#matches.delete(name);
    const broken = services.flatMap((service) => {
      const { name } = service;
      const mismatch = this.#check(service, context, newest);
      const sinceMs = this.#brokenSinceMs.get(name) ?? past?.changedAtMs('Service', name) ?? nowMs;
      const command = `describe service/${name}`;
      return mismatch === null ? [] : [{ ...mismatch, service: name, sinceMs, command }];
    });
    this.#brokenSinceMs = new Map(broken.map(({ service, sinceMs }) => [service, sinceMs]));
    if (broken.length === 0) return null;
    return broken.find(({ sinceMs }) => nowMs - sinceMs >= afterMs) ?? 'pending';
  }

  /**
   * Lists the Services that may be meant for the workload: those known from before, similarly named, or selecting it.
   */
  #candidates({ state, workload, recalled }: ServiceContext, { facts }: ObservedPod) {
    const { named, alike, selecting } = indexOf(state.services());
    const { namespace, name } = workload.ref;
    const all = new Set([
      ...[recalled ?? '', ...this.#matches.keys()].flatMap((each) => named(namespace, each)),
      ...alike(namespace, stemOf(name)),
      ...pairsOf(facts.labels)
        .flatMap((pair) => selecting(namespace, pair))
        .filter(({ selector }) => isPartOf(selector, facts.labels)),
    ]);
    return [...all].slice(0, MAX_SERVICES);
  }

  #check(service: ServiceFacts, context: ServiceContext, pod: ObservedPod): Mismatch | null {
    const selectsPods = context.pods.some(({ facts }) => isPartOf(service.selector, facts.labels));
    if (!selectsPods) return this.#checkSelector(service, context, pod);
    return this.#checkProtocol(service, context, pod) ?? this.#checkPorts(service, context, pod);
  }

  /**
   * Decides whether a Service that selects none of the workload's pods should do so. If not, the Service is forgotten.
   */
  #checkSelector(
    service: ServiceFacts,
    context: ServiceContext,
    pod: ObservedPod,
  ): Mismatch | null {
    const { name, selector } = service;
    const before = this.#matches.get(name);
    // A Service that used to select the pods is broken only if its selector or the pod template has changed since.
    // Otherwise a label such as `role=replica` has moved, which is normal.
    const hasChanged =
      before !== undefined &&
      (before.selector !== pairsOf(selector).join() || before.template !== pod.facts.templateHash);
    const isMeant =
      hasChanged || name === context.recalled || stemOf(name) === stemOf(context.workload.ref.name);
    // The preview Service of an aborted Argo Rollout has no pods on purpose. Its selector then differs from the labels
    // of the pods only in Argo's hash, which the destructuring drops.
    const { [ARGO_HASH]: _, ...withoutHash } = selector;
    const isParked = context.workload.argo !== undefined && isPartOf(withoutHash, pod.facts.labels);
    if (isMeant && !isParked && !leadsElsewhere(service, context))
      return selectorMismatch(service, pod);
    this.#matches.delete(name);
    return null;
  }

  /**
   * Finds a Service that forwards only UDP or SCTP to a port that the pods declare as TCP. TCP is also the default, and
   * many UDP ports just omit their protocol. So it counts only if the Service used to forward TCP, or a probe uses the
   * port.
   */
  #checkProtocol(
    { name, protocol, targetPorts = [] }: ServiceFacts,
    context: ServiceContext,
    pod: ObservedPod,
  ): Mismatch | null {
    const port = targetPorts.find((each) => listensOn(pod, each));
    // `protocol` is set only if the Service has no TCP port.
    if (protocol === undefined || port === undefined || pod.ports?.hasOtherProtocol) return null;
    const usedToForwardTcp = name === context.recalled || this.#matches.get(name)?.isTcp === true;
    if (!usedToForwardTcp && !pod.ports?.probed.some((each) => each.port === port)) return null;
    return {
      reason: 'ServiceProtocol',
      message: `Service ${name} forwards only ${protocol} to port ${port}, but the pods declare TCP`,
      fix: "correct the protocol of the Service's port, or of the container's",
      ...(!usedToForwardTcp && {
        doubt: 'a container may use a protocol that it does not declare',
      }),
    };
  }

  /** Finds a target port that no selected pod has. If there is none, it remembers the Service as working. */
  #checkPorts(service: ServiceFacts, context: ServiceContext, pod: ObservedPod): Mismatch | null {
    const { name, selector, targetPorts = [] } = service;
    const { declared = [], probed = [] } = pod.ports ?? {};
    // Declaring a port is optional, so a port number can be missing only if the pod declares others.
    const missing = targetPorts.filter(
      (port) => !listensOn(pod, port) && (isNamedPort(port) || declared.length > 0),
    );
    const matchingPorts = targetPorts.filter((port) => listensOn(pod, port)).length;
    const before = this.#matches.get(name);
    const hasLostPort =
      before !== undefined &&
      matchingPorts < before.matchingPorts &&
      missing.length > before.missingPorts;
    const hasWorkedBefore = name === context.recalled || hasLostPort;
    // Many manifests declare a port that nothing listens on. A passing probe shows that the declared port is real.
    const isDeclarationProven = probed.some(({ port }) => declared.includes(port));
    const lacksAllPorts = missing.length === targetPorts.length;
    const isSuspect = lacksAllPorts && (missing.every(isNamedPort) || isDeclarationProven);
    // The Service may also select pods of other workloads, and one of those may have the port.
    const selected =
      missing.length > 0 && (hasWorkedBefore || isSuspect) ? selectedBy(service, context) : [];
    const port = missing.find((each) => !selected.some((other) => listensOn(other, each)));
    // `selected` is empty unless the missing port is to be reported.
    if (selected.length > 0 && port !== undefined) {
      const mismatch = portMismatch(name, port, declared);
      // A named port must be declared to work. A number need not be, so the finding is sure only if the Service worked
      // before.
      if (hasWorkedBefore || isNamedPort(port)) return mismatch;
      return { ...mismatch, doubt: 'a container may listen on a port that it does not declare' };
    }
    // Remember the Service as working only when all pods are alike. During a rollout, the state from before it is kept,
    // so that a port which the new template drops is noticed.
    const isSettled = context.pods.every(
      ({ facts }) =>
        facts.templateHash === pod.facts.templateHash && isPartOf(selector, facts.labels),
    );
    if (isSettled)
      this.#matches.set(name, {
        selector: pairsOf(selector).join(),
        template: pod.facts.templateHash,
        matchingPorts,
        missingPorts: missing.length,
        isTcp: !service.protocol,
      });
    return null;
  }
}
