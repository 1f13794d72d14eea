// SPDX-License-Identifier: Apache-2.0
/** Evaluates the trigger `unavailable`. Its evidence never reaches the analysis, so it makes no action more likely. */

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
import { type MonoMs, timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { DELAY_DETECTORS } from '../../../incidents/credit.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { nextStepOf } from '../../../incidents/text/advice.ts';
import type { HealingPorts } from '../../ports.ts';
import type { EvidenceStore } from '../evidence-store.ts';
import { withQuotedOutput } from '../investigate/probes.ts';
import { withholdsIn } from '../investigate/withheld.ts';
import type { PlatformWatch } from '../platform/platform-watch.ts';
import { StopWatch } from '../stopped-responses/stop-watch.ts';
import { foldAlikeJobs } from './alike-jobs.ts';
import type { EventsOf, Finding } from './finding.ts';
import { Lookups } from './lookups.ts';
import { withCount } from './replica-history.ts';
import { type AvailabilityVerdict, type Recalled, WorkloadWatch } from './workload-watch.ts';

const INTERVAL_MS = 5_000;
/** Unchanged evidence is stored again after this time. */
const RENEWAL_MS = 60_000;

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
    const afterChangeMs = parsed.afterChange ? durationMs(parsed.afterChange) : undefined;
    return [
      {
        trigger,
        platform: parsed.platform === true,
        afterChangeMs,
        afterMs: durationMs(after),
        nodeWithinMs: durationMs(nodeWithin),
      },
    ];
  }),
);

/** The outages that open Incidents record, by namespace and name of the workload. */
const recalledIn = oncePer(
  (incidents: readonly Incident[]): ReadonlyMap<string, Recalled> =>
    new Map(
      incidents.filter(isUnresolved).flatMap(({ metadata, spec, status }) => {
        const { outage, diagnosis } = status ?? {};
        if (outage === undefined || diagnosis === undefined) return [];
        const suspect = status?.changes?.find((each) => each.suspect);
        const recalled = {
          message: outage.message,
          advice: nextStepOf(diagnosis),
          ...(suspect && { object: { kind: suspect.kind, name: suspect.name } }),
          reason: outage.reason,
          service: outage.service,
          sinceMs: Date.parse(diagnosis.since),
        };
        // A CronJob often has the name of a Deployment.
        const { workload } = spec.subject;
        return [
          [
            `${metadata.namespace}/${isBatch(workload) ? workload.uid : outage.workload}`,
            recalled,
          ] as const,
        ];
      }),
    ),
);

const fitting = (text: string): string => text.slice(0, OUTAGE_LIMITS.message).toWellFormed();

const outageOf = (found: Finding, ready: number, workload: WorkloadFacts): Outage => {
  const { reason, message, fix, command, service, object, doubt, causedBy, pods = [] } = found;
  const nodes = new Set(pods.flatMap(({ nodeName }) => nodeName ?? []));
  return {
    reason,
    message: fitting(message),
    advice: found.advice ?? {
      text: fix,
      command: `kubectl ${command} -n ${workload.ref.namespace}`,
    },
    ...(found.parts && {
      parts: { fact: fitting(found.parts.fact), quote: fitting(found.parts.quote) },
    }),
    ready,
    desired: isBatch(workload.ref) ? 0 : workload.desiredReplicas,
    nodes: [...nodes].slice(0, OUTAGE_LIMITS.nodes),
    ...(service !== undefined && { service }),
    ...(causedBy && { causedBy }),
    ...(object && { object }),
    ...(found.status !== undefined && { status: found.status }),
    ...(found.isUnexplained && { isUnexplained: true }),
    ...(doubt !== undefined && { doubt }),
  };
};

const stateText = (
  { state, ready, finding, note }: AvailabilityVerdict,
  desiredReplicas: number,
): string => {
  const count = `${ready} of ${desiredReplicas} replicas are Ready`;
  const wait =
    ready < desiredReplicas
      ? 'the others may still be starting'
      : 'checking that it stays available';
  const detail = finding ? `: ${finding.message}` : state === 'waiting' ? `; ${wait}` : '';
  return note === undefined ? count + detail : (finding?.message ?? note);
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

const FOLDED: AvailabilityVerdict = {
  state: 'waiting',
  ready: 0,
  note: 'it is reported with a Job that has failed alike',
};

type Limits = Omit<ReturnType<typeof triggersOf>[number], 'trigger'> & { readonly nowMs: UnixMs };
type Watches = Map<
  string,
  { readonly watch: WorkloadWatch; readonly verdict: AvailabilityVerdict }
>;

/** Runs on every replica, so that a new leader knows which Services have led to a workload. */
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
    if (clock.monoMs() < this.#dueAtMs) return;
    this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
    const [nowMs, before] = [clock.wallMs(), this.#watches];
    this.#watches = new Map();
    this.#stops.round(
      watched
        .flatMap(({ policy, targets }) => (triggersOf(policy).length > 0 ? targets.workloads : []))
        .flatMap(({ ref, desiredReplicas }) => (desiredReplicas > 0 ? ref : [])),
    );
    const watchers = watched.flatMap(({ policy, targets }) =>
      triggersOf(policy).map(({ trigger, ...limits }) => {
        const symptoms = this.#store
          .firing(policy.metadata.uid)
          .filter((each) => each.symptom && !each.outage);
        const byWorkload = Map.groupBy(symptoms, subjectKey);
        const subjects = targets.workloads.map((workload) => ({
          ...this.#verdictOn(
            workload,
            { ...limits, nowMs },
            before,
            byWorkload.get(workload.ref.uid),
          ),
          workload,
          pods: isBatch(workload.ref) ? [] : state.podsOf(workload.ref.uid),
          symptomMs: byWorkload
            .get(workload.ref.uid)
            ?.map(beganAtMs)
            .sort((a, b) => a - b)[0],
        }));
        return { ...limits, policy, trigger, subjects };
      }),
    );
    this.#platform.routes.round(watched, this.#store);
    this.#platform.look(watchers, this.#lookups, isLeading);
    for (const { trigger, subjects, platform } of watchers) {
      const folded = foldAlikeJobs(
        subjects,
        (job) =>
          this.#recalled(job) !== undefined ||
          this.#store.get(trigger.policyUid, trigger.trigger, job.ref.uid)?.firing === true,
      );
      const evidence = subjects.map(({ workload, ...verdict }) => {
        const { uid } = workload.ref;
        const own = folded.has(uid) ? folded.get(uid) : verdict.finding;
        const finding = own && platform ? this.#platform.explained(uid, own) : own;
        return evidenceOf(
          trigger,
          workload,
          own === null ? FOLDED : { ...verdict, ...(finding && { finding }) },
          nowMs,
        );
      });
      this.#store.add(
        evidence.filter((each) => this.#isNews(each)).map((each) => this.#withReplicas(each)),
      );
    }
    this.#lookups.refresh(isLeading);
  }

  #recalled({ ref }: WorkloadFacts): Recalled | undefined {
    return recalledIn(this.#ports.state.incidents()).get(
      `${ref.namespace}/${isBatch(ref) ? ref.uid : ref.name}`,
    );
  }

  #verdictOn(
    workload: WorkloadFacts,
    limits: Limits,
    before: Watches,
    symptoms: readonly Evidence[] = [],
  ): AvailabilityVerdict {
    const { state } = this.#ports;
    const { nodes, failuresAt } = this.#lookups;
    const isWithheld = () => withholdsIn(state)(workload.ref);
    const eventsOf: EventsOf = (object) =>
      this.#lookups.eventsOf(object)?.map((each) => withQuotedOutput(each, isWithheld)) ?? null;
    const key = `${workload.ref.uid} ${limits.afterMs} ${limits.afterChangeMs} ${limits.nodeWithinMs} ${limits.platform}`;
    const recalled = this.#recalled(workload);
    const known = this.#watches.get(key);
    if (known !== undefined) return known.verdict;
    const watch = before.get(key)?.watch ?? new WorkloadWatch(recalled, limits.nowMs);
    if (recalled && !before.has(key)) this.#stops.recall(workload.ref, recalled);
    // A stop may be meant, so it must not take the place of a fault that is not.
    const isFailing = symptoms.some(({ detector }) => !DELAY_DETECTORS.includes(detector));
    const failingNodes = limits.platform ? this.#platform.failingNodes : undefined;
    const verdict = watch.look(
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
    this.#watches.set(key, { watch, verdict });
    return verdict;
  }

  #withReplicas(evidence: Evidence): Evidence {
    const { trigger, subject, newestSampleMs, measures } = evidence;
    if (subject.workload && isBatch(subject.workload)) return evidence;
    const { ready = 0, desired = 0 } = measures;
    const stored = this.#store.get(trigger.policyUid, trigger.trigger, subject.workload?.uid ?? '');
    const count = { time: timeText(newestSampleMs), ready, desired };
    return { ...evidence, replicas: withCount(stored?.replicas ?? [], count) };
  }

  #isNews({ trigger, subject, summary, classification, newestSampleMs }: Evidence): boolean {
    const stored = this.#store.get(trigger.policyUid, trigger.trigger, subject.workload?.uid ?? '');
    return (
      stored?.summary !== summary ||
      stored.classification !== classification ||
      Math.abs(newestSampleMs - stored.newestSampleMs) >= RENEWAL_MS
    );
  }
}
