// SPDX-License-Identifier: Apache-2.0
/**
 * A restart must not roll out a new image by accident. If a new pod has another image digest than the old ones, it has
 * to prove that it works before a further pod is replaced. The protocol calls `proveImage` after each observation.
 * The verdict is recorded before anything follows from it, so that a new leader and later actions know it.
 */
import { MAX_IMAGES, type NewImage, type RecordedImages } from '../../../../api/new-image.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import {
  type ComparedRequests,
  comparesAfterwards,
  type Outcomes,
} from '../../../../base/domain/actions/trial.ts';
import type { AnalysisQuery } from '../../../../base/domain/messages/analysis.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { runningImages } from '../../../../kubernetes/objects/pod-images.ts';
import { evidenceOfChange } from '../../../../theory/inference/shift.ts';
import { isLiving } from '../../../gather/population.ts';
import type { SettleInput } from '../action.ts';
import { keepsCrashing } from '../shared/pod-start.ts';
import { beganAtMs } from '../shared/replacement/replace.ts';
import { allOf, sumOf } from '../shared/verdict.ts';

/** How long a pod is observed: with requests, without any, and at most. */
const OBSERVED_MS = { serving: 30_000, idle: 60_000, most: 150_000 } as const;
/** How far before the action the requests are read, as a baseline. */
const BEFORE_MS = 180_000;
/** The fewest requests that the new pod must have received, or be expected to have. */
const LEAST_REQUESTS = 10;
/** The new pod's error rate may exceed the baseline by `tolerated`. Above `most` it never passes. */
const ERRORS = { tolerated: 0.05, most: 0.25 } as const;
/** Without a baseline, an error rate above this is clearly worse. */
const FAILING_RATE = 0.5;
/** Errors count as ongoing if there is one in this many of the latest steps (a few seconds of requests each). */
const RECENT_STEPS = 3;
/** The log-likelihood ratio that proves a higher error rate. Chance reaches it about once in a thousand comparisons. */
const PROOF_NATS = 7;

export interface ProofInput extends SettleInput {
  /** Time since this process took the record. */
  readonly watchedMs: number;
  /** The response to `query`; `null`: the analysis is unavailable. */
  readonly requests?: ComparedRequests | null | undefined;
}

export type ProofMove =
  | { readonly kind: 'wait' }
  | { readonly kind: 'query'; readonly query: AnalysisQuery<'compared-requests'> }
  | { readonly kind: 'record'; readonly newImage: NewImage };

interface ProofResult {
  readonly verdict: NewImage['verdict'];
  /** A clause that is added to the message. */
  readonly why?: string;
}

const errorRate = ({ bad, total }: Outcomes): number => (total > 0 ? bad / total : 0);

/**
 * Returns whether the observed requests fail too often for that to be chance.
 * @param podCount how many pods the observed requests were spread over
 */
const isClearlyWorse = (observed: Outcomes, baseline: Outcomes, podCount: number): boolean => {
  if (observed.bad < LEAST_REQUESTS) return false;
  // There may be no baseline, as for a new leader that has no earlier requests. A fixed rate decides then.
  if (baseline.total < LEAST_REQUESTS) return podCount * errorRate(observed) > FAILING_RATE;
  return (
    evidenceOfChange(
      { count: baseline.total, odd: baseline.bad },
      { count: observed.total, odd: observed.bad },
    ) >= PROOF_NATS
  );
};

/**
 * Compares the requests since the new pod became Ready with those of the other pods, or of the time before the
 * action. Returns `null` if there are too few.
 */
const resultFromRequests = (
  { pods, record }: ProofInput,
  { steps }: ComparedRequests,
  readyMs: number,
): ProofResult | null => {
  const sinceReady = steps.filter(({ fromMs }) => fromMs >= readyMs);
  const beforeAction = allOf(steps.filter(({ toMs }) => toMs <= beganAtMs(record)));
  const toNewPod = sumOf(sinceReady, 'trial');
  const toOthers = sumOf(sinceReady, 'others');
  // A proxy or a caller does not say which pod has served, and a pod that hangs reports nothing. The requests of the
  // whole workload are used then, and their error rate is scaled up as if the new pod had caused all the errors.
  const usesWholeWorkload = toNewPod.total === 0;
  const observed = usesWholeWorkload ? allOf(sinceReady) : toNewPod;
  const baseline = usesWholeWorkload || toOthers.total < LEAST_REQUESTS ? beforeAction : toOthers;
  const podCount = usesWholeWorkload ? pods.filter(({ facts }) => serves(facts)).length : 1;
  const why = `${Math.round(observed.bad)} of ${Math.round(observed.total)} requests ${usesWholeWorkload ? 'to the workload have failed since' : 'to it failed'}`;
  if (podCount * (errorRate(observed) - errorRate(baseline)) > ERRORS.tolerated) {
    // A few failures right after the pod's start are not a regression.
    const isStillFailing = allOf(sinceReady.slice(-RECENT_STEPS)).bad > 0;
    const hasFailed = isStillFailing && isClearlyWorse(observed, baseline, podCount);
    return { verdict: hasFailed ? 'Failed' : 'Unproven', why };
  }
  // The error rate is no worse. That proves nothing if the other pods report requests and the new one reports none.
  const onlyOthersReport = usesWholeWorkload && toOthers.total > 0;
  const observedMs = (sinceReady.at(-1)?.toMs ?? 0) - readyMs;
  const isEnough = observed.total >= podCount * LEAST_REQUESTS && observedMs >= OBSERVED_MS.serving;
  if (onlyOthersReport || !isEnough) return null;
  // Being no worse than the baseline is not enough if both fail often.
  return { verdict: podCount * errorRate(observed) > ERRORS.most ? 'Unproven' : 'Passed', why };
};

/** Decides from requests where it can, and otherwise from readiness; `null` if the pod must be observed longer. */
const resultOf = (input: ProofInput, pod: ObservedPod, readyMs: number): ProofResult | null => {
  const { record, requests, nowMs, watchedMs } = input;
  const fromRequests = requests ? resultFromRequests(input, requests, readyMs) : null;
  // Passed and Failed are final. Unproven may change with more requests, so it counts only once the time is over.
  if (fromRequests !== null && fromRequests.verdict !== 'Unproven') return fromRequests;
  const isIdle = requests && allOf(requests.steps).total === 0;
  const isReadinessEnough = record.spec.images?.proof === 'Readiness';
  const hasStayedReady = ({ facts, readySinceMs }: ObservedPod): boolean =>
    facts.images === pod.facts.images && nowMs - (readySinceMs ?? nowMs) >= OBSERVED_MS.idle;
  // Without any traffic, it is enough that some pod with the same images has been Ready for long enough.
  if (isIdle && isReadinessEnough && input.pods.some(hasStayedReady))
    return { verdict: 'Passed', why: 'a pod with it has stayed Ready' };
  // The observation starts again when the pod becomes Ready again, and for a new leader.
  const observedMs = Math.min(nowMs - readyMs, watchedMs);
  const neededMs = isIdle ? OBSERVED_MS.idle : OBSERVED_MS.most;
  if (observedMs < neededMs) {
    // With a readiness probe that flaps it would start again for ever, so the age of the pod sets a limit.
    const ageMs = nowMs - pod.facts.createdAtMs;
    const isOverdue = ageMs > durationMs(record.spec.limits.timeout) + OBSERVED_MS.most;
    const givesUp = isOverdue && watchedMs > OBSERVED_MS.most;
    return givesUp ? { verdict: 'Unproven', why: 'it did not stay Ready' } : null;
  }
  if (fromRequests !== null) return fromRequests;
  // The time is over with too few requests. Readiness decides if that is allowed and the analysis has responded.
  return requests && isReadinessEnough
    ? { verdict: 'Passed', why: 'it stayed Ready' }
    : { verdict: 'Unproven', why: 'too few requests show whether it works' };
};

/**
 * Finds the oldest new pod with a digest that has not passed, and describes that image for `status.newImage`. Returns
 * `null` if there is none, or if more digests have passed than the status can store.
 */
const findNewImage = (
  { record, pods }: SettleInput,
  { revision, proof, containers }: RecordedImages,
) => {
  const last = record.status?.newImage;
  const passedBefore = [
    ...(last?.passedBefore ?? []),
    ...(last?.verdict === 'Passed' ? last.digests : []),
  ];
  // The containers of a pod that run a digest that is not known to work.
  const changesIn = ({ facts }: ObservedPod) =>
    runningImages(facts).flatMap((running) => {
      const recorded = containers.find(({ name }) => name === running.container);
      if (!recorded || [...recorded.digests, ...passedBefore].includes(running.digest)) return [];
      const isSameTag = recorded.image === running.image;
      // A deploy is meant to change the image. It shows in another template or, if the action is itself a rollout
      // (proof `None`), in another tag.
      const isDeploy = proof === 'None' ? !isSameTag : facts.templateHash !== revision;
      return isDeploy ? [] : { ...running, isSameTag, previousDigest: recorded.digests[0] };
    });
  const pod = pods
    .filter(
      ({ facts }) =>
        isLiving(facts) &&
        facts.createdAtMs >= beganAtMs(record) &&
        !record.spec.peersBefore.includes(facts.uid),
    )
    .sort((a, b) => a.facts.createdAtMs - b.facts.createdAtMs)
    .find((each) => changesIn(each).length > 0);
  const changes = pod ? changesIn(pod) : [];
  if (pod === undefined || changes[0] === undefined || passedBefore.length > MAX_IMAGES)
    return null;
  const { container, image, digest, previousDigest, isSameTag } = changes[0];
  const change = isSameTag
    ? `the image tag ${image} has moved`
    : `the image has changed to ${image}`;
  const message = `${change}: container ${container} of the new pod ${pod.facts.name} got digest ${digest}${previousDigest ? ` instead of ${previousDigest}` : ''}`;
  return {
    pod,
    newImage: {
      pod: pod.facts.name,
      digests: changes.map((each) => each.digest),
      passedBefore,
      message,
    },
  };
};

/** Images are checked only while the action settles, and until a trial stops or an image has not passed. */
const isToBeChecked = ({ record: { spec, status }, done }: SettleInput): boolean =>
  status?.phase === 'Settling' &&
  status.trial?.stop === undefined &&
  !['Failed', 'Unproven'].includes(status.newImage?.verdict ?? '') &&
  // The evictions of a call cycle must follow each other at once.
  !(spec.together && done < spec.intents.length);

/**
 * Returns the next move of the proof, or `null` if the action may continue. The action itself waits for a pod that is
 * not Ready.
 */
export const proveImage = (input: ProofInput): ProofMove | null => {
  const { record, requests, nowMs } = input;
  const { spec, status = { phase: 'Planned' } } = record;
  if (!spec.images || !isToBeChecked(input)) return null;
  const unproven = findNewImage(input, spec.images);
  if (unproven === null) return null;
  const { pod, newImage } = unproven;
  const conclude = ({ verdict, why }: ProofResult): ProofMove => {
    const message = why ? `${newImage.message}, and ${why}` : newImage.message;
    return { kind: 'record', newImage: { ...newImage, verdict, message } };
  };
  // A rollout cannot wait for a proof, so its new image is only recorded.
  if (spec.images.proof === 'None') return conclude({ verdict: 'Unproven' });
  // Record the image before any wait, so that later actions know of it even if this one ends first.
  const isRecorded = status.newImage?.digests.join() === newImage.digests.join();
  if (!isRecorded) return conclude({ verdict: 'Pending' });
  // A trial that compares its pod with the others does so first. The proof goes on once that pod has done better.
  if (spec.trial && !comparesAfterwards(spec.trial) && status.trial?.verdict !== 'Better')
    return null;
  if (status.trial?.pod?.uid === pod.facts.uid)
    return conclude({ verdict: 'Passed', why: 'it did better in the trial' });
  // This comes before the test for readiness, because a pod that keeps crashing may never be Ready.
  if (keepsCrashing(pod)) return conclude({ verdict: 'Failed', why: 'it keeps crashing' });
  if (pod.readySinceMs === null) return null;
  // The requests were not queried yet. This function is called again with the response.
  if (requests === undefined) {
    const about = { workloadUid: spec.workload.uid, podUid: pod.facts.uid, slowMs: undefined };
    return {
      kind: 'query',
      query: { kind: 'compared-requests', ...about, sinceMs: beganAtMs(record) - BEFORE_MS, nowMs },
    };
  }
  const result = resultOf(input, pod, pod.readySinceMs);
  return result === null ? { kind: 'wait' } : conclude(result);
};
