// SPDX-License-Identifier: Apache-2.0
/** Reports the lasting server errors at a proxy for which no workload has a symptom. Nothing acts on them. */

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

/** The errors of a fault that has ended are still reported for this long. */
const LATE_MS = 120_000;
/** Without any report for this long, an open Incident ends. */
const UNSEEN_MS = 3_600_000;
/** `errorRate` can take up to this share for normal. Below it, it has the last word on a workload's own errors. */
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

/** One replica can be missing for days, which must not hide that requests fail. */
const showsFailures = ({ detector, outage, classification }: Evidence): boolean =>
  outage
    ? outage.service !== undefined || isAtLeast(outageLevel(outage), 'Failing')
    : classification === 'errors' || ['ErrorRate', 'Deadlock'].includes(detector);

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

interface Scope {
  /** The keys of the objects that have an open Incident. */
  readonly open: ReadonlySet<string>;
  /** Otherwise an unknown backend may just be in a namespace that is not watched. */
  readonly seesAllNamespaces: boolean;
}

export class FailingRoutes {
  readonly #ports: Ports;
  #watched: readonly WatchedPolicy[] = [];
  #failing: readonly FailingRoute[] = [];
  #isObserved = false;
  #observedMs: UnixMs;
  #isAsking = false;
  /** When something else last accounted for the errors of a workload, Service or proxy. */
  readonly #explainedMs = new Map<string, UnixMs>();

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#observedMs = ports.clock.wallMs();
  }

  get policies(): readonly HealingPolicy[] {
    return this.#watched.map(({ policy }) => policy);
  }

  /** Whether a route without a finding has recovered. */
  get isKnown(): boolean {
    return this.#isObserved || this.#ports.clock.wallMs() - this.#observedMs > UNSEEN_MS;
  }

  round(watched: readonly WatchedPolicy[], store: EvidenceStore): void {
    const nowMs = this.#ports.clock.wallMs();
    this.#watched = watched.filter(({ policy }) => toleranceOf(policy).share !== undefined);
    if (this.#failing.length === 0) this.#explainedMs.clear();
    else
      for (const each of watched
        .flatMap(({ policy }) => store.firing(policy.metadata.uid))
        .filter(showsFailures)) {
        const [{ namespace }, name] = [each.subject.pod, each.outage?.service];
        this.#explainedMs.set(subjectKey(each), nowMs);
        if (name) this.#explainedMs.set(serviceKey({ namespace, name }), nowMs);
      }
    for (const [key, atMs] of this.#explainedMs)
      if (Math.abs(nowMs - atMs) > UNSEEN_MS) this.#explainedMs.delete(key);
    if (this.#watched.length > 0 && !this.#isAsking) void this.#ask(nowMs);
  }

  /** The worst first. */
  findings(scope: Scope): readonly PlatformFinding[] {
    return this.#failing.flatMap((each) =>
      each.to.kind === 'route' ? this.#ofRoute(each, each.to, scope) : this.#ofProxy(each, scope),
    );
  }

  #ofRoute(failing: FailingRoute, to: ToRoute, { open }: Scope): readonly PlatformFinding[] {
    const { state, clock } = this.#ports;
    const object = objectOf(to, state.routes);
    // A route that was deleted is silent for that reason.
    if (object === undefined || (failing.byProxy === 'inferred' && object.kind === 'Service'))
      return [];
    const services = to.services.map((name) => ({ namespace: to.namespace, name }));
    const facts = services.flatMap(
      ({ namespace, name }) => serviceOf(state, namespace, name) ?? [],
    );
    const behind = state
      .workloads(to.namespace)
      .filter((workload) => facts.some((each) => fitsLabels(each, workload)));
    const finding = routeFinding(
      failing,
      to,
      object,
      behind.map(({ ref }) => ref),
    );
    if (open.has(objectKey(object))) return [finding];
    // A workload without a Ready pod is starting, stopped on purpose, or reported as unavailable.
    if (behind.every(({ readyReplicas }) => readyReplicas === 0))
      for (const { ref } of behind) this.#explainedMs.set(ref.uid, clock.wallMs());
    const keys = [...services.map(serviceKey), ...behind.map(({ ref }) => ref.uid)];
    return this.#isWanted(failing, to, behind) && this.#isUnexplained(failing, keys)
      ? [finding]
      : [];
  }

  #isWanted(
    { share, byProxy }: FailingRoute,
    { namespace, services }: ToRoute,
    behind: readonly WorkloadFacts[],
  ): boolean {
    const usual = services.length === 1 && behind.length === 1 && !byProxy ? USUAL_SHARE : 0;
    return this.#watched.some(
      ({ policy, targets }) =>
        policy.metadata.namespace === namespace &&
        share > usual + (toleranceOf(policy).share ?? 0) &&
        (behind.length === 0 ||
          targets.workloads.some(({ ref }) => behind.some((each) => each.ref.uid === ref.uid))),
    );
  }

  #ofProxy(failing: FailingRoute, { open, seesAllNamespaces }: Scope): readonly PlatformFinding[] {
    const [{ to, proxy }, finding] = [failing, proxyFinding(failing)];
    const mayBeOfWorkload =
      to.kind === 'none'
        ? to.mayLackPods && (!seesAllNamespaces || this.#hasEmptyBackend())
        : !seesAllNamespaces;
    const key = `${proxy.namespace} ${to.kind}`;
    if (mayBeOfWorkload) this.#explainedMs.set(key, this.#ports.clock.wallMs());
    const isOpen = open.has(objectKey(finding.object)) && !mayBeOfWorkload;
    return isOpen || this.#isUnexplained(failing, [key]) ? [finding] : [];
  }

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

  #isUnexplained({ hasLasted, failedMs, proxy }: FailingRoute, keys: readonly string[]): boolean {
    return (
      hasLasted &&
      [...keys, proxy.workload?.uid ?? ''].every(
        (key) => failedMs - (this.#explainedMs.get(key) ?? 0) >= LATE_MS,
      )
    );
  }

  async #ask(nowMs: UnixMs): Promise<void> {
    this.#isAsking = true;
    const answer = await this.#ports.analysis
      .query({ kind: 'failing-routes', nowMs })
      .catch(() => undefined);
    this.#isAsking = false;
    // Without an answer, nothing begins or ends.
    this.#failing = answer?.failing.toSorted((a, b) => b.share - a.share) ?? this.#failing;
    this.#isObserved = answer?.isObserved === true;
    if (this.#isObserved) this.#observedMs = nowMs;
  }
}
