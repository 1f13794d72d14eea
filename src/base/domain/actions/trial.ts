// SPDX-License-Identifier: Apache-2.0
/** A trial applies a remedy to one pod, and compares that pod with the others. */
import type { UnixMs } from '../runtime/clock.ts';

export const TRIAL_MEASURES = ['Errors', 'Latency', 'Readiness', 'Survival'] as const;
export const TRIAL_VERDICTS = [
  'Better',
  'NotBetter',
  'NoTraffic',
  'OthersRecovered',
  'Unclear',
] as const;

export type TrialVerdict = (typeof TRIAL_VERDICTS)[number];

export const MIN_TRIAL_SECONDS = 30;

/** From this share of failed requests on, a Ready pod is no loss. */
export const FAILS_ALL = 0.9;
/** A measure of evidence whose pod fails that share, while the other pods serve. */
export const FAILS_ALONE = 'failsAlone';

/** A measure of evidence whose requests are counted for all pods together, as by an ingress. */
export const NOT_BY_POD = 'notByPod';

/** Load is not spread evenly, so the line is halfway between the requests of one pod and of two. */
export const failsMoreThanOnePod = (errorShare: number, pods: number): boolean =>
  errorShare * pods >= 1.5;

/** From this share on, an approver may stop the pod in which the fault was found, although it is Ready. */
export const WORTH_A_RESTART = 0.25;

/** Such a trial replaces no further pod. An error that names a login or a connection may reach the others later. */
export const replacesOnePod = (
  trial: Pick<TrialSpec, 'suspicion' | 'callerUid'> | undefined,
  { measures }: { readonly measures: object },
): boolean =>
  trial?.suspicion === 'OneReplica' ||
  (trial?.suspicion === 'Failing' && trial.callerUid === undefined && FAILS_ALONE in measures);

/**
 * A client keeps its connections to an old pod, and an ingress does not say which pod has served. So such a trial
 * replaces its pods first, and then compares with the time before.
 */
export const comparesAfterwards = (trial: Pick<TrialSpec, 'suspicion' | 'client'>): boolean =>
  trial.client !== undefined || trial.suspicion === 'OneReplica';

/** `spec.trial` of a HealingAction, where the fields are described. */
export interface TrialSpec {
  readonly measure: (typeof TRIAL_MEASURES)[number];
  readonly minSeconds: number;
  readonly slowMs?: number | undefined;
  readonly callerUid?: string | undefined;
  readonly client?: { readonly kind: string; readonly name: string } | undefined;
  readonly suspicion?: string | undefined;
  readonly errorClass?: string | undefined;
  readonly singledOutBy?: string | undefined;
  readonly revision?: string | undefined;
  readonly helped?: { readonly times: number; readonly meanSeconds: number } | undefined;
}

/** Otherwise the kubelet's reports decide. */
export const isByRequests = ({ measure }: Pick<TrialSpec, 'measure'>): boolean =>
  measure === 'Errors' || measure === 'Latency';

/** Observed requests, not adjusted for sampling. A metric spreads them over time, so they can be fractional. */
export interface Outcomes {
  readonly total: number;
  readonly bad: number;
}

/** The requests of a workload that ended in a few seconds. */
export interface ComparedStep {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly trial: Outcomes;
  readonly others: Outcomes;
  /** Those that no pod has reported itself, but a caller or an ingress. */
  readonly unassigned: Outcomes;
}

export interface ComparedRequests {
  /** Oldest first, as far as every pod has reported. */
  readonly steps: readonly ComparedStep[];
  /** The longest time over which a source sums its requests. */
  readonly resolutionMs: number;
}
