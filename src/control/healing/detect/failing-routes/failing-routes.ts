// SPDX-License-Identifier: Apache-2.0
/**
 * Reports lasting server errors at an ingress controller or gateway that no workload's symptom explains. The
 * analysis finds the errors. `PlatformWatch` asks for the findings, and opens an Incident for the route or the
 * proxy. Nothing acts on them.
 */

import { detectorOf, type HealingPolicy } from '../../../../api/healing-policy.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { serviceKey } from '../../../../base/domain/cluster/entity.ts';
import { isAtLeast, outageLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import { type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { FailingRoute } from '../../../../base/domain/evidence/failing-route.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import type { HealingPorts } from '../../ports.ts';
import { fitsLabels, selectedBy } from '../availability/services.ts';
import type { EvidenceStore } from '../evidence-store.ts';
import { serviceOf } from '../platform/backends.ts';
import type { PlatformFinding } from '../platform/finding.ts';
import { objectKey } from '../platform/rules.ts';
import { objectOf, proxyFinding, routeFinding, type ToRoute } from './finding.ts';

/** A proxy's metrics still show the errors of a fault for this long after it has ended. */
const LATE_MS = 120_000;
/** Without any metrics of a proxy for this long, an open Incident ends. */
const UNSEEN_MS = 3_600_000;
/**
 * The trigger `errorRate` may learn up to this share of errors as normal for a workload. A lower share of one
 * workload's own errors is therefore left to that trigger, and not reported for the route.
 */
const USUAL_SHARE = 0.12;

/** The share of errors that a policy tolerates; `undefined`: it watches neither errors nor outages. */
const toleranceOf = oncePer(({ spec }: HealingPolicy): { readonly share: number | undefined } => {
  const triggers = spec.triggers.map(detectorOf);
  const shares = triggers.flatMap(({ type, params }) =>
    type === 'ErrorRate' ? Number(Object(params).minIncreasePercent ?? 0) / 100 : [],
  );
  if (shares.length > 0) return { share: Math.min(...shares) };
  return { share: triggers.some(({ type }) => type === UNAVAILABLE) ? 0 : undefined };
});

/** Returns whether evidence explains failed requests. One missing replica does not: that can last for days. */
const showsFailures = ({ detector, outage, classification }: Evidence): boolean => {
  if (outage?.shift) return false;
  if (outage) return outage.service !== undefined || isAtLeast(outageLevel(outage), 'Failing');
  return classification === 'errors' || ['ErrorRate', 'Deadlock'].includes(detector);
};

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

interface Scope {
  /** The keys of the objects that have an open Incident. */
  readonly open: ReadonlySet<string>;
  /** If false, an unknown backend may just be in a namespace that is not watched. */
  readonly seesAllNamespaces: boolean;
}

export class FailingRoutes {
  readonly #ports: Ports;
  #watched: readonly WatchedPolicy[] = [];
  #failing: readonly FailingRoute[] = [];
  #isObserved = false;
  #observedMs: UnixMs;
  #isQuerying = false;
  /** When something else last accounted for the errors of a workload, Service or proxy. */
  readonly #explainedMs = new Map<string, UnixMs>();

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#observedMs = ports.clock.wallMs();
  }

  get policies(): readonly HealingPolicy[] {
    return this.#watched.map(({ policy }) => policy);
  }

  /**
   * Whether the lack of a finding means that a route has recovered. It does while the proxy's metrics arrive, and after
   * they have been missing for `UNSEEN_MS`.
   */
  get isKnown(): boolean {
    return this.#isObserved || this.#ports.clock.wallMs() - this.#observedMs > UNSEEN_MS;
  }

  /** Notes which errors the firing symptoms of workloads explain, and starts the next query of the analysis. */
  round(watched: readonly WatchedPolicy[], store: EvidenceStore): void {
    const nowMs = this.#ports.clock.wallMs();
    this.#watched = watched.filter(({ policy }) => toleranceOf(policy).share !== undefined);
    if (this.#failing.length === 0) this.#explainedMs.clear();
    else
      this.#noteExplanations(
        watched.flatMap(({ policy }) => store.firing(policy.metadata.uid)),
        nowMs,
      );
    for (const [key, atMs] of this.#explainedMs)
      if (Math.abs(nowMs - atMs) > UNSEEN_MS) this.#explainedMs.delete(key);
    if (this.#watched.length > 0 && !this.#isQuerying) void this.#query(nowMs);
  }

  #noteExplanations(firing: readonly Evidence[], nowMs: UnixMs): void {
    for (const evidence of firing.filter(showsFailures)) {
      this.#explainedMs.set(subjectKey(evidence), nowMs);
      const { namespace } = evidence.subject.pod;
      const name = evidence.outage?.service;
      if (name) this.#explainedMs.set(serviceKey({ namespace, name }), nowMs);
    }
  }

  /** Returns the findings, the worst first. It also updates `#explainedMs` with what the objects explain. */
  findings(scope: Scope): readonly PlatformFinding[] {
    return this.#failing.flatMap((each) =>
      each.to.kind === 'route'
        ? this.#routeFindings(each, each.to, scope)
        : this.#proxyFindings(each, scope),
    );
  }

  #routeFindings(failing: FailingRoute, to: ToRoute, { open }: Scope): readonly PlatformFinding[] {
    const { state, clock } = this.#ports;
    const object = objectOf(to, state.routes);
    // The route was deleted. If errors were only inferred from its missing requests, the deletion explains those, even
    // if its Service is still there.
    if (object === undefined || (failing.byProxy === 'inferred' && object.kind === 'Service'))
      return [];
    const services = to.services.map((name) => ({ namespace: to.namespace, name }));
    const facts = services.flatMap(
      ({ namespace, name }) => serviceOf(state, namespace, name) ?? [],
    );
    const backends = state
      .workloads(to.namespace)
      .filter((workload) => facts.some((each) => fitsLabels(each, workload)));
    const finding = routeFinding(
      failing,
      to,
      object,
      backends.map(({ ref }) => ref),
    );
    // A route that is already reported stays so for as long as it fails.
    if (open.has(objectKey(object))) return [finding];
    // A workload without a Ready pod is starting, stopped on purpose, or reported as unavailable. Each of these
    // explains the errors of its route.
    if (backends.every(({ readyReplicas }) => readyReplicas === 0))
      for (const { ref } of backends) this.#explainedMs.set(ref.uid, clock.wallMs());
    const keys = [...services.map(serviceKey), ...backends.map(({ ref }) => ref.uid)];
    const isReported = this.#isWanted(failing, to, backends) && this.#isUnexplained(failing, keys);
    return isReported ? [finding] : [];
  }

  /** Returns whether a policy selects the route's workloads, and does not tolerate this share of errors. */
  #isWanted(
    { share, byProxy }: FailingRoute,
    { namespace, services }: ToRoute,
    backends: readonly WorkloadFacts[],
  ): boolean {
    const isOwnErrorOfOneWorkload = services.length === 1 && backends.length === 1 && !byProxy;
    const usualShare = isOwnErrorOfOneWorkload ? USUAL_SHARE : 0;
    const isBackend = ({ ref }: WorkloadFacts): boolean =>
      backends.some((each) => each.ref.uid === ref.uid);
    return this.#watched.some(({ policy, targets }) => {
      if (policy.metadata.namespace !== namespace) return false;
      const isSelected = backends.length === 0 || targets.workloads.some(isBackend);
      return isSelected && share > usualShare + (toleranceOf(policy).share ?? 0);
    });
  }

  #proxyFindings(
    failing: FailingRoute,
    { open, seesAllNamespaces }: Scope,
  ): readonly PlatformFinding[] {
    const { to, proxy } = failing;
    const finding = proxyFinding(failing);
    // Errors that the proxy counts for no backend (`none`) may be those of a Service without Ready pods. Errors for an
    // unknown backend may be those of a namespace that is not watched. Neither is the proxy's fault.
    const mayBelongToWorkload =
      to.kind === 'none'
        ? to.mayLackPods && (!seesAllNamespaces || this.#hasEmptyBackend())
        : !seesAllNamespaces;
    const key = `${proxy.namespace} ${to.kind}`;
    if (mayBelongToWorkload) this.#explainedMs.set(key, this.#ports.clock.wallMs());
    const isOpen = open.has(objectKey(finding.object)) && !mayBelongToWorkload;
    return isOpen || this.#isUnexplained(failing, [key]) ? [finding] : [];
  }

  /** Returns whether any route leads to a Service without a Ready pod. */
  #hasEmptyBackend(): boolean {
    const { state } = this.#ports;
    return state
      .services()
      .some(
        (service) =>
          state.routes
            .in(service.namespace)
            .some(({ backends }) => backends.some((each) => each.service === service.name)) &&
          !selectedBy(service, { state }).some(({ facts }) => facts.ready && !facts.deleting),
      );
  }

  /** Returns whether the errors have lasted, and go on for at least `LATE_MS` after anything else explained them. */
  #isUnexplained({ hasLasted, failedMs, proxy }: FailingRoute, keys: readonly string[]): boolean {
    return (
      hasLasted &&
      [...keys, proxy.workload?.uid ?? ''].every(
        (key) => failedMs - (this.#explainedMs.get(key) ?? 0) >= LATE_MS,
      )
    );
  }

  async #query(nowMs: UnixMs): Promise<void> {
    this.#isQuerying = true;
    const result = await this.#ports.analysis
      .query({ kind: 'failing-routes', nowMs })
      .catch(() => undefined);
    this.#isQuerying = false;
    // If the query fails, no finding begins or ends.
    this.#failing = result?.failing.toSorted((a, b) => b.share - a.share) ?? this.#failing;
    this.#isObserved = result?.isObserved === true;
    if (this.#isObserved) this.#observedMs = nowMs;
  }
}
