// SPDX-License-Identifier: Apache-2.0
/** Collects what speaks for and against a release. The verdict is in control/healing/diagnose/release/verdict.ts. */

import type { ReleaseEvidence } from '../../../base/domain/diagnosis/fault.ts';
import { percent } from '../../../base/domain/text/format.ts';
import { type Family, type Finding, isEstablished } from '../finding.ts';
import { alternativesTo, type SuspectedRelease, stoppedByRollout } from './alternatives.ts';
import {
  type Comparison,
  compare,
  EXPECTED,
  isYoung,
  servesWell,
  startupExitsOf,
} from './comparison.ts';
import type { ReleaseFacts, WorkloadState } from './facts.ts';
import { requestOutcome } from './request-outcome.ts';

/** Kubernetes reports a lost node, and metrics the fault of a dependency, about this long after requests began to fail. */
const ALTERNATIVES_MS = 60_000;
/** After this time, missing telemetry is not waited for. */
const PENDING_MS = 180_000;
/** A fault of the first requests shows this soon in sampled traces. */
const FIRST_TRACE_MS = 30_000;
/** A share that counts as all, since the first calls may be from before the fault. */
const ALL_CALLS = 0.75;
/** Two periods of a default readiness probe. */
const SLOWER_START_MS = 20_000;
const MAX_ALTERNATIVES = 3;

const KINDS: Readonly<Record<Comparison['kind'], ReleaseEvidence['kind']>> = {
  sideBySide: 'Contrast',
  fromStart: 'Contrast',
  buildsUp: 'Contrast',
  notReady: 'NotReady',
  pending: 'Pending',
  unclear: 'None',
  shared: 'None',
  later: 'None',
};

/** The pods of a lost node keep their last status, so one that was starting there seems to be starting still. */
const lostNodeOf = (facts: ReleaseFacts, comparison: Comparison | null): string | undefined => {
  const { containers, history, rollout, workload } = facts;
  const lostBy = (state: WorkloadState): readonly string[] =>
    state.containers
      .filter(({ podTrouble }) => podTrouble?.state === 'NodeLost')
      .filter(({ podTrouble }) => (podTrouble?.sinceMs ?? 0) >= rollout.sinceMs - ALTERNATIVES_MS)
      .flatMap(({ ref }) => state.history.nodeOf(ref.pod.uid) ?? []);
  if (comparison === null) return lostBy(facts)[0];
  if (comparison.kind !== 'notReady') return undefined;
  const lost = [facts, ...facts.neighbors()]
    .filter((each) => each.workload.namespace === workload.namespace)
    .flatMap(lostBy);
  // A container that could not be created had its own trouble before.
  const nodes = containers
    .filter(({ templateHash }) => templateHash === rollout.template)
    .map(
      ({ ref, podTrouble }) =>
        (podTrouble?.state !== 'Waiting' && history.nodeOf(ref.pod.uid)) || '',
    );
  return nodes.every((node) => lost.includes(node)) ? nodes[0] : undefined;
};

/**
 * Says why a fault is not the release's: its pods first served well, the previous ones have it too, or nothing is wrong
 * with them but a lost node. `null`: it may be.
 */
export const whyCleared = (facts: ReleaseFacts): string | null => {
  const comparison = compare(facts);
  if (comparison?.kind === 'later' || comparison?.kind === 'shared') return comparison.text;
  const node = lostNodeOf(facts, comparison);
  return node === undefined ? null : `node ${node} was lost with its pods`;
};

/** One export of metrics cannot show when in its interval a fault began, but sampled traces and logs can. */
const withOnset = (found: Comparison, leading: readonly Finding[]): Comparison => {
  const wasThere = ({ onsetMs, isCounted, isFiring, family }: Finding): boolean =>
    !isCounted &&
    !isFiring &&
    (family === 'selfTime') === (found.fault === 'latency') &&
    Math.abs(onsetMs - found.fromMs) <= FIRST_TRACE_MS;
  return found.kind === 'pending' && found.fault !== 'crashes' && leading.some(wasThere)
    ? {
        ...found,
        kind: 'fromStart',
        text: `the new pods have had the fault since their first requests: ${percent(found.share)} of them`,
      }
    : found;
};

/** A database that answers some statements is reachable. */
const isUnanswered = ({ family, share = 1 }: Finding): boolean =>
  ['silence', 'unreachable', 'lookup'].includes(family) ||
  (family === 'refused' && share > ALL_CALLS);

/** Returns whether something outside may be at fault that Kubernetes or the metrics have not reported yet. */
const mayBeUnreported = (suspected: SuspectedRelease, leading: readonly Finding[]): boolean => {
  const { facts, comparison, neighbors } = suspected;
  if (comparison.kind !== 'fromStart' || facts.nowMs - comparison.fromMs >= ALTERNATIVES_MS)
    return false;
  // Calls to a lost node hang, whereas a pod that is down is reported at once.
  const waitsForCalls = comparison.slowMs !== undefined && leading.some(isUnanswered);
  return waitsForCalls || neighbors.some(({ isCalled }) => isCalled === 'unknown');
};

/** An ingress does not count by pod, so it makes no difference to its counts which pods exist. */
const wasPodDeletedSince = ({ facts, comparison }: SuspectedRelease): boolean =>
  !facts.isCountedByIngress &&
  facts.history.losses.some(
    ({ how, template, atMs }) =>
      how === 'Removed' && template === facts.rollout.template && atMs >= comparison.fromMs,
  );

/**
 * Says why a contrast of requests may come from one node or pod; `null` if it does not. While the new pods serve on one
 * node only, a pod that is starting on another will show. That wait ends, unless pods were deleted: the contrast may then
 * be theirs, and the pods that exist now must show it themselves.
 */
const whyOnlyInOnePlace = (suspected: SuspectedRelease): string | null => {
  const { facts, comparison } = suspected;
  const { containers, rollout, history, nowMs } = facts;
  if (KINDS[comparison.kind] !== 'Contrast' || comparison.fault === 'crashes') return null;
  const own = containers.filter(({ templateHash }) => templateHash === rollout.template);
  const nodesOf = (pods: typeof own) =>
    new Set(pods.flatMap(({ ref }) => history.nodeOf(ref.pod.uid) ?? []));
  const served = own.filter(
    ({ ref }) => (facts.requests?.pods.get(ref.pod.uid)?.calls ?? 0) * comparison.share >= EXPECTED,
  );
  const coming = own.filter(
    ({ podReady, podTrouble }) => podReady || podTrouble?.state === 'Starting',
  );
  const wasDeleted = wasPodDeletedSince(suspected);
  if (wasDeleted && served.length === 0)
    return 'pods have been deleted since, and the present ones have served too few requests';
  const waits = wasDeleted || nowMs - comparison.fromMs < PENDING_MS;
  return waits && nodesOf(served).size < 2 && nodesOf(coming).size > 1
    ? 'so far on one node only'
    : null;
};

/** The alarm fires early for a new release, which must not make its undo automatic in more cases. */
const mayBeWarmUp = ({ facts, comparison }: SuspectedRelease): boolean =>
  KINDS[comparison.kind] === 'Contrast' &&
  comparison.fault === 'errors' &&
  (facts.hasEarlyAlarm || comparison.isBrief === true);

const FAILURES: readonly Family[] = ['failing', 'silence', 'backlog'];

/** Returns whether requests to the workload fail, in whichever of its pods, or are slow once a new pod serves them. */
const harmsRequests = ({ facts, findings }: SuspectedRelease): boolean => {
  const hasServed = facts.history.arrivals.has(facts.rollout.template);
  if (hasServed && (facts.requests?.pods.size ?? 0) > 0 && !servesWell(facts)) return true;
  return findings.some(
    (each) =>
      each.at.workload?.uid === facts.workload.uid &&
      (FAILURES.includes(each.family) || (hasServed && each.family === 'slow')) &&
      each.isFading !== true &&
      (each.isFiring === true || isEstablished(each)),
  );
};

/** Previous pods that serve well beside the new ones show that the callees work. Those that merely do not crash show nothing. */
const hasUnknownCallees = (suspected: SuspectedRelease): boolean => {
  const { facts, comparison } = suspected;
  const isRuledOut = comparison.kind === 'sideBySide' && comparison.fault !== 'crashes';
  return !facts.isTraced && !isRuledOut && harmsRequests(suspected);
};

/** A server also logs the mistakes of its clients, so logs count only for a crash. */
const ownErrors = ({ facts, findings, comparison }: SuspectedRelease) => {
  const errors = findings
    .filter(({ at, call }) => (call?.caller ?? at).workload?.uid === facts.workload.uid)
    .filter(({ family, isFading }) =>
      family === 'logs' ? comparison.fault === 'crashes' : !isFading,
    )
    // These can block a rollback, and clients can write into logs.
    .flatMap((each) => (each.family === 'logs' ? [] : (each.errors ?? [])));
  return errors.length > 0 && { errors: [...new Set(errors)] };
};

const editedConfigMaps = (alternatives: ReturnType<typeof alternativesTo>) => {
  const names = alternatives.flatMap(({ configMap }) => configMap ?? []);
  return names.length > 0 && names.length === alternatives.length && { editedConfigMaps: names };
};

const overlapOf = (suspected: SuspectedRelease) =>
  suspected.comparison.kind === 'sideBySide'
    ? { isSideBySide: true as const }
    : stoppedByRollout(suspected).length > 0 && { followsGap: true as const };

/** What the API server no longer shows. */
const fromHistory = ({ history, rollout, containers }: ReleaseFacts) => {
  const own = containers.filter(({ templateHash }) => templateHash === rollout.template);
  const previousLimits = history.lastRemoved
    .filter(({ templateHash }) => templateHash !== rollout.template)
    .map(({ ref, memoryLimitBytes, cpuLimitCores = 0 }) => ({
      name: ref.container,
      memoryLimitBytes: memoryLimitBytes ?? 0,
      cpuLimitCores,
    }))
    .filter((before) =>
      own.some(
        (now) =>
          now.ref.container === before.name &&
          (before.memoryLimitBytes > (now.memoryLimitBytes ?? Infinity) ||
            before.cpuLimitCores > (now.cpuLimitCores ?? Infinity)),
      ),
    );
  const runs = history.runs.filter(({ template }) => template === rollout.template);
  const [startMs = 0, previousStartMs = Infinity] = [rollout.template, rollout.former].map(
    (template) => history.arrivals.get(template)?.startMs,
  );
  return {
    ...(history.arrivals.has(rollout.template) && { hasBeenReady: true as const }),
    ...(history.withoutImage === rollout.template && { isImageMissing: true as const }),
    ...(startMs > previousStartMs + SLOWER_START_MS && {
      slowerStartMs: startMs - previousStartMs,
    }),
    ...(previousLimits.length > 0 && { previousLimits }),
    ...(runs.length > 0 && { longestRunMs: Math.max(...runs.map(({ lengthMs }) => lengthMs)) }),
  };
};

/**
 * Evaluates a release as the cause of a fault.
 * @param leading the most informative findings about the fault
 * @param findings the findings of all workloads
 */
export const releaseEvidence = (
  facts: ReleaseFacts,
  leading: readonly Finding[],
  findings: readonly Finding[],
  onsetMs = Math.min(...leading.map((each) => each.onsetMs)),
): ReleaseEvidence => {
  const compared = compare(facts);
  const comparison: Comparison =
    compared === null
      ? {
          kind: 'pending',
          fault: 'errors',
          share: 0,
          fromMs: onsetMs,
          toMs: onsetMs,
          text: "the new pods' own requests do not show the fault",
        }
      : withOnset(compared, leading);
  const suspected = { facts, comparison, neighbors: facts.neighbors(), findings };
  const alternatives = alternativesTo(suspected);
  const isCold = comparison.fault === 'latency' && isYoung(facts);
  const startupExits = startupExitsOf(facts);
  const requests = requestOutcome(facts);
  const found = {
    template: facts.rollout.template,
    text: comparison.text,
    alternatives: alternatives.slice(0, MAX_ALTERNATIVES).map(({ text }) => text),
    ...editedConfigMaps(alternatives),
    hasOtherFault: alternatives.some(({ kind }) => kind === 'fault'),
    dependencies: suspected.neighbors
      .filter(
        ({ isCalled, workload }) =>
          isCalled === true && workload.namespace === facts.workload.namespace,
      )
      .map(({ workload }) => workload),
    ...fromHistory(facts),
    ...(requests && { requests }),
    ...ownErrors(suspected),
    ...(compared && { fault: compared.fault }),
    ...(hasUnknownCallees(suspected) && { hasUnknownCallees: true as const }),
    ...(isCold && { isCold }),
    ...overlapOf(suspected),
    ...(startupExits &&
      (harmsRequests(suspected) ? { failsDuringStartup: startupExits } : { startupExits })),
  };
  if (mayBeUnreported(suspected, leading)) {
    const text = `${found.text}, but a lost node or a failed dependency takes a minute to show`;
    return { ...found, kind: 'Pending', text };
  }
  const doubted = (why: string): ReleaseEvidence => ({
    ...found,
    kind: facts.nowMs - comparison.fromMs < PENDING_MS ? 'Pending' : 'None',
    text: `${found.text}, but ${why}`,
  });
  if (mayBeWarmUp(suspected)) return doubted('so far only for some seconds');
  const onePlace = whyOnlyInOnePlace(suspected);
  if (onePlace !== null) return doubted(onePlace);
  const isOverdue = comparison.kind === 'pending' && facts.nowMs - comparison.fromMs >= PENDING_MS;
  return { ...found, kind: isOverdue ? 'None' : KINDS[comparison.kind] };
};
