// SPDX-License-Identifier: Apache-2.0
/**
 * Base for detectors of whole workloads. Such a detector only returns findings. This file decides which container
 * represents the workload, and when evidence is worth sending.
 */

import { z } from 'zod';
import type {
  ContainerFacts,
  ContainerRef,
  WorkloadRef,
} from '../../base/domain/cluster/entity.ts';
import {
  MAX_FAULT_KEY,
  type OpenFault,
  type RecordedFault,
} from '../../base/domain/diagnosis/open-fault.ts';
import type { Evidence, Symptom, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { Observation, Wording } from '../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ignoredCountersText } from '../../base/domain/telemetry/ignored-counters.ts';
import { asClause } from '../../base/domain/text/format.ts';
import { type BoundDetector, type Detector, defineDetector } from '../core/detector.ts';
import { faultSchema } from '../core/saved-schemas.ts';
import type { Use } from '../core/stores.ts';
import type { DetectorView } from '../core/view.ts';
import { CounterFaults } from '../metrics/counter-faults.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { Rollout } from '../workloads/templates.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { CONFIRMATIONS } from './confirmations.ts';
import { RecalledFaults } from './recalled-faults.ts';

/** For this long after firing, every evaluation is reported: the verification of an action reads them. */
const AFTER_FIRING_MS = 900_000;
/** Unchanged evidence is reported again after this time. */
const RENEWAL_MS = 60_000;
const CONFIRMED = { unknown: 0, fine: 0, suspect: 1, firing: CONFIRMATIONS } as const;

export interface WorkloadView {
  readonly workload: WorkloadRef;
  /** The same object until the next rollout; `null`: none was seen. */
  readonly rollout: Rollout | null;
  /** Returns the store of any module. */
  readonly use: Use;
  /** The selected containers, without those of terminating pods unless all terminate; never empty. */
  readonly containers: readonly ContainerFacts[];
}

export const workloadView = (
  use: Use,
  workload: WorkloadRef,
  containers: readonly ContainerFacts[],
): WorkloadView => ({
  workload,
  containers,
  use,
  rollout: use(WorkloadStore).rolloutOf(workload.uid),
});

/** The samples on which a finding is based. */
export interface SampleSummary {
  readonly fromMs: UnixMs;
  /** Time of the newest sample. */
  readonly toMs: UnixMs;
  readonly samples: number;
  readonly intervalMs: number;
}

/** The result of evaluating a workload. */
export interface Finding extends Pick<Symptom, 'alerts' | 'ignoredAlerts'> {
  /** `fine` ends an incident, so it needs enough data; `suspect` neither begins nor ends one. */
  readonly state: keyof typeof CONFIRMED;
  /** The kind of fault; missing: `healthy` or `unknown`. */
  readonly classification?: string;
  /** Shown after the name of the workload. */
  readonly summary: string;
  readonly wording?: Wording & { readonly topic?: string };
  readonly seen?: SampleSummary;
  readonly lacks?: NonNullable<Evidence['lacks']>;
  readonly sinceMs?: UnixMs;
  readonly failingMs?: UnixMs;
  /** When the fault last showed. That of the last finding that fires becomes `Symptom.endedMs`. */
  readonly lastBadMs?: UnixMs;
  /** See `Symptom.harmSeenMs`. Defaults to `lastBadMs`. */
  readonly harmSeenMs?: UnixMs;
  readonly traceIds?: readonly string[];
  /** See `Symptom.key`. */
  readonly key?: string;
  readonly runbookUrl?: string | undefined;
  readonly concurrency?: NonNullable<Evidence['concurrency']>;
  readonly measures?: Evidence['measures'];
  readonly deadlock?: NonNullable<Evidence['deadlock']>;
  /** How strongly a container shows the symptom, 0 or more. */
  readonly blame?: (facts: ContainerFacts) => number;
}

/** Returns whether a recorded fault has ended, given the detector's own finding. Called in each evaluation. */
export type Recheck = (
  seen: { readonly view: WorkloadView; readonly finding: Finding },
  nowMs: UnixMs,
) => boolean;

/** Watches one workload for as long as it exists, across replacements of its pods. */
export interface Watch extends Pick<BoundDetector, 'save' | 'restore'> {
  look(view: WorkloadView, nowMs: UnixMs): Finding;
  /** False: the workload has nothing to watch, and gets no evidence unless it has had some. Missing: true. */
  appliesTo?(view: WorkloadView, nowMs: UnixMs): boolean;
  /**
   * Returns the check for the end of a fault that a previous process found. Missing or `null`: the first `fine` is
   * enough, even from a detector without history.
   */
  recheck?(fault: RecordedFault): Recheck | null;
}

/** Cuts a key to what an Incident stores. */
export const faultKey = (key: string): string => key.slice(0, MAX_FAULT_KEY).toWellFormed();

const isSame = (a: ContainerRef, b: ContainerRef | undefined): boolean =>
  a.pod.uid === b?.pod.uid && a.container === b.container;

/** The subject changes only if another container has over twice its blame. Ties go to a pod's first container. */
const subjectOf = (
  containers: readonly ContainerFacts[],
  { blame = () => 0 }: Finding,
  before: ContainerRef | undefined,
): ContainerFacts => {
  const worst = containers.reduce((most, each) => {
    const more = blame(each) - blame(most);
    return more > 0 || (more === 0 && each.ref.pod.uid < most.ref.pod.uid) ? each : most;
  });
  const kept = containers.find(({ ref }) => isSame(ref, before));
  return kept !== undefined && 2 * blame(kept) >= blame(worst) ? kept : worst;
};

type EvidenceSource = Pick<Evidence, 'detector' | 'trigger' | 'quantity'>;

type Reported = Finding & Pick<Symptom, 'isRecalled'> & { readonly endedMs: UnixMs };

const symptomOf = (finding: Reported): Symptom => {
  const { state, sinceMs = null, traceIds = [], key, isRecalled, failingMs = 0, endedMs } = finding;
  const { harmSeenMs = finding.lastBadMs ?? 0 } = finding;
  return {
    sinceMs,
    traceIds,
    ...(state === 'firing' && harmSeenMs > 0 && { harmSeenMs }),
    ...(key !== undefined && { key: faultKey(key) }),
    ...(state === 'firing' && failingMs > 0 && { failingMs }),
    ...(state === 'fine' && endedMs > 0 && { endedMs }),
    ...(isRecalled && { isRecalled }),
    ...(finding.runbookUrl && { runbookUrl: finding.runbookUrl }),
    ...(finding.alerts && { alerts: finding.alerts }),
    ...(finding.ignoredAlerts && { ignoredAlerts: finding.ignoredAlerts }),
  };
};

const observationOf = (
  subject: string,
  { detector }: EvidenceSource,
  finding: Finding,
): Observation => {
  const { summary, classification, key, concurrency, measures = {}, wording } = finding;
  const otherwise = 'fullInMs' in measures ? 'Forecast' : 'Other';
  return {
    subject,
    fact: asClause(summary),
    type: concurrency ? 'Concurrency' : otherwise,
    topic: [detector, classification, key && faultKey(key)].filter(Boolean).join(' '),
    ...wording,
  };
};

const evidenceOf = (
  source: EvidenceSource,
  finding: Reported,
  { ref, restartCount }: ContainerFacts,
  nowMs: UnixMs,
): Evidence => {
  const { state, seen } = finding;
  const { name } = ref.workload ?? ref.pod;
  const summary = state === 'unknown' ? `unknown, ${finding.summary}` : finding.summary;
  return {
    ...source,
    subject: ref,
    symptom: symptomOf(finding),
    ...(finding.concurrency && { concurrency: finding.concurrency }),
    classification: state === 'unknown' ? state : (finding.classification ?? 'healthy'),
    ...(state === 'unknown' && finding.lacks !== undefined && { lacks: finding.lacks }),
    ...(finding.deadlock !== undefined && { deadlock: finding.deadlock }),
    firing: state === 'firing',
    window: { fromMs: seen?.fromMs ?? nowMs, toMs: seen?.toMs ?? nowMs },
    newestSampleMs: seen?.toMs ?? 0,
    sampleIntervalMs: seen?.intervalMs ?? 0,
    samples: Math.round(seen?.samples ?? 0),
    summary: `${name}: ${summary}`,
    ...(CONFIRMED[state] > 0 && { observed: observationOf(name, source, finding) }),
    measures: { ...finding.measures, restartCount, confirmations: CONFIRMED[state] },
  };
};

const recalledFinding = (fault: RecordedFault, own: Finding) =>
  ({
    ...own,
    state: 'suspect',
    isRecalled: true,
    wording: {},
    classification: fault.classification,
    sinceMs: fault.sinceMs,
    summary: `what was found before this replica took over has not been seen to end: ${fault.summary}`,
  }) as const;

/** Requests that are exported but ignored need other advice than missing ones. */
const explained = (finding: Finding, { use, workload }: WorkloadView, nowMs: UnixMs): Finding => {
  const ignored =
    finding.lacks === 'requests' && use(CounterFaults).ofRequests(workload.uid, nowMs);
  return ignored ? { state: 'unknown', summary: ignoredCountersText(ignored) } : finding;
};

const savedSchema = z.object({ learned: z.unknown().optional(), fault: faultSchema.optional() });

const recordOf = (finding: Finding, nowMs: UnixMs): RecordedFault => {
  const { sinceMs = nowMs, classification = '', summary, key, measures = {} } = finding;
  const finite = Object.entries(measures).filter(([, value]) => Number.isFinite(value));
  return {
    sinceMs,
    classification,
    summary: summary.slice(0, 1_024),
    key: key && faultKey(key),
    measures: Object.fromEntries(finite),
  };
};

class BoundWatch implements BoundDetector {
  readonly resolutionMs = SLICE_MS;
  readonly windowBuckets = 0;
  readonly analysisIntervalMs = SLICE_MS;
  readonly #watch: Watch;
  readonly #source: EvidenceSource;
  readonly #recalled = new RecalledFaults((fault) => this.#watch.recheck?.(fault) ?? null);
  #reported: { state: Finding['state']; subject: ContainerRef; atMs: UnixMs } | undefined;
  #firedMs = Number.NEGATIVE_INFINITY;
  #lastBadMs = 0;
  /** The first finding that fired, until the next all-clear. */
  #fault: RecordedFault | undefined;

  constructor(watch: Watch, source: EvidenceSource) {
    this.#watch = watch;
    this.#source = source;
  }

  detect(
    view: DetectorView,
    nowMs: UnixMs,
    faults: readonly OpenFault[] = [],
  ): readonly Evidence[] {
    const all = view.containers().map(({ facts }) => facts);
    if (all.length === 0 || view.workload === undefined) return [];
    const staying = all.filter(({ podLeaving }) => podLeaving !== true);
    const containers = staying.length > 0 ? staying : all;
    const own = workloadView(view.use, view.workload, containers);
    if (this.#reported === undefined && this.#watch.appliesTo?.(own, nowMs) === false) return [];
    const finding = this.#find(own, faults, nowMs);
    const subject = subjectOf(containers, finding, this.#reported?.subject);
    if (finding.state === 'firing')
      [this.#firedMs, this.#lastBadMs] = [nowMs, finding.lastBadMs ?? 0];
    const isKnown =
      finding.state === this.#reported?.state &&
      isSame(subject.ref, this.#reported.subject) &&
      Math.abs(nowMs - this.#reported.atMs) < RENEWAL_MS;
    if (isKnown && nowMs - this.#firedMs > AFTER_FIRING_MS) return [];
    this.#reported = { state: finding.state, subject: subject.ref, atMs: nowMs };
    return [evidenceOf(this.#source, { ...finding, endedMs: this.#lastBadMs }, subject, nowMs)];
  }

  get hasFault(): boolean {
    return (this.#fault ?? this.#recalled.restored) !== undefined;
  }

  save(): z.input<typeof savedSchema> | undefined {
    const [learned, fault] = [this.#watch.save?.(), this.#fault ?? this.#recalled.restored];
    return (learned ?? fault) === undefined ? undefined : { learned, fault };
  }

  restore(saved: unknown): void {
    const { learned, fault } = savedSchema.parse(saved);
    if (learned !== undefined) this.#watch.restore?.(learned);
    if (fault !== undefined) this.#recalled.restore(fault);
  }

  #find(view: WorkloadView, faults: readonly OpenFault[], nowMs: UnixMs): Finding {
    const { pod } = (view.containers[0] as ContainerFacts).ref;
    const isOwn = ({ namespace, quantity }: OpenFault): boolean =>
      namespace === pod.namespace && quantity === this.#source.quantity;
    this.#recalled.follow(faults.filter(isOwn), this.#firedMs);
    const finding = explained(this.#watch.look(view, nowMs), view, nowMs);
    const isFine = finding.state === 'fine';
    const lasting = this.#recalled.lasting({ view, finding }, isFine, nowMs);
    if (isFine) {
      this.#fault = undefined;
      return lasting ? recalledFinding(lasting, finding) : finding;
    }
    if (finding.state !== 'firing') return finding;
    // Keeping the original onset keeps it the same fault, which an escalated Incident still covers.
    const { restored } = this.#recalled;
    const found = restored ? { ...finding, sinceMs: restored.sinceMs } : finding;
    this.#fault ??= recordOf(found, nowMs);
    return found;
  }
}

/** Defines a detector that gives one piece of evidence for each workload. */
export const defineSymptom = <Id extends string, P extends z.ZodObject>({
  watch,
  quantity,
  ...described
}: Omit<Detector<Id>, 'params' | 'bind'> & {
  readonly params: P;
  /** Canonical name of the quantity that the detector evaluates. */
  readonly quantity: string;
  readonly watch: (params: z.output<P>) => Watch;
}): Detector<Id> => ({
  ...defineDetector({
    ...described,
    bind: (params, trigger: TriggerRef) =>
      new BoundWatch(watch(params), { detector: described.id, trigger, quantity }),
  }),
  evaluatesWorkloads: true,
});
