// SPDX-License-Identifier: Apache-2.0
/**
 * A restart is no release: a new pod with another image digest has to work before a further pod goes. The verdict is
 * recorded before anything follows from it, so a new leader and later actions know it. Pure.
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
import { allOf, sumOf } from '../trial/compare-requests.ts';

/** How long a pod is observed: with requests, without any, and at most. */
const OBSERVED_MS = { serving: 30_000, idle: 60_000, most: 150_000 } as const;
const BEFORE_MS = 180_000;
/** Requests that the new pod must have got, or be expected to. */
const LEAST_REQUESTS = 10;
/** It may fail this much more of its own requests than the previous image, and never passes above `most`. */
const ERRORS = { tolerated: 0.05, most: 0.25 } as const;
/** Chance reaches this about once in a thousand comparisons. */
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

type Result = readonly [verdict: NewImage['verdict'], why: string];

const share = ({ bad, total }: Outcomes): number => (total > 0 ? bad / total : 0);

const isClearlyWorse = (seen: Outcomes, control: Outcomes, among: number): boolean => {
  if (seen.bad < LEAST_REQUESTS) return false;
  // A new leader has no earlier requests to compare with.
  if (control.total < LEAST_REQUESTS) return among * share(seen) > 0.5;
  return (
    evidenceOfChange(
      { count: control.total, odd: control.bad },
      { count: seen.total, odd: seen.bad },
    ) >= PROOF_NATS
  );
};

const byRequests = (
  { pods, record }: ProofInput,
  { steps }: ComparedRequests,
  readyMs: number,
): Result | null => {
  const during = steps.filter(({ fromMs }) => fromMs >= readyMs);
  const before = allOf(steps.filter(({ toMs }) => toMs <= beganAtMs(record)));
  const [own, others] = [sumOf(during, 'trial'), sumOf(during, 'others')];
  // A proxy or a caller does not say which pod has served, and a pod that hangs reports nothing.
  const isMixed = own.total === 0;
  const seen = isMixed ? allOf(during) : own;
  const control = isMixed || others.total < LEAST_REQUESTS ? before : others;
  const among = isMixed ? pods.filter(({ facts }) => serves(facts)).length : 1;
  const text = `${Math.round(seen.bad)} of ${Math.round(seen.total)} requests ${isMixed ? 'to the workload have failed since' : 'to it failed'}`;
  if (among * (share(seen) - share(control)) > ERRORS.tolerated) {
    // A few failures right after its start are no regression.
    const isClear = allOf(during.slice(-3)).bad > 0 && isClearlyWorse(seen, control, among);
    return [isClear ? 'Failed' : 'Unproven', text];
  }
  const isEnough =
    !(isMixed && others.total > 0) &&
    seen.total >= among * LEAST_REQUESTS &&
    (during.at(-1)?.toMs ?? 0) - readyMs >= OBSERVED_MS.serving;
  if (!isEnough) return null;
  return [among * share(seen) > ERRORS.most ? 'Unproven' : 'Passed', text];
};

/** `null`: it is too early to tell. */
const resultOf = (input: ProofInput, pod: ObservedPod, readyMs: number): Result | null => {
  const { record, requests, nowMs, watchedMs } = input;
  const result = requests ? byRequests(input, requests, readyMs) : null;
  if (result !== null && result[0] !== 'Unproven') return result;
  const observedMs = Math.min(nowMs - readyMs, watchedMs);
  const isIdle = requests && allOf(requests.steps).total === 0;
  const hasLasted = ({ facts, readySinceMs }: ObservedPod): boolean =>
    facts.images === pod.facts.images && nowMs - (readySinceMs ?? nowMs) >= OBSERVED_MS.idle;
  if (isIdle && record.spec.images?.proof === 'Readiness' && input.pods.some(hasLasted))
    return ['Passed', 'a pod with it has stayed Ready'];
  // A probe that flaps would begin the observation again for ever.
  const isOverdue =
    nowMs - pod.facts.createdAtMs > durationMs(record.spec.limits.timeout) + OBSERVED_MS.most;
  if (observedMs < OBSERVED_MS[isIdle ? 'idle' : 'most'])
    return isOverdue && watchedMs > OBSERVED_MS.most ? ['Unproven', 'it did not stay Ready'] : null;
  if (result !== null) return result;
  return requests && record.spec.images?.proof === 'Readiness'
    ? ['Passed', 'it stayed Ready']
    : ['Unproven', 'too few requests show whether it works'];
};

/** Finds the oldest new pod with a digest that has not passed. Another template, or image name in a rollout, is a deploy. */
const findNewImage = (
  { record, pods }: SettleInput,
  { revision, proof, containers }: RecordedImages,
) => {
  const last = record.status?.newImage;
  const passedBefore = [
    ...(last?.passedBefore ?? []),
    ...(last?.verdict === 'Passed' ? last.digests : []),
  ];
  const changesIn = ({ facts }: ObservedPod) =>
    runningImages(facts).flatMap((now) => {
      const before = containers.find(({ name }) => name === now.container);
      if (!before || [...before.digests, ...passedBefore].includes(now.digest)) return [];
      const isSameTag = before.image === now.image;
      return (proof === 'None' ? isSameTag : facts.templateHash === revision)
        ? { ...now, isSameTag, was: before.digests[0] }
        : [];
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
  const { container, image, digest, was, isSameTag } = changes[0];
  const what = isSameTag ? `the image tag ${image} has moved` : `the image has changed to ${image}`;
  const message = `${what}: container ${container} of the new pod ${pod.facts.name} got digest ${digest}${was ? ` instead of ${was}` : ''}`;
  return {
    pod,
    found: {
      pod: pod.facts.name,
      digests: changes.map((each) => each.digest),
      passedBefore,
      message,
    },
  };
};

const isToBeChecked = ({ record: { spec, status }, done }: SettleInput): boolean =>
  status?.phase === 'Settling' &&
  status.trial?.stop === undefined &&
  !['Failed', 'Unproven'].includes(status.newImage?.verdict ?? '') &&
  // The evictions of a call cycle must follow each other at once.
  !(spec.together && done < spec.intents.length);

/** `null`: the action may go on. It deals with a pod that is not Ready itself. */
export const proveImage = (input: ProofInput): ProofMove | null => {
  const { record, requests, nowMs } = input;
  const { spec, status = { phase: 'Planned' } } = record;
  const next = spec.images && isToBeChecked(input) && findNewImage(input, spec.images);
  if (!next) return null;
  const { pod, found } = next;
  const conclude = ([verdict, why]: Result): ProofMove => ({
    kind: 'record',
    newImage: { ...found, verdict, message: [found.message, why].filter(Boolean).join(', and ') },
  });
  if (spec.images?.proof === 'None') return conclude(['Unproven', '']);
  if (status.newImage?.digests.join() !== found.digests.join()) return conclude(['Pending', '']);
  if (spec.trial && !comparesAfterwards(spec.trial) && status.trial?.verdict !== 'Better')
    return null;
  if (status.trial?.pod?.uid === pod.facts.uid)
    return conclude(['Passed', 'it did better in the trial']);
  if (keepsCrashing(pod)) return conclude(['Failed', 'it keeps crashing']);
  if (pod.readySinceMs === null) return null;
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
