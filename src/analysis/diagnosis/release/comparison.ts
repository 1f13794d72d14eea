// SPDX-License-Identifier: Apache-2.0
/** Compares the pods of a release with the previous ones by their crashes, readiness or requests. */

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import { isUndoneByAbort } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ReleaseEvidence } from '../../../base/domain/diagnosis/fault.ts';
import { WARM_UP } from '../../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import { latencyText, percent } from '../../../base/domain/text/format.ts';
import { type Contrast, contrastOf, shareOf } from '../../../theory/inference/contrast.ts';
import type { FaultSeries } from '../../requests/traffic/rollout-requests.ts';
import type { PodShare } from '../../requests/traffic/slices.ts';
import { firstServingRun, type Run } from '../../workloads/pod-history.ts';
import type { ReleaseFacts } from './facts.ts';
import { whyPreviousMayHaveFailed } from './overlap.ts';

/** Crashes that are further apart are unrelated. */
const CRASHES_MS = 900_000;
/** After a longer run, a crash is as likely to come from a change in traffic or data. */
const FIRST_RUN_MS = 300_000;
/** A container that has run this long has started. */
export const STEADY_MS = 60_000;
/** Two runs are alike if one is at most twice as long as the other, plus this. */
const RUN_SLACK_MS = 10_000;
/** The first requests of a pod are reported within this time after it is Ready, or else within two of its exports. */
export const FIRST_REPORT_MS = 20_000;
/** Just under two bursts, which is what the error alarm needs when no release is new. */
const BRIEF_OUTAGE = { ms: 18_000, share: 0.9 } as const;
/** A pod's lack of faulty requests is meaningful only if at least this many were expected. */
export const EXPECTED = 6;

/** How a fault relates to the pods of a release. */
export interface Comparison {
  /** See {@link Contrast}. `buildsUp`: each new pod gets it after a while. `notReady`: none has been Ready. */
  readonly kind: Contrast['kind'] | 'buildsUp' | 'notReady';
  readonly fault: NonNullable<ReleaseEvidence['fault']>;
  /** What was observed, as a clause. */
  readonly text: string;
  /** The fault began between these times. */
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** The share of the new pods' requests that are faulty. */
  readonly share: number;
  /** A duration that their slow requests exceed; unset if they are not slow. */
  readonly slowMs?: number | undefined;
  /** Nearly all requests failed, but so far only for as long as a cold start may take. */
  readonly isBrief?: boolean;
}

const newPods = ({ containers, rollout }: ReleaseFacts): readonly ContainerFacts[] =>
  containers.filter(({ templateHash }) => templateHash === rollout.template);

const seconds = (ms: number): string => humanDuration(1_000 * Math.round(ms / 1_000));

/** Describes the exits of the new pods, if all came before their pod was first Ready. */
export const startupExitsOf = ({
  history,
  rollout,
}: ReleaseFacts): ReleaseEvidence['startupExits'] => {
  const runs = history.runs.filter(({ template }) => template === rollout.template);
  if (runs.length === 0 || runs.some(({ wasReady }) => wasReady)) return undefined;
  const arrival = history.arrivals.get(rollout.template);
  return {
    lastStartMs: Math.max(...runs.map(({ endedMs, lengthMs }) => endedMs - lengthMs)),
    lastEndMs: Math.max(...runs.map(({ endedMs }) => endedMs)),
    ...(arrival && { firstReadyMs: arrival.firstReadyMs }),
  };
};

/** The exits ended when a pod became Ready, though others may still be in back-off. */
const hasStartedAfterAll = (facts: ReleaseFacts): boolean => {
  const exits = startupExitsOf(facts);
  return exits?.firstReadyMs !== undefined && exits.lastEndMs < exits.firstReadyMs;
};

/** Pods that exited until a dependency was up, and then ran far longer, were healthy when the release came. */
const wasOvercome = ({ history, rollout }: ReleaseFacts, run: Run): boolean => {
  const startedMs = history.arrivals.get(run.template)?.lastStartedMs ?? 0;
  return run.endedMs <= startedMs && rollout.sinceMs - startedMs > STEADY_MS + 2 * run.lengthMs;
};

/**
 * A defect of the template ends every run of every pod after about the same time. A fault from outside ends a long first
 * run, and then the following ones at once.
 */
const ofCrashes = (facts: ReleaseFacts): Comparison | null => {
  const { history, rollout, nowMs } = facts;
  const runs = history.runs.filter(({ template }) => template === rollout.template);
  const [first, last] = [runs[0], runs.at(-1)];
  const isDown = ({ podReady, startedAtMs, lastTermination }: ContainerFacts): boolean =>
    lastTermination !== null &&
    (!podReady || nowMs - (startedAtMs ?? nowMs) <= 2 * (last?.lengthMs ?? 0) + RUN_SLACK_MS);
  if (first === undefined || last === undefined || !newPods(facts).some(isDown)) return null;
  const found = (kind: Comparison['kind'], text: string): Comparison => ({
    kind,
    text,
    fault: 'crashes',
    share: 1,
    fromMs: first.endedMs,
    toMs: first.endedMs,
  });
  // A release that replaces a canary runs beside pods that are older than its predecessor.
  const hasCrashedBefore = history.runs
    .filter((run) => !wasOvercome(facts, run))
    .some(
      ({ template, endedMs }) =>
        template !== rollout.template &&
        endedMs > rollout.sinceMs - (template === rollout.former ? CRASHES_MS : 0),
    );
  if (hasCrashedBefore) return found('unclear', 'pods of the previous release crashed too');
  const repeats = runs.filter(
    (run, at) => runs.findIndex(({ podUid }) => podUid === run.podUid) < at,
  );
  const isRepeated =
    repeats.length > 0 || newPods(facts).some(({ restartCount }) => restartCount > 1);
  if (!isRepeated) return found('pending', 'a new pod has crashed once');
  const lengthsMs = (repeats.length > 0 ? repeats : [{ lengthMs: 0 }]).map((run) => run.lengthMs);
  const longestMs = 2 * Math.max(...lengthsMs) + RUN_SLACK_MS;
  const lasting = newPods(facts).filter(
    ({ podReady, startedAtMs }) => podReady && nowMs - (startedAtMs ?? nowMs) > longestMs,
  );
  const survivor = lasting.find(({ ref }) => runs.every(({ podUid }) => podUid !== ref.pod.uid));
  if (survivor !== undefined)
    return found(
      'unclear',
      `new pods crash, but ${survivor.ref.pod.name} of the same release does not`,
    );
  // Every pod may exit until its own sidecar is ready, however old the release is.
  const recovered = lasting.find(({ lastTermination }) => lastTermination !== null);
  if (recovered !== undefined && startupExitsOf(facts) !== undefined)
    return (
      ofRequests(facts) ??
      found(
        'unclear',
        `new pods exit before they are Ready, but so did ${recovered.ref.pod.name}, which has kept running since`,
      )
    );
  // A deleted pod refutes that every run is short, just as one that still runs.
  const deletedAfterMs = history.arrivals.get(rollout.template)?.deletedAfterMs ?? 0;
  if (deletedAfterMs > longestMs)
    return found(
      'unclear',
      `new pods crash, but one of the same release ran for ${seconds(deletedAfterMs)} until it was deleted`,
    );
  // Exits while a pod waited to start do not make the end of its first real run a repeated crash.
  const ranMs = Math.max(first.lengthMs, firstServingRun(runs)?.lengthMs ?? 0);
  if (ranMs > Math.min(longestMs, FIRST_RUN_MS))
    return found('unclear', `new pods crash, but first ran for ${seconds(ranMs)}`);
  return history.arrivals.has(rollout.template)
    ? found('buildsUp', `each run of the new pods ends within ${seconds(longestMs)}, unlike before`)
    : found('fromStart', 'the new pods crash before they are Ready, and the previous ones did not');
};

const ofReadiness = ({ history, rollout }: ReleaseFacts): Comparison | null =>
  history.arrivals.has(rollout.template)
    ? null
    : {
        kind: 'notReady',
        fault: 'readiness',
        share: 1,
        fromMs: rollout.sinceMs,
        toMs: rollout.sinceMs,
        text: 'no pod of the release has been Ready',
      };

/** Finds a new pod that has served enough to show the fault, and does not. Then the template is not the whole cause. */
const sparedPod = (facts: ReleaseFacts, { slowerThanMs }: FaultSeries, share: number) => {
  const { pods, usual } = facts.requests ?? {};
  const excessOf = ({ calls, errors, totalMs }: PodShare): number =>
    slowerThanMs === null
      ? errors / calls - (usual?.errorShare ?? 0)
      : totalMs / calls - (usual?.meanMs ?? 0);
  const weight = usual !== undefined && usual.samples > 0 ? usual.calls / usual.samples : 1;
  const served = [...(pods ?? [])].filter(([, { calls }]) => (calls / weight) * share >= EXPECTED);
  const worst = Math.max(0, ...served.map(([, each]) => excessOf(each)));
  const [uid] = served.find(([, each]) => excessOf(each) < worst / 8) ?? [];
  return facts.containers.find(({ ref }) => ref.pod.uid === uid)?.ref.pod.name;
};

const describe = ({ slowerThanMs, periods }: FaultSeries, contrast: Contrast): string => {
  const does = slowerThanMs === null ? 'fail' : `take over ${latencyText(slowerThanMs)}`;
  const own = `${percent(shareOf(contrast.faulty))} of the new pods' requests ${does}`;
  const other = percent(shareOf(contrast.compared));
  const firstMs = periods.find((each) => each.own.count > 0)?.fromMs ?? contrast.fromMs;
  return {
    sideBySide: `${own}, against ${other} of the previous pods' at the same time`,
    fromStart: `${own} since their first, against ${other} before the release`,
    shared: `${own}, but so did ${other} of the previous pods'`,
    later: `${own}, but they first served for ${seconds(contrast.fromMs - firstMs)} without that`,
    pending: `${own}, and their next metrics will show whether that began with them`,
    unclear: `${own}, but it is not clear that this began with them`,
  }[contrast.kind];
};

/** A gap in the telemetry, or a restart of the operator, may hide a good start. */
export const wasStartSeen = (facts: ReleaseFacts, { periods }: FaultSeries): boolean => {
  const { history, rollout, workload, isCountedByIngress } = facts;
  const { fromMs = Infinity, toMs = 0 } = periods.find(({ own }) => own.count > 0) ?? {};
  const readyMs = history.arrivals.get(rollout.template)?.firstReadyMs ?? 0;
  // The counts of an ingress are not used while a canary serves beside the previous pods.
  const isHidden = isCountedByIngress && isUndoneByAbort(workload.kind);
  if (isHidden && history.previousServedMs - readyMs > FIRST_REPORT_MS) return false;
  return fromMs - readyMs <= Math.max(FIRST_REPORT_MS, 2 * (toMs - fromMs));
};

/** Prefers errors. For latency, takes the highest bound that half of the slow requests exceed, to skip cold starts. */
const clearestFault = (all: readonly FaultSeries[]) => {
  const [errors, ...durations] = all.map((series) => ({
    series,
    contrast: contrastOf(series.periods, series.usual),
  }));
  const shares = durations.map(({ contrast }) => (contrast ? shareOf(contrast.faulty) : -1));
  const slow = durations.find((_, at) => (shares[at] ?? -1) >= Math.max(0, ...shares) / 2);
  return {
    ...(errors?.contrast ? errors : slow),
    slowMs: slow?.series.slowerThanMs ?? undefined,
    isStrained: durations.some(
      ({ contrast }) => contrast?.kind === 'shared' && shareOf(contrast.compared) > 1 / 2,
    ),
    wasSlowAtOnce: durations.some(({ contrast }) => contrast?.kind === 'fromStart'),
    isSlowThroughout: slow?.contrast?.kind === 'fromStart' && shareOf(slow.contrast.faulty) > 1 / 2,
  };
};

/** Returns whether the first pod of a release became Ready within the warm-up allowance. */
export const isYoung = ({ history, rollout, nowMs }: ReleaseFacts): boolean =>
  nowMs - (history.arrivals.get(rollout.template)?.firstReadyMs ?? 0) < WARM_UP.ms;

const isWarmingUp = (facts: ReleaseFacts): boolean => {
  const { requests } = facts;
  const allowedMs = WARM_UP.timesSlower * (requests?.usual.meanMs ?? 0);
  return (
    isYoung(facts) &&
    [...(requests?.pods.values() ?? [])].every(({ calls, totalMs }) => totalMs <= calls * allowedMs)
  );
};

/** Finds the one node on which the new pods have served, if other pods of the workload run elsewhere. */
const onlyNode = ({ containers, history, requests }: ReleaseFacts, share: number) => {
  const [node, second] = new Set(
    [...(requests?.pods ?? [])]
      .filter(([, { calls }]) => calls * share >= EXPECTED)
      .flatMap(([uid]) => history.nodeOf(uid) ?? []),
  );
  const hasOthers = containers.some(({ ref }) => (history.nodeOf(ref.pod.uid) ?? node) !== node);
  return second === undefined && hasOthers ? node : undefined;
};

/** Checks a contrast for other explanations: a cold start, one bad pod or node, an unobserved good start, or failures of the previous pods. */
const confirmed = (
  facts: ReleaseFacts,
  found: Comparison,
  series: FaultSeries,
  { isMixed }: Contrast,
): Comparison => {
  const but = (kind: Comparison['kind'], why: string): Comparison => ({
    ...found,
    kind,
    text: `${found.text}, but ${why}`,
  });
  if (found.fault === 'latency' && isWarmingUp(facts))
    return but('pending', 'they may be warming up');
  const spared = sparedPod(facts, series, found.share);
  if (spared !== undefined) return but('unclear', `not in its pod ${spared}`);
  const node = isMixed ? onlyNode(facts, found.share) : undefined;
  if (node !== undefined) return but('unclear', `only on node ${node}, which may be at fault`);
  if (found.kind === 'sideBySide') return found;
  if (!wasStartSeen(facts, series))
    return but('unclear', 'their very first requests were not observed');
  const shared = found.fault === 'errors' ? whyPreviousMayHaveFailed(facts, found) : null;
  return shared === null ? found : but('unclear', shared);
};

const isBriefOutage = ({ periods }: FaultSeries, { fromMs }: Contrast): boolean => {
  const failing = periods.filter((each) => each.fromMs >= fromMs && each.own.odd > 0);
  const last = failing.at(-1);
  return (
    last !== undefined &&
    failing.some(({ own }) => shareOf(own) >= BRIEF_OUTAGE.share) &&
    last.fromMs - fromMs + shareOf(last.own) * (last.toMs - last.fromMs) < BRIEF_OUTAGE.ms
  );
};

const ofRequests = (facts: ReleaseFacts): Comparison | null => {
  const { series, contrast, slowMs, isStrained, wasSlowAtOnce, isSlowThroughout } = clearestFault(
    facts.requests?.series() ?? [],
  );
  if (series === undefined || !contrast) return null;
  const { kind, fromMs, toMs } = contrast;
  const share = shareOf(contrast.faulty);
  const fault = series.slowerThanMs === null ? 'errors' : 'latency';
  const found: Comparison = {
    kind,
    fault,
    fromMs,
    toMs,
    share,
    slowMs,
    text: describe(series, contrast),
    isBrief: fault === 'errors' && isBriefOutage(series, contrast),
  };
  if (kind === 'shared') return found;
  if (facts.buildsUp)
    return { ...found, kind: 'buildsUp', text: `the ${fault} of each new pod rose with its age` };
  // Pods that were slow from the start have not served well: their queue grows until requests time out.
  const wasSlow = fault === 'latency' ? wasSlowAtOnce : isSlowThroughout && !isWarmingUp(facts);
  if (kind === 'later' && wasSlow) return { ...found, kind: 'unclear' };
  if (kind !== 'fromStart' && kind !== 'sideBySide') return found;
  // A cold pod is the first to suffer from a fault that all pods have.
  return isStrained
    ? { ...found, kind: 'unclear', text: `${found.text}, but the previous pods were slow too` }
    : confirmed(facts, found, series, contrast);
};

/** Returns whether the pods of a workload's last rollout have been seen to serve without a fault. */
export const servesWell = ({ requests }: Pick<ReleaseFacts, 'requests'>): boolean =>
  requests !== null &&
  requests.pods.size > 0 &&
  requests.series().every(({ periods, usual }) => contrastOf(periods, usual) === null);

/** Returns `null` if the new pods run, and their own requests show no fault. */
export const compare = (facts: ReleaseFacts): Comparison | null =>
  (hasStartedAfterAll(facts) ? null : ofCrashes(facts)) ?? ofReadiness(facts) ?? ofRequests(facts);
