// SPDX-License-Identifier: Apache-2.0
/**
 * A trial applies a remedy to one pod, and compares that pod with the others. Only if the pod does better is the remedy
 * applied to the rest. This file has the types and thresholds that planning, execution and the analysis share.
 */
import type { UnixMs } from '../runtime/clock.ts';

export const TRIAL_MEASURES = ['Errors', 'Latency', 'Readiness', 'Survival', 'Backlog'] as const;
export const TRIAL_VERDICTS = [
  'Better',
  'NotBetter',
  'NoTraffic',
  'OthersRecovered',
  'Unclear',
] as const;

export type TrialVerdict = (typeof TRIAL_VERDICTS)[number];

export const MIN_TRIAL_SECONDS = 30;

/** A pod that fails at least this share of its requests can be stopped without loss, even if it is Ready. */
export const FAILS_ALL = 0.9;
/** The name of a measure in evidence: the pod fails that share of its requests, while the other pods serve. */
export const FAILS_ALONE = 'failsAlone';

/** The name of a measure in evidence: the requests are counted for all pods together, as by an ingress. */
export const NOT_BY_POD = 'notByPod';

/** Load is uneven, so one pod may get up to this many times the average share of requests. */
const MAX_LOAD_OF_ONE_POD = 1.5;

/** Returns whether more requests fail than one pod receives. */
export const failsMoreThanOnePod = (errorShare: number, pods: number): boolean =>
  errorShare * pods >= MAX_LOAD_OF_ONE_POD;

/** From this share of failed requests on, an approver may stop the faulty pod although it is Ready. */
export const WORTH_A_RESTART = 0.25;

/** Returns whether a trial stops after its first pod. */
export const replacesOnePod = (
  trial: Pick<TrialSpec, 'suspicion' | 'callerUid'> | undefined,
  { measures }: { readonly measures: object },
): boolean => {
  if (trial?.suspicion === 'OneReplica') return true;
  // Other suspicions, such as an error about a login or a connection, may reach the other pods later.
  if (trial?.suspicion !== 'Failing') return false;
  return trial.callerUid === undefined && FAILS_ALONE in measures;
};

/**
 * Returns whether a trial replaces its pods first, and then compares with the time before. That is needed where pods
 * cannot be compared: a client keeps its connections to an old pod, and neither an ingress nor a queue says which pod has served.
 */
export const comparesAfterwards = (trial: Pick<TrialSpec, 'suspicion' | 'client'>): boolean =>
  trial.client !== undefined ||
  trial.suspicion === 'OneReplica' ||
  trial.suspicion === 'StuckWorker';

/**
 * Returns whether fewer failures are enough to replace the other pods too, after which the trial is judged. Users retry
 * what fails on a dead connection, so an ingress seldom shows that one new pod does clearly better.
 */
export const goesOnIfFewerFail = (
  trial: Pick<TrialSpec, 'suspicion' | 'measure'> | undefined,
  { measures }: { readonly measures: object },
): boolean =>
  trial?.suspicion === 'StaleConnection' && trial.measure === 'Errors' && NOT_BY_POD in measures;

/** `spec.trial` of a HealingAction, where the fields are described. */
export interface TrialSpec {
  readonly measure: (typeof TRIAL_MEASURES)[number];
  readonly minSeconds: number;
  readonly slowMs?: number | undefined;
  readonly callerUid?: string | undefined;
  readonly client?: { readonly kind: string; readonly name: string } | undefined;
  readonly suspicion?: string | undefined;
  readonly errorClass?: string | undefined;
  readonly warning?: string | undefined;
  readonly singledOutBy?: string | undefined;
  readonly revision?: string | undefined;
  readonly helped?: { readonly times: number; readonly meanSeconds: number } | undefined;
}

/** Returns whether requests decide the trial. Otherwise the kubelet's reports do. */
export const isByRequests = ({ measure }: Pick<TrialSpec, 'measure'>): boolean =>
  measure === 'Errors' || measure === 'Latency';

/** Observed requests, not adjusted for sampling. A metric spreads them over time, so they can be fractional. */
export interface Outcomes {
  readonly total: number;
  readonly bad: number;
}

/** The requests of a workload that ended in one interval of a few seconds, for the trial's pod and for the others. */
export interface ComparedStep {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly trial: Outcomes;
  readonly others: Outcomes;
  /** The requests that only a caller or an ingress has reported, so that their pod is unknown. */
  readonly unassigned: Outcomes;
}

export interface ComparedRequests {
  /** Oldest first, up to the last interval that every pod has reported. */
  readonly steps: readonly ComparedStep[];
  /** The longest time over which a source sums its requests. */
  readonly resolutionMs: number;
}
