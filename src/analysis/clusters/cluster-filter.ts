// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps telemetry of other clusters out. Namespaces, Services and the pods of StatefulSets have the same names in
 * staging as in production, so a name does not show which cluster a report is about.
 *
 * A report is *proven* if it has something that only this cluster has: the uid, the generated name or the IP address of
 * one of its pods. Proven reports show which labels this cluster has. Any other report counts only if nothing suggests
 * another cluster: see {@link reasonToIgnore}.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  ADDRESS,
  CLUSTER_LABELS,
  type ClusterLabels,
  NAMING_LABELS,
  type OtherCluster,
  POD_WIDE_LABELS,
  REPORTER,
} from '../../base/domain/telemetry/cluster-labels.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { Batch } from '../../base/domain/telemetry/telemetry.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { dropSpansOf } from '../core/span.ts';
import { throttle } from '../core/throttle.ts';
import { NamespaceOrigins, ORIGIN_LABELS, PRESENT_MS } from './namespace-origins.ts';

const SWEEP_MS = 30_000;
const NO_LABELS: ClusterLabels = {};
/** Workloads whose pods get random names. */
const GENERATING = new Set(['Deployment', 'ReplicaSet', 'DaemonSet', 'Rollout', 'Job', 'CronJob']);

/** An identity claim, checked against the API server. */
interface CheckedClaim {
  readonly claim: IdentityClaim;
  readonly namespace: string;
  readonly source: OtherCluster['source'];
  readonly labels: ClusterLabels;
  readonly origins: NamespaceOrigins;
  /** The exporter and the object that it reports on; `null`: a pod that this cluster does not have. */
  readonly object: string | null;
  /** The exporter and the pod that proves the report; `null`: not proven. */
  readonly proof: string | null;
  /** The pod that counted the requests is not in this cluster. */
  readonly hasForeignReporter: boolean;
}

/** Returns the label for which a report is ignored; `undefined`: the report is accepted. */
const reasonToIgnore = (report: CheckedClaim): string | undefined => {
  const { labels, origins, object, proof } = report;
  // A cluster that was restored from another's backup even has the same generated names.
  if (proof !== null) return origins.contested(proof, labels, POD_WIDE_LABELS);
  // Some OTLP pipelines add the cluster and others do not, but a Prometheus always has the same external labels.
  const unknownName = report.source === 'prometheus' ? origins.unknownName(labels) : undefined;
  return (
    origins.contradicted(labels, CLUSTER_LABELS) ??
    (origins.hasProof ? unknownName : origins.ambiguous(labels)) ??
    (object === null ? undefined : origins.contested(object, labels, ORIGIN_LABELS)) ??
    (report.hasForeignReporter ? REPORTER : undefined)
  );
};

const claimsOf = ({ gauges, rivals = [], metrics = [], spans, lines = [] }: Batch) => {
  const claims = new Set<IdentityClaim>();
  let last: IdentityClaim | undefined;
  const add = ({ claim }: { readonly claim: IdentityClaim }): void => {
    // A uid without labels needs no check, and has no labels to learn.
    if (claim !== last && (claim.podUid === undefined || claim.cluster)) claims.add(claim);
    last = claim;
  };
  for (const rows of [gauges, rivals, spans?.senders ?? [], lines])
    for (const row of rows) add(row);
  for (const { series } of metrics) add(series);
  return claims;
};

const without = (batch: Batch, ignored: ReadonlySet<IdentityClaim>): Batch => {
  const { gauges, rivals, metrics, spans, lines, presence } = batch;
  const isKept = ({ claim }: { readonly claim: IdentityClaim }): boolean => !ignored.has(claim);
  if (spans !== undefined) dropSpansOf(spans, ignored);
  return {
    ...batch,
    gauges: gauges.filter(isKept),
    ...(rivals && { rivals: rivals.filter(isKept) }),
    ...(metrics && { metrics: metrics.filter(({ series }) => isKept(series)) }),
    ...(lines && { lines: lines.filter(isKept) }),
    ...(presence && { presence: presence.filter(isKept) }),
  };
};

export class ClusterFilter {
  readonly #pods: PodDirectory;
  /** Both maps are keyed by source and namespace. */
  readonly #origins = new Map<string, NamespaceOrigins>();
  readonly #found = new Map<string, OtherCluster & { readonly atMs: UnixMs }>();
  readonly #isSweepDue = throttle(SWEEP_MS);
  /** Running total of ignored OTLP and Prometheus resources. */
  ignored = 0;

  constructor(pods: PodDirectory) {
    this.#pods = pods;
  }

  /** Returns the part of a batch that counts for this cluster. */
  admit(batch: Batch, nowMs: UnixMs): Batch {
    this.#sweep(nowMs);
    const reports = [...claimsOf(batch)].flatMap((claim) => this.#read(claim, batch.signal) ?? []);
    for (const { claim, origins, labels, object, proof } of reports) {
      origins.learn(labels, proof !== null, claim.container !== undefined, nowMs);
      if (object !== null) origins.note(object, claim.podName !== undefined, labels, nowMs);
      if (proof !== null && proof !== object) origins.note(proof, true, labels, nowMs);
    }
    const ignored = new Set<IdentityClaim>();
    for (const report of reports.map((each) => this.#byKnownSenders(each))) {
      const label = report.claim.podUid && report.proof ? undefined : reasonToIgnore(report);
      if (label === undefined) continue;
      ignored.add(report.claim);
      this.#report(report, label, nowMs);
    }
    this.ignored += ignored.size;
    return ignored.size === 0 ? batch : without(batch, ignored);
  }

  /**
   * Returns whether an alert may be about this cluster. Alerts carry external labels that the series of a local
   * Prometheus lack, so an alert is rejected only if the series have one of its labels with another value.
   */
  admitsAlert(namespace: string, labels: ClusterLabels, nowMs: UnixMs): boolean {
    const origins = this.#origins.get(`prometheus ${namespace}`);
    const label = origins?.contradicted(labels, NAMING_LABELS);
    if (origins === undefined || label === undefined) return true;
    this.#report({ namespace, source: 'alertmanager', origins }, label, nowMs);
    return false;
  }

  /** The Prometheus labels on an exporter's series about a pod. */
  labelsOf(namespace: string, exporter: string, podUid: string): ClusterLabels | undefined {
    const origins = this.#origins.get(`prometheus ${namespace}`);
    return (
      origins?.labelsOf(`${exporter} by ${podUid}`) ?? origins?.labelsOf(`${exporter} ${podUid}`)
    );
  }

  /** The recently ignored clusters, at most one for each source and namespace. */
  found(nowMs: UnixMs): readonly OtherCluster[] {
    this.#sweep(nowMs);
    return [...this.#found.values()].map(({ atMs: _, ...found }) => found);
  }

  /** `null`: this cluster has no pods in the claimed namespace. */
  #read(claim: IdentityClaim, signal: Batch['signal']): CheckedClaim | null {
    const pods = this.#pods;
    const { polled, serviceName = '', cluster: labels = NO_LABELS } = claim;
    const pod = pods.containersOf(pods.podUid(claim) ?? '')[0]?.ref.pod;
    const namespace = pod?.namespace ?? claim.namespace ?? '';
    if (!pods.hasPodsIn(namespace)) return null;
    const source = polled === undefined ? 'otlp' : 'prometheus';
    // Unattributed reports must not get those of known senders ignored, so their labels are learned apart.
    const origins = this.#origins.getOrInsertComputed(
      `${claim.isUnattributed ? 'unattributed' : source} ${namespace}`,
      () => new NamespaceOrigins(),
    );
    const exporter = polled ?? `${signal} ${serviceName}`;
    const namesPod = claim.podUid !== undefined || claim.podName !== undefined;
    const subject = namesPod ? pod?.uid : `service ${serviceName}`;
    const reporter = this.#reporterOf(claim);
    const provingPodUid = reporter?.uid ?? pod?.uid;
    const isProven = provingPodUid !== undefined && this.#isProvenBy(provingPodUid, claim);
    return {
      claim,
      namespace,
      source,
      labels,
      origins,
      object: subject === undefined ? null : `${exporter} ${subject}`,
      proof: isProven ? `${exporter} by ${provingPodUid}` : null,
      hasForeignReporter: reporter?.isForeign === true,
    };
  }

  /** An unattributed report is checked against the labels of known senders, if those contradict it. */
  #byKnownSenders(report: CheckedClaim): CheckedClaim {
    const origins = report.claim.isUnattributed && this.#origins.get(`otlp ${report.namespace}`);
    return origins && reasonToIgnore({ ...report, origins }) ? { ...report, origins } : report;
  }

  /** Pods are known only in watched namespaces, so elsewhere a missing pod proves nothing. */
  #reporterOf({ reporter, speaksFor }: IdentityClaim) {
    if (reporter === undefined || speaksFor !== undefined) return undefined;
    const [namespace = '', podName = ''] = reporter.split('/');
    const claim = { namespace, podName };
    return {
      uid: this.#pods.podUid(claim) ?? undefined,
      isForeign: this.#pods.hasPodsIn(namespace) && !this.#pods.hasHad(claim),
    };
  }

  #isProvenBy(podUid: string, claim: IdentityClaim): boolean {
    const kind = this.#pods.containersOf(podUid)[0]?.ref.workload?.kind ?? '';
    const address = claim.cluster?.[ADDRESS] ?? '';
    return claim.podUid === podUid || GENERATING.has(kind) || this.#pods.hasIp(podUid, address);
  }

  #report(
    { namespace, source, origins }: Pick<CheckedClaim, 'namespace' | 'source' | 'origins'>,
    label: string,
    atMs: UnixMs,
  ): void {
    const key = `${source} ${namespace}`;
    const known = this.#found.get(key);
    // The most reliable label stays, so that the status does not alternate.
    const rank = (name: string): number => [...ORIGIN_LABELS, REPORTER].indexOf(name);
    if (known === undefined || rank(label) <= rank(known.label))
      this.#found.set(key, { namespace, source, label, own: origins.ownValue(label), atMs });
  }

  #sweep(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    for (const [key, origins] of this.#origins)
      if (origins.expire(nowMs)) this.#origins.delete(key);
    for (const [key, { atMs }] of this.#found)
      if (nowMs - atMs > PRESENT_MS) this.#found.delete(key);
  }
}
