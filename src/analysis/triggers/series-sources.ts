// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers when the telemetry of each workload last came from an unattributed sender, and when from Prometheus.
 * Known senders leave no trace here.
 */
import { z } from 'zod';
import type { ContainerFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import {
  type Basis,
  basisOf,
  SERIES_GROUPS,
  type SeriesGroup,
  type Sources,
  withSources,
} from '../../base/domain/evidence/sources.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { isLogCount } from '../../base/domain/telemetry/metrics.ts';
import type { Batch } from '../../base/domain/telemetry/telemetry.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { timeMs } from '../core/saved-schemas.ts';
import type { SavedState } from '../core/saved-state.ts';
import { throttle } from '../core/throttle.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';
import type { Services } from '../signals/services.ts';

/** No basis reaches further back. */
const KEPT_MS = 86_400_000;
const SWEEP_MS = 60_000;
/** The key of the routes of all namespaces, on which a trusted proxy reports. */
const EVERYWHERE = '';

const timesSchema = z.partialRecord(z.enum(SERIES_GROUPS), timeMs);
type Times = z.output<typeof timesSchema>;
const savedSchema = z.object({
  key: z.string().max(253),
  namespace: z.string().max(253),
  times: timesSchema,
});

/** By the uid of a workload, or of a pod that has none. For `routes`, by namespace. */
type LastSeen = Map<string, { readonly namespace: string; readonly times: Times }>;

const groupOf = (quantity: string): SeriesGroup => {
  if (REQUEST_METRICS.has(quantity)) return 'requests';
  if (isLogCount(quantity)) return 'logs';
  if (quantity.startsWith('gauge:') || quantity.startsWith('counter:')) return 'declared';
  if (quantity.startsWith('k8s.pod.volume.')) return 'volumes';
  if (quantity.includes('memory') || quantity.includes('heap')) return 'memory';
  return quantity.startsWith('k8s.') || quantity.startsWith('container.') ? 'resources' : 'other';
};

type Owner = Pick<WorkloadRef, 'uid' | 'namespace'>;

const ownerOf = ({ ref }: ContainerFacts): Owner => ref.workload ?? ref.pod;

const timesOf = (seen: LastSeen, { uid, namespace }: Owner): Times =>
  seen.getOrInsertComputed(uid, () => ({ namespace, times: {} })).times;

const merge = (into: Times, times: Times): void => {
  for (const group of SERIES_GROUPS)
    if ((times[group] ?? 0) > (into[group] ?? 0)) into[group] = times[group] as UnixMs;
};

export class SeriesSources {
  /** Whether the points that are being counted come from Prometheus. */
  isBatchPolled = false;
  readonly #pods: PodDirectory;
  readonly #services: Pick<Services, 'workloadByName'>;
  readonly #unattributed: LastSeen = new Map();
  readonly #polled: LastSeen = new Map();
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(pods: PodDirectory, services: Pick<Services, 'workloadByName'>) {
    this.#pods = pods;
    this.#services = services;
  }

  /** Notes all of a batch but its spans. */
  noteBatch(batch: Omit<Batch, 'spans'>, nowMs: UnixMs): void {
    const { gauges, rivals = [], metrics = [], lines = [], isPolled } = batch;
    let lastClaim: IdentityClaim | undefined;
    let times: Times | undefined;
    // The rows of a resource follow each other, so its pod is looked up once.
    const open = (claim: IdentityClaim): Times | undefined => {
      if (claim === lastClaim) return times;
      const seen = this.#seenFor(claim);
      const owner = seen && this.#ownerOfClaim(claim);
      lastClaim = claim;
      times = seen && owner ? timesOf(seen, owner) : undefined;
      return times;
    };
    const noteAll = (rows: readonly { readonly claim: IdentityClaim }[], group: SeriesGroup) => {
      for (const { claim } of rows) {
        const own = open(claim);
        if (own) own[group] = nowMs;
      }
    };
    noteAll(gauges, 'memory');
    noteAll(rivals, 'memory');
    noteAll(lines, 'logs');
    for (const { series } of metrics) {
      const own = open(series.claim);
      if (own) own[groupOf(series.quantity)] = nowMs;
    }
    if (isPolled) timesOf(this.#polled, { uid: EVERYWHERE, namespace: '' }).routes = nowMs;
  }

  noteSpans(claim: IdentityClaim, nowMs: UnixMs): void {
    const owner = claim.isUnattributed && this.#ownerOfClaim(claim);
    if (owner) timesOf(this.#unattributed, owner).spans = nowMs;
  }

  /** A caller or a proxy has reported on the requests of a workload. */
  noteReport(claim: IdentityClaim, workload: Owner | null | undefined, nowMs: UnixMs): void {
    const seen = this.#seenFor(claim);
    if (seen && workload) timesOf(seen, workload).requests = nowMs;
  }

  /** The span of a call counts for a workload. It is judged later, when only its pod is still known. */
  noteTracedCall(caller: ContainerFacts, workload: Owner): void {
    const spans = this.#unattributed.get(ownerOf(caller).uid)?.times.spans;
    if (spans !== undefined) merge(timesOf(this.#unattributed, workload), { requests: spans });
  }

  /** A proxy has reported on its routes. */
  noteRoutes(
    claim: IdentityClaim,
    { isTrusted, namespace }: { readonly isTrusted: boolean; readonly namespace: string },
    nowMs: UnixMs,
  ): void {
    if (claim.isUnattributed)
      timesOf(this.#unattributed, { uid: isTrusted ? EVERYWHERE : namespace, namespace }).routes =
        nowMs;
  }

  /** A pod may have been reported on before its workload was known. */
  adopt(pod: ContainerFacts): void {
    const early = this.#unattributed.get(pod.ref.pod.uid);
    if (early) merge(timesOf(this.#unattributed, ownerOf(pod)), early.times);
  }

  expire(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    for (const seen of [this.#unattributed, this.#polled])
      for (const [key, { times }] of seen)
        if (Object.values(times).every((ms) => nowMs - ms > KEPT_MS)) seen.delete(key);
  }

  of({ namespace, workloads, groups, metrics = [], sinceMs }: Basis): Required<Sources> {
    const uids = workloads.flatMap((each) => {
      if (typeof each === 'string') return each;
      const [podUid = ''] = this.#pods.podsOf({ ...each, namespace });
      return this.#pods.containersOf(podUid)[0]?.ref.workload?.uid ?? [];
    });
    const isIn = (seen: LastSeen): boolean =>
      [...groups, ...metrics.map(groupOf)].some((group) =>
        (group === 'routes' ? [EVERYWHERE, namespace] : uids).some(
          (key) => (seen.get(key)?.times[group] ?? Number.NaN) >= sinceMs,
        ),
      );
    return { isUnattributed: isIn(this.#unattributed), isPolled: isIn(this.#polled) };
  }

  /** Marks firing evidence that may rest on unattributed telemetry, so that its Incident says so. */
  mark(evidence: Evidence): Evidence {
    return evidence.firing && this.of(basisOf(evidence)).isUnattributed
      ? withSources(evidence, { isUnattributed: true })
      : evidence;
  }

  /** Restored samples and faults keep their sources. What comes from Prometheus shows again with the first poll. */
  readonly saved: SavedState = {
    kind: 'unattributed',
    lines: () =>
      [...this.#unattributed].map(([key, { namespace, times }]) => ({
        namespace,
        priority: 'fault',
        data: () => ({ key, namespace, times }),
      })),
    restore: (data) => {
      const { key: uid, namespace, times } = savedSchema.parse(data);
      merge(timesOf(this.#unattributed, { uid, namespace }), times);
    },
  };

  /** The diagnosis also uses what names only the service of a workload. */
  #ownerOfClaim(claim: IdentityClaim): Owner | null {
    const [pod] = this.#pods.containersOf(this.#pods.podUid(claim) ?? '');
    if (pod) return ownerOf(pod);
    return claim.isUnattributed ? this.#services.workloadByName(claim) : null;
  }

  #seenFor({ isUnattributed }: IdentityClaim): LastSeen | undefined {
    if (this.isBatchPolled) return this.#polled;
    return isUnattributed ? this.#unattributed : undefined;
  }
}
