// SPDX-License-Identifier: Apache-2.0
/** Gathers the inputs of a diagnosis: signals, logs, detector evidence, API server facts and changes. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { type Party, workloadBehind } from '../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  observationIn,
  subjectKey,
} from '../../base/domain/evidence/evidence.ts';
import { isNearLimit } from '../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { WaitStore } from '../concurrency/waits/wait-store.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { wasStarting } from '../proxies/backend.ts';
import { RequestLedger } from '../requests/ledger.ts';
import type { Change } from '../signals/changes.ts';
import type { KnownService } from '../signals/services.ts';
import { SignalStore } from '../signals/signal-store.ts';
import type { ShiftedSignal } from '../signals/signals.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { withoutEarlyLeaks } from './early-leaks.ts';
import { type Family, type Finding, strengthOf } from './finding.ts';
import { withoutHearsay } from './hearsay.ts';
import { fromLog } from './logged-changes.ts';
import { withNameResolution } from './name-resolution.ts';
import { podFindings } from './pod-findings.ts';
import { reachedFrom } from './reachable.ts';
import { whyCleared } from './release/evidence.ts';
import { type ReleaseFacts, releaseFactsOf } from './release/facts.ts';
import { isClear, type Rise, risesOf } from './rises.ts';
import { logFindings, signalFinding } from './signal-findings.ts';

/** A symptom from any other detector maps to `failing`. */
const FAMILY_OF_DETECTOR: Readonly<Record<string, Family>> = {
  MemoryLeak: 'leak',
  VolumeFilling: 'volume',
  CrashLoop: 'crash',
  SlowQuery: 'query',
  RolloutRegression: 'regression',
  NewLogPattern: 'logs',
  Latency: 'slow',
  Backlog: 'backlog',
  RequestRate: 'idle',
};
/** These detectors find wrong data while requests succeed, or a text that any client can cause, so they explain no failure. */
const NON_FAILURE_DETECTORS: ReadonlySet<string> = new Set(['Race', 'StaleRead', 'LogText']);
/** Classifications that are more specific than their detector. */
const FAMILY_OF_CLASS: Readonly<Record<string, Family>> = {
  surge: 'surge',
  'pool-exhausted': 'pool',
  'n-plus-one': 'repetition',
  'stalled-consumer': 'backlog',
};

export interface Situation {
  readonly nowMs: UnixMs;
  readonly findings: readonly Finding[];
  /** They rank the suspects, but name none. */
  readonly rises?: readonly Rise[];
  readonly calls: ReadonlyMap<Party, ReadonlySet<Party>>;
  /** When each service last sent telemetry. */
  readonly aliveMs: ReadonlyMap<Party, UnixMs>;
  readonly changes: ReadonlyMap<Party, readonly Change[]>;
  /** The flags that changed or appeared at each service, whether or not it is affected. */
  readonly flags?: ReadonlyMap<Party, readonly Change[]>;
  /** The last release of each service that has had one. */
  readonly releases?: ReadonlyMap<Party, ReleaseFacts>;
  /** Services that may only be waiting in a deadlock. */
  readonly waiting?: ReadonlySet<Party>;
  /** When the signals of each service were restored; only while they may not have detected their changes again. */
  readonly restoredMs?: ReadonlyMap<Party, UnixMs>;
}

/** After this time a lock's waiters are stuck, or its holder has merely lost its last spans. */
const HELD_MS = 120_000;

/**
 * Returns whether a workload may only be waiting. Known only where a `deadlock` trigger watches its namespace.
 * A workload that waits for a lock looks like a slow one, or like one whose pool is exhausted, and restarting it makes
 * the wait worse. Symptoms fire before a deadlock is confirmed, so its first signs must already count.
 */
const mayOnlyWait = ({ workload }: Party, waits: WaitStore, nowMs: UnixMs): boolean => {
  const workloads = waits.newest(workload?.namespace ?? '')?.workloads;
  const own = workloads?.get(workload?.uid ?? '');
  if (workloads === undefined || own === undefined) return false;
  if (own.isJammed) return true;
  const serving = own.servingPods();
  if (serving.length > 0 && serving.every(({ stall }) => stall !== null)) return true;
  const written = own.steps.all().filter(({ effect }) => effect === 'lock');
  return [...workloads.values()]
    .flatMap(({ pods }) => [...pods.values()].flatMap(({ stopped }) => stopped))
    .filter(({ stoppedMs }) => nowMs - stoppedMs < HELD_MS)
    .flatMap(({ locks }) => locks)
    .some((lock) =>
      written.some((step) => step.table === lock.table && step.database === lock.database),
    );
};

const isInGraph = (service: KnownService | undefined, flows: SignalStore): boolean =>
  service !== undefined && (flows.hasCalls(service) || flows.logs.books.has(service));

/**
 * The signals have the same failed calls, so a symptom that only callers report must not weigh twice. It is kept only
 * to start a diagnosis in a namespace without another symptom, where there can be no action.
 */
const withoutCallerReports = (firing: readonly Evidence[]): readonly Evidence[] => {
  const own = firing.filter((each) => each.symptom !== undefined && !isReportedByCallers(each));
  const namespaces = new Set(own.map(({ subject }) => subject.pod.namespace));
  return firing.filter(
    (each) => !isReportedByCallers(each) || !namespaces.has(each.subject.pod.namespace),
  );
};

/** A proxy's counts replace those of the pods, so requests that hang look like error responses. */
const hangsBehindProxy = (evidence: Evidence, ledger: RequestLedger): boolean => {
  const [uid, fromMs] = [subjectKey(evidence), beganAtMs(evidence)];
  const toMs = ledger.callers.find(uid)?.abandonedMs ?? 0;
  if (evidence.detector !== 'ErrorRate' || toMs <= fromMs || !ledger.isCountedByProxy(uid))
    return false;
  const untilMs = Math.max(toMs, evidence.window.toMs);
  const totals = ledger.callers.totals(uid, fromMs, untilMs, untilMs);
  return totals !== null && 2 * totals.hung > totals.errors;
};

/** The calls of a proxy are not among the signals, which would show this. */
const silenceToProxy = (evidence: Evidence, use: Use): 'silence' | undefined => {
  if (hangsBehindProxy(evidence, use(RequestLedger))) return 'silence';
  const counts = use(RequestLedger).callers.find(subjectKey(evidence));
  const [silentMs, answeredMs] = [counts?.silentToProxyMs ?? 0, counts?.errorResponsesMs ?? 0];
  return isReportedByCallers(evidence) && silentMs > Math.max(answeredMs, beganAtMs(evidence))
    ? 'silence'
    : undefined;
};

const firingFindings = (firing: readonly Evidence[], use: Use): readonly Finding[] => {
  const flows = use(SignalStore);
  const withoutTelemetry = new Map<string, Party>();
  // Controllers can conflict for weeks while every request succeeds.
  const failures = firing.filter(
    ({ detector, classification }) =>
      !NON_FAILURE_DETECTORS.has(detector) && classification !== 'controller-fight',
  );
  return failures.flatMap((each) => {
    const { detector, classification, subject, symptom, window } = each;
    const observed = observationIn(each);
    const { workload, pod } = subject;
    const named = FAMILY_OF_CLASS[classification] ?? FAMILY_OF_DETECTOR[detector];
    const known = workload === null ? undefined : flows.parties.ofWorkload(workload);
    // Evidence about one container explains nothing if its workload is not in the call graph.
    if (symptom === undefined && (named === undefined || !isInGraph(known, flows))) return [];
    const { uid, name } = workload ?? pod;
    const at = known ?? withoutTelemetry.get(uid) ?? { name, workload };
    withoutTelemetry.set(uid, at);
    return {
      at,
      family: silenceToProxy(each, use) ?? named ?? 'failing',
      evidence: ESTABLISHED,
      among: 1,
      onsetMs: symptom?.sinceMs ?? window.fromMs,
      text: observed.fact,
      wording: observed,
      namespace: pod.namespace,
      traceIds: symptom?.traceIds ?? [],
      podUids: symptom === undefined ? [pod.uid] : [],
      isFiring: true,
    };
  });
};

const containersOf = (party: Party, pods: PodDirectory): readonly ContainerFacts[] => {
  const workload = workloadBehind(party);
  return workload === null ? [] : pods.podsOf(workload).flatMap((uid) => pods.containersOf(uid));
};

const rolloutsOf = (release: ReleaseFacts | undefined): readonly Change[] => {
  if (release === undefined) return [];
  const { template, sinceMs: atMs } = release.rollout;
  const servingMs = release.history.arrivals.get(template)?.firstReadyMs;
  return [
    {
      kind: 'Rollout',
      atMs,
      ...(servingMs !== undefined && { servingMs, lagMs: servingMs - atMs }),
      text: 'the rollout of a new release began',
      spared: release.containers
        .filter(({ templateHash }) => templateHash !== template)
        .map(({ ref }) => ref.pod.uid),
      isCleared: whyCleared(release) !== null,
    },
  ];
};

/** The pods of a rollback are Ready within this time. */
const UNDOING_MS = 180_000;

/** A signal seen only in a release's pods is fading once that release is being rolled back. */
const isUndone = (
  { party, onsetMs, witnesses }: ShiftedSignal,
  workloads: WorkloadStore,
  nowMs: UnixMs,
): boolean => {
  const rollout = workloads.rolloutOf(party.workload?.uid ?? '');
  if (!rollout?.isReturn || rollout.sinceMs < onsetMs || nowMs - rollout.sinceMs > UNDOING_MS)
    return false;
  return witnesses.every(({ release }) => release?.rollout !== rollout || !release.isNew);
};

/** Pods are counted only periodically, and pooled connections outlive them. */
const SCALED_MS = 90_000;

/**
 * Returns the callees that a finding shows to fail. A connection that fails often has no span: then it may be to any
 * callee that was scaled at that time, or it shows only as a call that requests no longer have.
 */
const failedCallees = (
  { family, at, call, onsetMs, isCounted }: Finding,
  calls: Situation['calls'],
  flows: SignalStore,
): readonly Party[] => {
  if (family === 'silence' || family === 'refused' || family === 'lookup') return [at];
  if (family === 'failedCalls' && isCounted) return call === undefined ? [] : [call.callee];
  const lacking = family === 'form' && call !== undefined ? [call.callee] : [];
  return (family === 'unreachable' ? [...(calls.get(at) ?? [])] : lacking).filter((callee) =>
    flows.changes
      .of(callee)
      .some(({ kind, atMs }) => kind === 'Scaling' && Math.abs(atMs - onsetMs) <= SCALED_MS),
  );
};

/** The gap of a Recreate does not explain why requests were slow before it, and must not make that an outage. */
const isOnlyStarting = (
  party: Party,
  seen: readonly Finding[],
  use: Use,
  nowMs: UnixMs,
): boolean => {
  const pods = containersOf(party, use(PodDirectory)).filter(({ podLeaving }) => !podLeaving);
  return (
    use(RequestLedger).isCountedByProxy(party.workload?.uid ?? '') &&
    pods.every(({ lastTermination }) => lastTermination === null) &&
    wasStarting({ pods }, nowMs) &&
    seen.every(({ at, family }) => at !== party || family === 'slow')
  );
};

export const situationOf = (use: Use, nowMs: UnixMs): Situation => {
  const flows = use(SignalStore);
  // Memory that only nears its limit harms nothing yet, so it explains no symptom.
  const firing = withoutCallerReports(use(Triggers).firing()).filter((each) => !isNearLimit(each));
  const seen = [
    ...flows
      .shifted(nowMs)
      .map((each) =>
        signalFinding(
          isUndone(each, use(WorkloadStore), nowMs) ? { ...each, isFading: true } : each,
        ),
      ),
    ...[...flows.logs.books].flatMap(([party, waits]) => logFindings(party, waits, nowMs)),
    ...firingFindings(firing, use),
  ].filter((finding) => strengthOf(finding) > 0);
  const calls: Situation['calls'] = flows.signals.calls();
  const rises = risesOf(flows, nowMs);
  const affected = new Set(
    [...seen, ...rises.filter(isClear)].flatMap(({ at, call }) => [at, call?.caller ?? at]),
  );
  // No service on the path of a call that hangs has a span for it.
  for (const { at } of seen.filter(({ hasOpenCall }) => hasOpenCall))
    for (const callee of reachedFrom(at, (each) => calls.get(each))) affected.add(callee);
  // A callee that is down sends nothing, and the traces of its callers come later than their triggers fire.
  const parties = [...new Set([...affected].flatMap((each) => [each, ...(calls.get(each) ?? [])]))];
  const failures = Map.groupBy(
    seen.flatMap((each) =>
      failedCallees(each, calls, flows).map((callee) => ({ ...each, callee })),
    ),
    ({ callee }) => callee,
  );
  for (const each of failures.values()) each.sort((a, b) => a.onsetMs - b.onsetMs);
  const ofPods = parties
    .filter((party) => workloadBehind(party) !== null && !isOnlyStarting(party, seen, use, nowMs))
    .flatMap((party) =>
      podFindings(
        party,
        containersOf(party, use(PodDirectory)),
        {
          failingSinceMs: failures.get(party)?.[0]?.onsetMs ?? null,
          runs: use(WorkloadStore).historyOf(workloadBehind(party)?.uid ?? '')?.runs,
        },
        nowMs,
      ),
    );
  const releases = new Map(
    parties.flatMap((party) => {
      const facts =
        party.workload && releaseFactsOf(party.workload, { use, flows, calls, firing }, nowMs);
      return facts === null ? [] : [[party, facts] as const];
    }),
  );
  const situation = withoutHearsay({
    nowMs,
    releases,
    restoredMs: new Map(
      [...flows.parties.all()].flatMap((party) => {
        const sinceMs = flows.resumption.settlingSince(party.tenant, nowMs);
        return sinceMs === undefined ? [] : [[party, sinceMs] as const];
      }),
    ),
    findings: withoutEarlyLeaks([...seen, ...ofPods], firing),
    rises,
    calls,
    waiting: new Set(parties.filter((party) => mayOnlyWait(party, use(WaitStore), nowMs))),
    aliveMs: new Map([...flows.parties.all()].map((party) => [party, party.aliveMs])),
    flags: new Map(
      [...flows.parties.all()]
        .map((party) => [party, flows.changes.flagsOf(party)] as const)
        .filter(([, { length }]) => length > 0),
    ),
    changes: new Map(
      parties.map((party) => [
        party,
        [
          ...flows.changes.of(party),
          ...rolloutsOf(releases.get(party)),
          ...use(WorkloadStore)
            .editsOf(party.workload?.uid ?? '')
            .map(fromLog),
        ],
      ]),
    ),
  });
  return withNameResolution(situation);
};
