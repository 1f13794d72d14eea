// SPDX-License-Identifier: Apache-2.0
/**
 * Compares the trial pod with the pods that lack the remedy, by their requests (compare-requests.ts) or by what the
 * kubelet reports. A backend is judged by its client instead (compare-client.ts). This file also computes the points
 * of the comparison that the HealingAction stores.
 */

import { MAX_TRIAL_POINTS } from '../../../../api/trial.ts';
import type { ComparedRequests, Outcomes } from '../../../../base/domain/actions/trial.ts';
import { comparesAfterwards, isByRequests } from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { BACK_OFF_MS } from '../../../incidents/credit.ts';
import { allOf, sumOf } from '../shared/verdict.ts';
import { byClientPods, servesSinceMs } from './compare-client.ts';
import { compareRequests, PROMPT_MS, type RequestResult } from './compare-requests.ts';
import type { Compared, Comparison, Points } from './comparison.ts';
import { hasFailedSince } from './trial-pod.ts';

/** How long a comparison may stay undecided after its minimum time. */
const PATIENCE_MS = 150_000;
/** A new process may be slow for this long. */
const WARM_UP_MS = 90_000;
/** The time that one stored point of the comparison covers. */
const POINT_MS = 10_000;
/** If each other pod serves this many requests, chance does not explain that the trial pod gets none. */
const AMPLE_REQUESTS = 10;
/** From this many failed requests on, a trial pod can fail although the kubelet reports it as Ready. */
const MIN_FAILED_REQUESTS = 5;
/** The sender of telemetry chooses its interval, which must not extend a trial without limit. */
const MAX_RESOLUTION_MS = 120_000;

/** The pods report no requests themselves, so those that a caller reports are compared. */
const usesCallerTelemetry = (spec: Compared['spec']): boolean => spec.callerUid !== undefined;

/** Returns whether the trial is judged by requests, rather than by what the kubelet reports. */
const comparesRequests = ({ spec, others, sinceMs }: Compared): boolean => {
  if (!isByRequests(spec)) return false;
  // Pods often fail their requests first and then their probes, after which they get no requests to compare. So at
  // least one other pod must be Ready, or have been when the comparison began.
  const anyOtherGotRequests = others.some(
    ({ facts }) => (facts.notReadySinceMs ?? Infinity) > sinceMs,
  );
  return others.length === 0 || anyOtherGotRequests;
};

/**
 * Counts the failing pods without the remedy. For Survival, one that has restarted counts even if it is Ready again.
 */
const failingOthers = ({ spec, others, sinceMs }: Compared): number =>
  others.filter((pod) =>
    spec.measure === 'Survival' ? hasFailedSince(pod, sinceMs) : !pod.facts.ready,
  ).length;

const rounded = ({ total, bad }: Outcomes): Outcomes => ({
  total: Math.round(total),
  bad: Math.round(bad),
});

const ratio = ({ total, bad }: Outcomes): string => `${Math.round(bad)} of ${Math.round(total)}`;

/**
 * True if the trial is for a pod that was not Ready, and the trial pod took long to become Ready, apart from its
 * readiness gates. Without another pod to compare with, only a prompt recovery can be credited to the restart.
 */
const wasReadyLate = ({ spec, pod: { facts, readySinceMs, gatedMs = 0 } }: Compared): boolean =>
  spec.suspicion === 'NotReady' &&
  facts.containers.every(
    ({ startedAtMs }) => (readySinceMs ?? 0) - gatedMs - (startedAtMs ?? 0) > PROMPT_MS,
  );

/**
 * True if only the trial pod got no requests. A pod without work stays Ready and needs no memory, with or without a
 * remedy, so its health proves nothing. This cannot be told from a caller's telemetry, which names no pods.
 */
const isOnlyIdlePod = ({ spec, others }: Compared, during: ComparedRequests['steps']): boolean => {
  const { total, bad } = sumOf(during, 'others');
  return (
    !usesCallerTelemetry(spec) &&
    spec.suspicion !== 'StuckUpdate' &&
    sumOf(during, 'trial').total === 0 &&
    total - bad >= AMPLE_REQUESTS * others.length
  );
};

/**
 * Compares by readiness and restarts. The trial pod has stayed Ready, so it does better if the other pods still fail,
 * or if there are none. No verdict is final before the trial's minimum time is over.
 */
const byKubelet = (input: Compared): Comparison => {
  const { spec, pod, others, requests, sinceMs, nowMs } = input;
  const isDue = nowMs - sinceMs >= 1_000 * spec.minSeconds;
  const stayed = `pod ${pod.facts.name} stayed Ready for ${humanDuration(nowMs - sinceMs)}`;
  // Failed requests are checked first, since they overrule a Ready pod. Telemetry may be forged, so here it can only
  // speak against the remedy, and never for it.
  const during = requests.steps.filter(({ fromMs }) => fromMs >= sinceMs);
  const served = sumOf(during, 'trial');
  if (served.bad >= MIN_FAILED_REQUESTS && served.bad > served.total / 2)
    return {
      verdict: 'NotBetter',
      summary: `${stayed}, but ${ratio(served)} requests to it failed`,
      isFinal: isDue,
    };
  const failing = failingOthers(input);
  if (others.length === 0 && wasReadyLate(input))
    return {
      verdict: 'Unclear',
      summary: `${stayed}, but took so long that the fault may have ended by itself`,
      isFinal: isDue,
    };
  if (others.length === 0) return { verdict: 'Better', summary: stayed, isFinal: isDue };
  const summary = `${stayed}, while ${failing} of ${others.length} without the remedy kept failing`;
  // One other pod that is Ready again shows that the fault has ended. For Survival, it is enough that half of the
  // others have failed, because the rest may just not have been killed yet.
  const isBetter =
    spec.measure === 'Survival' ? 2 * failing >= others.length : failing === others.length;
  if (isBetter && isOnlyIdlePod(input, during))
    return {
      verdict: 'NoTraffic',
      summary: `${stayed}, but only other pods served requests`,
      isFinal: false,
    };
  // For Survival, `OthersRecovered` is not final, because the other pods may still be killed later.
  return isBetter
    ? { verdict: 'Better', summary, isFinal: isDue }
    : { verdict: 'OthersRecovered', summary, isFinal: isDue && spec.measure === 'Readiness' };
};

const requestsText = (
  { spec, pod }: Compared,
  { basis, trial, control }: RequestResult,
): string => {
  const how = spec.slowMs === undefined ? 'failed' : `failed or took over ${spec.slowMs} ms`;
  const comparesAllPods = basis === 'Mixed' || comparesAfterwards(spec);
  const client = spec.client ? ` to ${spec.client.name}` : '';
  const whose = comparesAllPods ? `requests${client} since the start of pod` : 'requests to pod';
  const other = basis === 'Others' ? 'to the other pods' : 'before the trial';
  return `${ratio(trial)} ${whose} ${pod.facts.name} ${how}, and ${ratio(control)} ${other}`;
};

/**
 * If a caller's telemetry is used, the requests of the other pods count as unassigned: a caller does not say which pod
 * served it.
 */
const stepsOf = ({ spec, requests: { steps } }: Compared): ComparedRequests['steps'] =>
  !usesCallerTelemetry(spec)
    ? steps
    : steps.map((step) => ({
        ...step,
        others: sumOf([]),
        unassigned: sumOf([step], 'others', 'unassigned'),
      }));

/**
 * Uses the stored points for the time before the action, if the analysis knows less than half of those requests. It
 * forgets the requests of an evicted pod, and a new leader may never have seen them.
 */
const withRecorded = (steps: ComparedRequests['steps'], { points, actedMs }: Compared) => {
  const recorded = points
    .map(({ time, ...sides }) => ({
      ...sides,
      unassigned: sumOf([]),
      fromMs: Date.parse(time),
      toMs: Date.parse(time) + POINT_MS,
    }))
    .filter(({ toMs }) => toMs <= actedMs);
  const before = steps.filter(({ toMs }) => toMs <= actedMs);
  const known = allOf(before);
  const stored = allOf(recorded);
  // Either count can show the loss: the evicted pod may have served few of the requests, but most of the failed ones.
  const hasForgotten = known.total < stored.total / 2 || known.bad < stored.bad / 2;
  return hasForgotten ? [...recorded, ...steps.slice(before.length)] : steps;
};

const byRequests = (input: Compared): Comparison => {
  const { spec, others, requests, actedMs, sinceMs } = input;
  const result = compareRequests({
    steps: withRecorded(stepsOf(input), input),
    resolutionMs: requests.resolutionMs,
    actedMs,
    sinceMs,
    minMs: 1_000 * spec.minSeconds,
    warmUpMs: spec.measure === 'Latency' ? WARM_UP_MS : 0,
    otherPods: others.filter(({ facts }) => facts.ready).length,
  });
  const { verdict } = result;
  return {
    verdict,
    summary: requestsText(input, result),
    isFinal: verdict !== 'NoTraffic' && verdict !== 'Unclear',
    failsLessOften: result.failsLessOften,
  };
};

/**
 * Judges a trial pod that has stayed Ready. A backend is judged by its client: by the client's requests from the time
 * when it has a Ready pod, if the trial measures requests, and otherwise by the readiness of its pods.
 */
export const compare = (input: Compared): Comparison => {
  const { spec, clientPods } = input;
  const isBackend = clientPods !== undefined;
  if (!isBackend) return comparesRequests(input) ? byRequests(input) : byKubelet(input);
  const sinceMs = Math.max(input.sinceMs, servesSinceMs(clientPods));
  const isClientReady = sinceMs < Infinity;
  return isByRequests(spec) && isClientReady
    ? byRequests({ ...input, sinceMs })
    : byClientPods(input, clientPods);
};

/** Returns whether an undecided comparison has to end. */
export const isOutOfTime = ({ spec, requests, clientPods, sinceMs, nowMs }: Compared): boolean => {
  // The wait for a client to become Ready does not count, up to the kubelet's longest back-off.
  const clientDelayMs = clientPods ? servesSinceMs(clientPods) - sinceMs : 0;
  const elapsedMs = nowMs - sinceMs - Math.min(BACK_OFF_MS, Math.max(0, clientDelayMs));
  const allowedMs =
    1_000 * spec.minSeconds + PATIENCE_MS + 3 * Math.min(requests.resolutionMs, MAX_RESOLUTION_MS);
  return elapsedMs >= allowedMs;
};

const pointTime = (ms: UnixMs): string => new Date(ms - (ms % POINT_MS)).toISOString();

/** Sums the requests into points of POINT_MS each. The last point is left out until it is complete. */
export const requestPoints = ({ steps: all }: ComparedRequests): Points => {
  const incomplete = pointTime(all.at(-1)?.toMs ?? 0);
  return [...Map.groupBy(all, ({ fromMs }) => pointTime(fromMs))]
    .filter(([time]) => time !== incomplete)
    .slice(-MAX_TRIAL_POINTS)
    .map(([time, steps]) => ({
      time,
      trial: rounded(sumOf(steps, 'trial')),
      others: rounded(sumOf(steps, 'others', 'unassigned')),
    }));
};

/**
 * The points to store. If no requests are compared, there is one point for now, which counts pods instead of requests.
 */
const pointsOf = (input: Compared): Points => {
  const { pod, others, clientPods, requests, sinceMs, nowMs } = input;
  if (!comparesRequests(input)) {
    const trial = clientPods
      ? { total: clientPods.length, bad: clientPods.filter(({ facts }) => !facts.ready).length }
      : { total: 1, bad: Number(hasFailedSince(pod, sinceMs)) };
    return [
      {
        time: pointTime(nowMs),
        trial,
        others: { total: others.length, bad: failingOthers(input) },
      },
    ];
  }
  return requestPoints(requests);
};

/**
 * Appends to the stored points, which a new leader could not compute again. Returns the same list if no point is new.
 */
export const withNewPoints = (input: Compared): Points => {
  const stored = input.points;
  const added = pointsOf(input).filter(({ time }) => time > (stored.at(-1)?.time ?? ''));
  return added.length === 0 ? stored : [...stored, ...added].slice(-MAX_TRIAL_POINTS);
};
