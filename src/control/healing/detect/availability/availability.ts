// SPDX-License-Identifier: Apache-2.0
/**
 * Evaluates the trigger `unavailable`. The operator's main loop (operator/manager/loop.ts) calls `round`. Every five
 * seconds, that checks each selected workload with a `WorkloadWatch`, lets the `PlatformWatch` look for a cause that
 * many workloads share, and stores the results as evidence.
 *
 * This evidence never reaches the analysis, so it cannot make an action more likely.
 */

import { detectorOf, type HealingPolicy } from '../../../../api/healing-policy.ts';
import type { Incident } from '../../../../api/incident.ts';
import { OUTAGE_LIMITS, UNAVAILABLE_DEFAULTS, unavailable } from '../../../../api/unavailable.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  beganAtMs,
  type Evidence,
  subjectKey,
  type TriggerRef,
} from '../../../../base/domain/evidence/evidence.ts';
import { type Outage, UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { basisOf, withSources } from '../../../../base/domain/evidence/sources.ts';
import { type MonoMs, timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { DELAY_DETECTORS } from '../../../incidents/credit.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import type { HealingPorts } from '../../ports.ts';
import type { EvidenceStore } from '../evidence-store.ts';
import { withQuotedOutput } from '../investigate/probes.ts';
import { withholdsIn } from '../investigate/withheld.ts';
import type { PlatformWatch } from '../platform/platform-watch.ts';
import { withShift } from '../stopped-responses/shift-findings.ts';
import { StopWatch } from '../stopped-responses/stop-watch.ts';
import { foldAlikeJobs } from './alike-jobs.ts';
import { type EventsOf, type Finding, withheldFinding } from './finding.ts';
import { Lookups } from './lookups.ts';
import { withCount } from './replica-history.ts';
import { type AvailabilityVerdict, type Recalled, WorkloadWatch } from './workload-watch.ts';

const INTERVAL_MS = 5_000;
/** `round` is called about once a second, so one call falls into this time before the next evaluation. */
const LAST_CALL_MS = 1_200;
/** Unchanged evidence is stored again after this time. */
const RENEWAL_MS = 60_000;

/** The `unavailable` triggers of a policy, with their parameters. A trigger with invalid parameters is left out. */
const triggersOf = oncePer(({ metadata, spec, cluster }: HealingPolicy) =>
  spec.triggers.flatMap((each) => {
    const { type, params } = detectorOf(each);
    const parsed = type === UNAVAILABLE ? unavailable.params.safeParse(params).data : undefined;
    if (parsed === undefined) return [];
    const { after = UNAVAILABLE_DEFAULTS.after, nodeWithin = UNAVAILABLE_DEFAULTS.nodeWithin } =
      parsed;
    const trigger: TriggerRef = {
      policyUid: metadata.uid,
      policyNamespace: metadata.namespace,
      policyName: metadata.name,
      ...(cluster !== undefined && { ofCluster: true }),
      trigger: each.name,
    };
    // The user's own wait is not shortened. Nor is that of a rule, which may run its action without approval.
    const keepsWait =
      parsed.after !== undefined || spec.actions.some((step) => step.triggers?.includes(each.name));
    const { afterChange = keepsWait ? undefined : UNAVAILABLE_DEFAULTS.afterChange } = parsed;
    return [
      {
        trigger,
        afterChangeMs: afterChange === undefined ? undefined : durationMs(afterChange),
        afterMs: durationMs(after),
        nodeWithinMs: durationMs(nodeWithin),
      },
    ];
  }),
);

/**
 * The outages that open Incidents record, by namespace and name of the workload (its uid for a Job or CronJob). They
 * are called "recalled": after a restart, the operator continues from them.
 */
const recalledIn = oncePer((incidents: readonly Incident[]): ReadonlyMap<string, Recalled> => {
  const outages = new Map<string, Recalled>();
  for (const { metadata, spec, status } of incidents.filter(isUnresolved)) {
    const { outage, diagnosis } = status ?? {};
    if (outage === undefined || diagnosis === undefined) continue;
    const suspect = status?.changes?.find((change) => change.suspect);
    // A CronJob often has the same name as a Deployment, so the uid keeps the two apart.
    const { workload } = spec.subject;
    const id = isBatch(workload) ? workload.uid : outage.workload;
    outages.set(`${metadata.namespace}/${id}`, {
      message: outage.message,
      advice: diagnosis?.nextStep,
      ...(suspect && { object: { kind: suspect.kind, name: suspect.name } }),
      reason: outage.reason,
      service: outage.service,
      shift: outage.shift,
      sinceMs: Date.parse(diagnosis.since),
    });
  }
  return outages;
});

const truncated = (text: string): string => text.slice(0, OUTAGE_LIMITS.message).toWellFormed();

const outageOf = (finding: Finding, ready: number, workload: WorkloadFacts): Outage => {
  const { reason, message, fix, command, service, object, doubt, causedBy, pods = [] } = finding;
  const nodes = new Set(pods.flatMap(({ nodeName }) => nodeName ?? []));
  return {
    reason,
    message: truncated(message),
    advice: finding.advice ?? {
      text: fix,
      command: `kubectl ${command} -n ${workload.ref.namespace}`,
    },
    ...(finding.parts && {
      parts: { fact: truncated(finding.parts.fact), quote: truncated(finding.parts.quote) },
    }),
    ready,
    desired: isBatch(workload.ref) ? 0 : workload.desiredReplicas,
    nodes: [...nodes].slice(0, OUTAGE_LIMITS.nodes),
    ...(service !== undefined && { service }),
    ...(causedBy && { causedBy }),
    ...(object && { object }),
    ...(finding.status !== undefined && { status: finding.status }),
    ...(finding.jobUid && { jobUid: finding.jobUid }),
    ...(finding.shift && { shift: finding.shift }),
    ...(finding.isUnexplained && { isUnexplained: true }),
    ...(doubt !== undefined && { doubt }),
  };
};

const stateText = (
  { state, ready, finding, note }: AvailabilityVerdict,
  desiredReplicas: number,
): string => {
  // Only a Job or CronJob has a note. It has no replicas to count.
  if (note !== undefined) return finding?.message ?? note;
  const count = `${ready} of ${desiredReplicas} replicas are Ready`;
  if (finding?.shift) return finding.message;
  if (finding) return `${count}: ${finding.message}`;
  if (state !== 'waiting') return count;
  return ready < desiredReplicas
    ? `${count}; the others may still be starting`
    : `${count}; checking that it stays available`;
};

const evidenceOf = (
  trigger: TriggerRef,
  workload: WorkloadFacts,
  verdict: AvailabilityVerdict,
  nowMs: UnixMs,
): Evidence => {
  const { state, ready, finding, endedMs } = verdict;
  const { ref, desiredReplicas } = workload;
  const pod = finding?.pods?.[0];
  const fact = stateText(verdict, desiredReplicas);
  return {
    detector: UNAVAILABLE,
    trigger,
    subject: {
      pod: { namespace: ref.namespace, name: pod?.name ?? '', uid: pod?.uid ?? '' },
      workload: ref,
      container: finding?.container ?? pod?.containers[0]?.name ?? '',
    },
    symptom: {
      sinceMs: finding?.sinceMs ?? null,
      traceIds: [],
      // `endedMs` is when harm was last seen. It becomes the end of the outage only once the workload has recovered.
      ...(state === 'available' && endedMs && { endedMs }),
      ...(state === 'waiting' && endedMs && { harmSeenMs: endedMs }),
    },
    ...(finding && { outage: outageOf(finding, ready, workload) }),
    classification: state === 'available' ? 'healthy' : state,
    firing: finding !== undefined,
    quantity: 'k8s.workload.ready',
    window: { fromMs: finding?.sinceMs ?? nowMs, toMs: nowMs },
    newestSampleMs: nowMs,
    sampleIntervalMs: INTERVAL_MS,
    samples: 1,
    summary: `${ref.name}: ${fact}`,
    ...(finding && {
      observed: { subject: ref.name, fact, type: 'Outage', topic: finding.reason },
    }),
    measures: { ready, desired: desiredReplicas, confirmations: Number(state !== 'available') },
  };
};

const REPORTED_WITH_OTHER_JOB: AvailabilityVerdict = {
  state: 'waiting',
  ready: 0,
  note: 'it is reported with a Job that has failed alike',
};

/** The parameters of one trigger, with the time of the round. */
type Limits = Omit<ReturnType<typeof triggersOf>[number], 'trigger'> & { readonly nowMs: UnixMs };
type Watches = Map<
  string,
  { readonly watch: WorkloadWatch; readonly verdict: AvailabilityVerdict }
>;

interface EvaluatedTrigger {
  readonly trigger: TriggerRef;
  readonly subjects: readonly (AvailabilityVerdict & { readonly workload: WorkloadFacts })[];
}

/** Runs on every replica of the operator, so that a new leader knows which Services used to select a workload. */
export class Availability {
  readonly #ports: ControllerPorts;
  readonly #store: EvidenceStore;
  readonly #platform: PlatformWatch;
  readonly #lookups: Lookups;
  readonly #stops: StopWatch;
  /** By workload and parameters. */
  #watches: Watches = new Map();
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(
    ports: ControllerPorts & Pick<HealingPorts, 'analysis'>,
    store: EvidenceStore,
    platform: PlatformWatch,
  ) {
    this.#platform = platform;
    this.#ports = ports;
    this.#store = store;
    this.#lookups = new Lookups(ports);
    this.#stops = new StopWatch(ports, this.#lookups.eventsOf);
  }

  /** Evaluates every selected workload, if that is due. Only the leader reads Events and Nodes. */
  round(watched: readonly WatchedPolicy[], isLeading: boolean): void {
    const { clock, state } = this.#ports;
    const dueInMs = this.#dueAtMs - clock.monoMs();
    if (dueInMs > 0 && dueInMs <= LAST_CALL_MS) this.#stops.refresh();
    if (dueInMs > 0) return;
    this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
    const nowMs = clock.wallMs();
    const previousWatches = this.#watches;
    this.#watches = new Map();
    const runningWorkloads = watched
      .filter(({ policy }) => triggersOf(policy).length > 0)
      .flatMap(({ targets }) => targets.workloads)
      .filter(({ desiredReplicas }) => desiredReplicas > 0);
    this.#stops.round(runningWorkloads.map(({ ref }) => ref));
    this.#store.failingEntirely = this.#stops.failingEntirely;
    const watchers = watched.flatMap(({ policy, targets }) =>
      triggersOf(policy).map(({ trigger, ...limits }) => {
        const otherSymptoms = this.#store
          .firing(policy.metadata.uid)
          .filter((each) => each.symptom && !each.outage);
        const symptomsByWorkload = Map.groupBy(otherSymptoms, subjectKey);
        const subjects = targets.workloads.map((workload) => {
          const symptoms = symptomsByWorkload.get(workload.ref.uid) ?? [];
          return {
            ...this.#verdictOn(workload, { ...limits, nowMs }, previousWatches, symptoms),
            workload,
            pods: isBatch(workload.ref) ? [] : state.podsOf(workload.ref.uid),
            symptomMs: symptoms.map(beganAtMs).sort((a, b) => a - b)[0],
          };
        });
        return { ...limits, policy, trigger, subjects };
      }),
    );
    // The platform rules read the verdicts above. They run before the evidence is stored, so that it can name their
    // causes. `refresh` comes last, because it starts the reads that all these steps have requested.
    this.#platform.routes.round(watched, this.#store);
    this.#platform.look(watchers, this.#lookups, isLeading);
    for (const watcher of watchers) this.#storeEvidence(watcher, nowMs);
    this.#lookups.refresh(isLeading);
  }

  /** Stores the verdicts of one trigger. The finding for a victim of a platform fault gets that fault as its cause. */
  #storeEvidence({ trigger, subjects }: EvaluatedTrigger, nowMs: UnixMs): void {
    const isReported = (job: WorkloadFacts): boolean =>
      this.#recalled(job) !== undefined ||
      this.#store.get(trigger.policyUid, trigger.trigger, job.ref.uid)?.firing === true;
    // Jobs that fail in the same way are reported once. The others map to `null`.
    const folded = foldAlikeJobs(subjects, isReported);
    const evidence = subjects.map(({ workload, ...verdict }) => {
      const { uid } = workload.ref;
      const finding = folded.has(uid) ? folded.get(uid) : verdict.finding;
      if (finding === null) return evidenceOf(trigger, workload, REPORTED_WITH_OTHER_JOB, nowMs);
      if (finding === undefined) return evidenceOf(trigger, workload, verdict, nowMs);
      const explained = this.#platform.explained(uid, finding);
      const found = evidenceOf(trigger, workload, { ...verdict, finding: explained }, nowMs);
      return this.#stops.isUnattributed(workload.ref) && basisOf(found).groups.length > 0
        ? withSources(found, { isUnattributed: true })
        : found;
    });
    this.#store.add(
      evidence.filter((each) => this.#shouldStore(each)).map((each) => this.#withReplicas(each)),
    );
  }

  #recalled({ ref }: WorkloadFacts): Recalled | undefined {
    return recalledIn(this.#ports.state.incidents()).get(
      `${ref.namespace}/${isBatch(ref) ? ref.uid : ref.name}`,
    );
  }

  /** Evaluates a workload, and keeps its watch for the next round. A watch that no trigger asks for is dropped. */
  #verdictOn(
    workload: WorkloadFacts,
    limits: Limits,
    previousWatches: Watches,
    symptoms: readonly Evidence[],
  ): AvailabilityVerdict {
    const { state } = this.#ports;
    const { nodes, failuresAt } = this.#lookups;
    const isWithheld = () => withholdsIn(state)(workload.ref);
    const eventsOf: EventsOf = (object) =>
      this.#lookups.eventsOf(object)?.map((each) => withQuotedOutput(each, isWithheld)) ?? null;
    const key = `${workload.ref.uid} ${limits.afterMs} ${limits.afterChangeMs} ${limits.nodeWithinMs}`;
    const recalled = this.#recalled(workload);
    // Triggers with the same parameters share one watch, which is evaluated once a round.
    const known = this.#watches.get(key);
    if (known !== undefined) return known.verdict;
    const watch =
      previousWatches.get(key)?.watch ??
      new WorkloadWatch(recalled?.shift ? undefined : recalled, limits.nowMs);
    // A new watch may follow a restart of the operator, so the `StopWatch` gets the open Incident's finding too.
    if (recalled && !previousWatches.has(key)) this.#stops.recall(workload.ref, recalled);
    // Stopped responses may be intended, so they are the weaker evidence. They are left out while another trigger sees
    // failed requests, as opposed to slow ones.
    const isFailing = symptoms.some(({ detector }) => !DELAY_DETECTORS.includes(detector));
    const { failingNodes } = this.#platform;
    const ofObjects = watch.look(
      {
        state,
        workload,
        recalled: recalled?.service,
        changesSince: (fromMs) => state.changes.of(workload.ref, fromMs),
        recalledReason: recalled?.reason,
        stoppedRoutes: () => this.#stops.routesOf(workload.ref),
        stop: isFailing ? undefined : this.#stops.of(workload.ref),
      },
      { ...limits, eventsOf, nodes, failuresAt, failingNodes },
    );
    this.#stops.shifts.noteFailures(workload.ref, symptoms);
    const found = withShift(ofObjects, this.#stops.shifts.of(workload.ref), symptoms);
    const finding = found.finding && withheldFinding(found.finding, isWithheld);
    const verdict = finding && finding !== found.finding ? { ...found, finding } : found;
    this.#watches.set(key, { watch, verdict });
    return verdict;
  }

  /** Adds the current count of Ready replicas to the history in the stored evidence. */
  #withReplicas(evidence: Evidence): Evidence {
    const { trigger, subject, newestSampleMs, measures } = evidence;
    if (subject.workload && isBatch(subject.workload)) return evidence;
    const { ready = 0, desired = 0 } = measures;
    const stored = this.#store.get(trigger.policyUid, trigger.trigger, subject.workload?.uid ?? '');
    const count = { time: timeText(newestSampleMs), ready, desired };
    return { ...evidence, replicas: withCount(stored?.replicas ?? [], count) };
  }

  /** Returns whether the evidence differs from the stored one, or that is due for renewal. */
  #shouldStore({ trigger, subject, summary, classification, newestSampleMs }: Evidence): boolean {
    const stored = this.#store.get(trigger.policyUid, trigger.trigger, subject.workload?.uid ?? '');
    return (
      stored?.summary !== summary ||
      stored.classification !== classification ||
      Math.abs(newestSampleMs - stored.newestSampleMs) >= RENEWAL_MS
    );
  }
}
