// SPDX-License-Identifier: Apache-2.0

import { detectorOf, type HealingPolicy, isGroupTrigger } from '../../api/healing-policy.ts';
import { namesOneTarget } from '../../api/policy-target.ts';
import { invariantTrigger } from '../../api/remediation-rule.ts';
import { roomOf } from '../../api/step-mode.ts';
import {
  type ServiceDelta,
  type ServiceFacts,
  serviceKey,
} from '../../base/domain/cluster/entity.ts';
import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import { ALERT } from '../../base/domain/evidence/alert.ts';
import { UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import type { Analysis, Binding } from '../../base/domain/messages/analysis.ts';
import { openFaults } from '../../control/incidents/open-faults.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { Targets, type WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { ObjectDeltas } from './object-deltas.ts';

/** The triggers of one policy, and what they were made of. */
interface Bound {
  /** The same as long as nothing of the policy changed. */
  readonly watched: WatchedPolicy;
  readonly triggers: string;
  readonly containers: readonly string[];
  readonly bindings: readonly Binding[];
}

/** Adds what a detector must know about the rest of the policy. */
const boundParams = (policy: HealingPolicy, detector: string, params: unknown): unknown => {
  if (detector === ALERT) return { ...Object(params), isOnlyTarget: namesOneTarget(policy) };
  const room = detector === 'MemoryLeak' && roomOf(policy);
  return room ? { ...Object(params), room } : params;
};

const bindingsOf = ({ policy, targets }: WatchedPolicy): readonly Binding[] =>
  policy.spec.triggers.flatMap((trigger) => {
    const { type, params } = detectorOf(trigger);
    if (isGroupTrigger(trigger) || type === UNAVAILABLE || type === invariantTrigger.id) return [];
    return {
      trigger: {
        policyUid: policy.metadata.uid,
        policyNamespace: policy.metadata.namespace,
        policyName: policy.metadata.name,
        ...(policy.cluster === undefined ? {} : { ofCluster: true }),
        trigger: trigger.name,
      },
      detector: type,
      params: boundParams(policy, type, params),
      containers: targets.containers,
    };
  });

/** The result of a refresh. */
export interface Refreshed {
  /** Every policy with what it selects. */
  readonly watched: readonly WatchedPolicy[];
  /** True when a policy watches other containers or workloads, or by other triggers, than before. */
  readonly isRebound: boolean;
}

/** Computes which Services changed since the last round, so that only changes cross to the analysis worker. */
export class ServiceDeltas {
  #sent = new Map<string, ServiceFacts>();

  /** Takes all Services that are there now. */
  next(services: readonly ServiceFacts[]): readonly ServiceDelta[] {
    const deltas: ServiceDelta[] = [];
    const sent = new Map<string, ServiceFacts>();
    for (const service of services) {
      const key = serviceKey(service);
      if (!isSame(this.#sent.get(key), service)) deltas.push({ kind: 'upsert', service });
      sent.set(key, service);
    }
    for (const [key, { namespace, name }] of this.#sent) {
      if (!sent.has(key)) deltas.push({ kind: 'delete', service: { namespace, name } });
    }
    this.#sent = sent;
    return deltas;
  }
}

/** A status update creates a new object with the same facts. */
const isSame = (before: ServiceFacts | undefined, now: ServiceFacts): boolean =>
  before === now || JSON.stringify(before) === JSON.stringify(now);

/**
 * Keeps the analysis worker informed: which containers and Services exist, and which trigger watches
 * which. Runs on every replica, so that a standby is warm.
 */
export class Bindings {
  readonly #targets = new Targets();
  readonly #deltas = new ObjectDeltas();
  readonly #services = new ServiceDeltas();
  #bound = new Map<string, Bound>();
  #watched: readonly WatchedPolicy[] | null = null;
  #faults: readonly OpenFault[] = [];
  #sentServices: readonly ServiceFacts[] = [];

  /** Applies the changes since the last call, and sends the relevant ones to the analysis worker. */
  refresh(state: ClusterState, analysis: Analysis): Refreshed {
    const changes = state.takeChanges();
    // All pods are sent, those too that no policy selects: telemetry names them, and calls go to them.
    const deltas = this.#deltas.next(changes.pods, state.actions());
    const services = [...this.#changedServices(state.services()), ...(changes.routes ?? [])];
    if (deltas.length + services.length > 0) analysis.apply(deltas, services);
    const { reverts } = changes;
    // A worker that is not ready has lost the earlier reverts too. A fight that goes on shows again.
    if (reverts.length > 0) analysis.query({ kind: 'reverted', reverts }).catch(() => undefined);
    const watched = this.#targets.refresh(state, changes);
    const hasOtherWorkloads =
      watched !== this.#watched && watched.some((each) => this.#selectsOthers(each));
    const isRebound = watched !== this.#watched && this.#rebind(watched);
    const faults = openFaults(state.incidents());
    const hasOtherFaults =
      faults.length !== this.#faults.length ||
      faults.some(({ id }, at) => id !== this.#faults[at]?.id);
    // In one message, so that no detector runs before it knows of the open Incidents.
    if (isRebound || hasOtherFaults)
      analysis.bind(
        [...this.#bound.values()].flatMap(({ bindings }) => bindings),
        faults,
      );
    this.#watched = watched;
    this.#faults = faults;
    return { watched, isRebound: isRebound || hasOtherWorkloads };
  }

  /** A workload without pods changes no binding. */
  #selectsOthers({ policy, targets: { workloads } }: WatchedPolicy): boolean {
    const before = this.#bound.get(policy.metadata.uid)?.watched.targets.workloads ?? [];
    return (
      before !== workloads &&
      (before.length !== workloads.length ||
        before.some(
          ({ ref, desiredReplicas }, at) =>
            ref.uid !== workloads[at]?.ref.uid ||
            (desiredReplicas === 0) !== (workloads[at].desiredReplicas === 0),
        ))
    );
  }

  #changedServices(services: readonly ServiceFacts[]): ReturnType<ServiceDeltas['next']> {
    if (services === this.#sentServices) return [];
    this.#sentServices = services;
    return this.#services.next(services);
  }

  /** Updates the bindings. @returns whether a policy watches something else than before */
  #rebind(watched: readonly WatchedPolicy[]): boolean {
    const bound = new Map(
      watched.map((each) => [each.policy.metadata.uid, this.#boundOf(each)] as const),
    );
    const isSame =
      bound.size === this.#bound.size &&
      [...bound].every(([uid, { bindings }]) => this.#bound.get(uid)?.bindings === bindings);
    this.#bound = bound;
    return !isSame;
  }

  #boundOf(watched: WatchedPolicy): Bound {
    const { policy, targets } = watched;
    const before = this.#bound.get(policy.metadata.uid);
    if (before?.watched === watched) return before;
    const { containers } = targets;
    const triggers = JSON.stringify([policy.spec.triggers, roomOf(policy)]);
    return before?.triggers === triggers && before.containers === containers
      ? { ...before, watched }
      : { watched, triggers, containers, bindings: bindingsOf(watched) };
  }
}
