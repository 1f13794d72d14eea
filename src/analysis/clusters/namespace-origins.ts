// SPDX-License-Identifier: Apache-2.0
/** Which clusters report on a namespace. Kept per namespace, so that one tenant's labels cannot affect another. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  ADDRESS,
  CLUSTER_LABELS,
  type ClusterLabels,
  differingLabel,
  NAMING_LABELS,
  SCRAPER,
} from '../../base/domain/telemetry/cluster-labels.ts';

/** Another cluster counts as present for this long after its last report. */
export const PRESENT_MS = 300_000;
/** This cluster's labels are remembered through an outage of its own monitoring. */
const OWN_MS = 86_400_000;
/** The last scrape of a pod and the first of its successor may arrive together. */
const SUCCESSION_MS = 5_000;
const MAX_VALUES = 16;
const MAX_ORIGINS = 4;
/** Limits objects other than pods. The API server bounds the number of pods. */
const MAX_OBJECTS = 4_096;

interface Origin {
  readonly labels: ClusterLabels;
  readonly firstMs: UnixMs;
  lastMs: UnixMs;
}

/** When each value of each label was last seen. */
type Values = Map<string, Map<string, UnixMs>>;

const remember = (values: Values, label: string, value: string, nowMs: UnixMs): void => {
  const known = values.get(label) ?? new Map<string, UnixMs>();
  if (known.has(value) || known.size < MAX_VALUES) values.set(label, known.set(value, nowMs));
};

const forget = (values: Values, beforeMs: UnixMs): void => {
  for (const [label, known] of values) {
    for (const [value, ms] of known) if (ms < beforeMs) known.delete(value);
    if (known.size === 0) values.delete(label);
  }
};

/** The labels of one protocol's telemetry about one namespace. */
export class NamespaceOrigins {
  readonly #own: Values = new Map();
  readonly #seen: Values = new Map();
  readonly #objects = new Map<string, Origin[]>();
  #provenMs: UnixMs | null = null;

  /** Whether any telemetry has been proven to be from this cluster. */
  get hasProof(): boolean {
    return this.#provenMs !== null;
  }

  /**
   * Learns the labels of a report.
   * @param isFromKubelet the labels are not copied from a pod, so they all describe the cluster
   */
  learn(labels: ClusterLabels, isProven: boolean, isFromKubelet: boolean, nowMs: UnixMs): void {
    if (isProven) this.#provenMs = nowMs;
    for (const [label, value] of Object.entries(labels)) {
      const isName = NAMING_LABELS.includes(label);
      if (isName) remember(this.#seen, label, value, nowMs);
      if (isProven && (isName || (isFromKubelet && label !== ADDRESS && label !== SCRAPER)))
        remember(this.#own, label, value, nowMs);
    }
  }

  /** Records the labels with which an object is reported. */
  note(object: string, isPod: boolean, labels: ClusterLabels, nowMs: UnixMs): void {
    const origins = this.#objects.get(object) ?? [];
    if (origins.length === 0 && !isPod && this.#objects.size >= MAX_OBJECTS) return;
    const known = originWith(origins, labels);
    if (known !== undefined) known.lastMs = nowMs;
    else {
      const others = origins.slice(1 - MAX_ORIGINS);
      this.#objects.set(object, [...others, { labels, firstMs: nowMs, lastMs: nowMs }]);
    }
  }

  /** The labels of the newest report on an object. */
  labelsOf(object: string): ClusterLabels | undefined {
    return this.#objects.get(object)?.reduce((a, b) => (b.lastMs > a.lastMs ? b : a)).labels;
  }

  /** The value of a label for this cluster; empty: it has none; `undefined`: not known. */
  ownValue(label: string): string | undefined {
    const [only, other] = this.#own.get(label)?.keys() ?? [];
    if (only === undefined) return this.hasProof && NAMING_LABELS.includes(label) ? '' : undefined;
    return other === undefined ? only : undefined;
  }

  /** Finds a label in `among` whose value differs from those that this cluster is proven to have. */
  contradicted(labels: ClusterLabels, among: readonly string[]): string | undefined {
    return among.find((label) => {
      const value = labels[label];
      return value !== undefined && this.#own.get(label)?.has(value) === false;
    });
  }

  /** Finds a label that names a cluster, unless one of the report's cluster names is proven to be ours. */
  unknownName(labels: ClusterLabels): string | undefined {
    const names = NAMING_LABELS.filter((label) => label in labels);
    const isOwn = (label: string): boolean =>
      NAMING_LABELS.some((own) => this.#own.get(own)?.has(labels[label] ?? ''));
    return names.some(isOwn) ? undefined : names[0];
  }

  /** Finds a label that names a cluster and has been seen with several values. */
  ambiguous(labels: ClusterLabels): string | undefined {
    return Object.keys(labels).find((label) => (this.#seen.get(label)?.size ?? 0) > 1);
  }

  /** Finds a label in `among` on which another report about the same object differs. */
  contested(object: string, labels: ClusterLabels, among: readonly string[]): string | undefined {
    const origins = this.#objects.get(object) ?? [];
    const sinceMs = (originWith(origins, labels)?.firstMs ?? 0) + SUCCESSION_MS;
    for (const other of origins) {
      const label = differingLabel(labels, other.labels, among);
      // A pod that is created again gets another address.
      if (label !== undefined && (label !== ADDRESS || other.lastMs > sinceMs)) return label;
    }
    return undefined;
  }

  /** Returns whether nothing is left. */
  expire(nowMs: UnixMs): boolean {
    forget(this.#own, nowMs - OWN_MS);
    forget(this.#seen, nowMs - PRESENT_MS);
    if (nowMs - (this.#provenMs ?? nowMs) > OWN_MS) this.#provenMs = null;
    for (const [object, origins] of this.#objects) {
      const present = origins.filter(({ lastMs }) => nowMs - lastMs <= PRESENT_MS);
      if (present.length === 0) this.#objects.delete(object);
      else this.#objects.set(object, present);
    }
    return !this.hasProof && this.#objects.size + this.#seen.size === 0;
  }
}

/** Every label in which two origins can differ. */
export const ORIGIN_LABELS: readonly string[] = [...CLUSTER_LABELS, ADDRESS];

const originWith = (origins: readonly Origin[], labels: ClusterLabels): Origin | undefined =>
  origins.find((each) => differingLabel(each.labels, labels, ORIGIN_LABELS) === undefined);
