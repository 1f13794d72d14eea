// SPDX-License-Identifier: Apache-2.0
/**
 * The state machine of a trial, which tries a remedy on one pod ("the trial pod") and gives it to the others only if
 * that pod does better. The protocol calls `nextMove` with the HealingAction ("the record") and the pods as they are
 * now, and carries out the move. Pods get the remedy one at a time; `current` is the pod whose turn it is.
 *
 * ```
 *   Comparing --clearly better--> Extending --every pod has the remedy--> verification
 *       `-------> Stopping <----------'
 * ```
 *
 * Each stage and each pod's turn is recorded before anything is sent for it. Nothing leads out of Stopping.
 * A rule (a step that names its triggers) needs no comparison, and begins with Extending. A trial that compares
 * afterwards, such as the restart of a backend, begins with Extending too, and then goes on to Comparing. So does
 * one whose first comparison has only shown fewer failures (`goesOnIfFewerFail`).
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { TrialStatus } from '../../../../api/trial.ts';
import {
  type ComparedRequests,
  comparesAfterwards,
  goesOnIfFewerFail,
  isByRequests,
  MIN_TRIAL_SECONDS,
  type TrialSpec,
  type TrialVerdict,
} from '../../../../base/domain/actions/trial.ts';
import type { Verdict } from '../../../../base/domain/actions/verdict.ts';
import { refusalCause } from '../../../../base/domain/cluster/refusal-cause.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { AnalysisQuery } from '../../../../base/domain/messages/analysis.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Intent, SettleInput } from '../action.ts';
import { iso, stepsOf, type TerminalStatus, truncate } from '../protocol/state.ts';
import { keepsCrashing, overdueText, startedAtMs, startObstacle } from '../shared/pod-start.ts';
import { compare, isOutOfTime, requestPoints, withNewPoints } from './compare.ts';
import { BEFORE_MS } from './compare-requests.ts';
import type { Comparison } from './comparison.ts';
import type { TrialInput, TrialRemedy, TrialStep } from './remedy.ts';
import { externalObstacle, hasFailedSince, wasNotReadyAt } from './trial-pod.ts';

/** A refused write is given up after so many attempts over this time. A PodDisruptionBudget's status lags by seconds. */
const REFUSED = { attempts: 3, ms: 30_000 } as const;
/** The kubelet's longest wait before it starts a crashed container again. */
const BACK_OFF_MS = 300_000;
/** A new leader collects telemetry for this long before it concludes that there is too little. */
const TAKEOVER_MS = 60_000;
/** Refusals of the next pod that may end once the previous one has settled. */
const TEMPORARY_REFUSALS: ReadonlySet<string> = new Set(['MinHealthy', 'TargetBusy', 'PDBBlocked']);

export interface StageInput extends SettleInput {
  /** Time since this process took the record. */
  readonly watchedMs: number;
  /** The responses to `query` and `admit`. */
  readonly requests?: ComparedRequests;
  readonly admission?: Verdict;
}

export type TrialMove =
  | { readonly kind: 'wait' }
  | { readonly kind: 'query'; readonly query: AnalysisQuery<'compared-requests'> }
  /** Evaluate the guards for the next pod. */
  | { readonly kind: 'admit'; readonly pod: { readonly name: string; readonly uid: string } }
  | { readonly kind: 'write'; readonly intent: Intent }
  | { readonly kind: 'record' | 'verify'; readonly trial: TrialStatus }
  | { readonly kind: 'end'; readonly ending: TerminalStatus };

interface Context extends StageInput, TrialInput {
  readonly remedy: TrialRemedy;
  readonly spec: TrialSpec;
  readonly trial: TrialStatus;
}

const WAIT = { kind: 'wait' } as const;

/** Moves the trial to the stage Stopping. */
const stop = (context: Context, reason: TerminalStatus['reason'], what: string): TrialMove => ({
  kind: 'record',
  trial: {
    ...context.trial,
    stage: 'Stopping',
    stop: {
      since: iso(context.nowMs),
      putsBack: context.remedy.putBack(context) !== null,
      reason,
      message: truncate(what),
    },
  },
});

const WHY_UNPROVEN: Readonly<Partial<Record<TrialVerdict, string>>> = {
  NoTraffic: 'the trial pod got too few requests, as when clients keep their connections',
  OthersRecovered: 'the fault ended without the remedy too',
  Unclear: 'the difference may be chance',
};

/** Stores the verdict of the comparison. The trial continues if it is `Better`, and stops otherwise. */
const conclude = (
  context: Context,
  { verdict, summary }: Omit<Comparison, 'isFinal'>,
): TrialMove => {
  const trial = { ...context.trial, verdict, summary: truncate(summary) };
  if (verdict === 'Better')
    // A trial that compares afterwards has been through Extending already.
    return comparesAfterwards(context.spec) || trial.completed > 0
      ? { kind: 'verify', trial }
      : { kind: 'record', trial: { ...trial, stage: 'Extending' } };
  const judged = { ...context, trial };
  if (verdict === 'NotBetter') {
    const message = `the trial did not help: ${summary}; ${context.remedy.rulesOut(context)}`;
    return stop(judged, 'Ineffective', message);
  }
  const message = `the trial proved nothing, because ${WHY_UNPROVEN[verdict]}: ${summary}`;
  return stop(judged, 'TooFewSamples', message);
};

/**
 * Concludes when the trial pod is not Ready or has restarted. That counts against the remedy, unless it has another
 * explanation.
 */
const concludeFailure = (context: Context, pod: ObservedPod, summary: string): TrialMove => {
  const why =
    pod.facts.phase === 'Failed'
      ? 'its node has ended it'
      : context.remedy.whyUntested(context, pod);
  if (why === null) return conclude(context, { verdict: 'NotBetter', summary });
  return stop(
    { ...context, trial: { ...context.trial, verdict: 'Unclear', summary } },
    'ReplacementNotReady',
    `the trial proved nothing: ${summary}, but ${why}`,
  );
};

const WRITES_PER_POD = 3;

/** Gives each write of a pod's turn its own sequence number, so that their attempts are counted separately. */
const seqOf = ({ trial }: Context, write: 'apply' | 'keep' | 'putBack'): number =>
  WRITES_PER_POD * trial.completed + { apply: 1, keep: 2, putBack: 3 }[write];

/** Returns the write's last refusal once it has been refused for too long to retry. Conflicts (409) do not count. */
const lastingRefusal = ({ record, nowMs }: Context, seq: number) => {
  const refused = stepsOf(record).filter(
    ({ seq: stepSeq, httpStatus = 0 }) =>
      stepSeq === seq && httpStatus >= 400 && httpStatus !== 409,
  );
  const isLasting =
    refused.length >= REFUSED.attempts &&
    nowMs - Date.parse(refused[0]?.sentAt ?? '') >= REFUSED.ms;
  return isLasting ? refused.at(-1) : undefined;
};

/** Returns whether one of the step's time limits, plus `moreMs`, has passed since a time. */
const hasLasted = (
  { record, nowMs }: Context,
  since: string,
  limit: 'settle' | 'timeout',
  moreMs = 0,
): boolean => nowMs - Date.parse(since) >= durationMs(record.spec.limits[limit]) + moreMs;

/**
 * Returns whether the current pod's turn has exceeded `settle`, plus `minReadySeconds` and a back-off or a grace
 * period. With `pod`, the time counts from when that pod became Ready, or else from its start, so that a wait for a
 * node, an image or a readiness gate is left out.
 */
const isLate = (context: Context, pod?: ObservedPod): boolean => {
  const { spec, pods, current, workload } = context;
  // A pod that crashes waits for the kubelet's back-off, and one that hangs takes its whole grace period.
  const extraMs = spec.measure === 'Survival' ? BACK_OFF_MS : (pods[0]?.graceMs ?? 0);
  const minReadyMs = 1_000 * (workload?.rollout?.minReadySeconds ?? 0);
  const podStartMs = pod ? (pod.readySinceMs ?? startedAtMs(pod)) : 0;
  const fromMs = Math.max(Date.parse(current.since), podStartMs);
  return hasLasted(context, iso(fromMs), 'settle', extraMs + minReadyMs);
};

/**
 * Turns a step of the remedy into a move. It stops the trial if the step takes too long, or is refused again and
 * again.
 */
const takeStep = (
  context: Context,
  step: TrialStep,
  write: 'apply' | 'keep',
  pod?: ObservedPod,
): TrialMove => {
  if (step.kind === 'stop') return stop(context, step.reason, step.what);
  if (step.kind === 'wait')
    return isLate(context, pod) ? stop(context, 'SettleTimeout', step.what) : WAIT;
  const seq = seqOf(context, write);
  const { name } = context.current;
  const { httpStatus, note = '' } = lastingRefusal(context, seq) ?? {};
  // A late write, for example after a time without a leader, would rely on an outdated decision of the guards.
  if (write === 'apply' && isLate(context))
    return stop(context, 'Timeout', `pod ${name} was not changed in time`);
  const mayStillSend = httpStatus === undefined;
  if (mayStillSend) return { kind: 'write', intent: { ...step.intent, seq } };
  const cause = refusalCause(httpStatus, note);
  if (cause !== 'budget' && cause !== 'twoBudgets')
    return stop(context, cause === 'rbac' ? 'RBACDenied' : 'Refused', note);
  return stop(
    context,
    'PDBBlocked',
    `a PodDisruptionBudget refused the eviction of pod ${name}; for pods that are not Ready, set its \`unhealthyPodEvictionPolicy: AlwaysAllow\``,
  );
};

/** Waits up to `timeout`, because a new node, an image pull or a load balancer often takes longer than `settle`. */
const awaitExternal = (context: Context, obstacle: string): TrialMove =>
  hasLasted(context, context.current.since, 'timeout')
    ? stop(context, 'SettleTimeout', overdueText(obstacle))
    : WAIT;

/** Waits for a pod that has the remedy to become Ready, and gives up if it keeps crashing or takes too long. */
const awaitReady = (context: Context, pod: ObservedPod): TrialMove => {
  const { trial, current, nowMs } = context;
  const { facts } = pod;
  const mayBeStarting =
    nowMs < (facts.startsUntilMs ?? 0) && !hasLasted(context, current.since, 'timeout');
  // Only the restarts of a new pod count. If the remedy has kept the pod, they may be from before it.
  const crashes = facts.uid !== current.uid && keepsCrashing(pod);
  const obstacle = startObstacle(pod);
  if (obstacle !== null) return awaitExternal(context, obstacle);
  if (!crashes && (mayBeStarting || !isLate(context, pod))) return WAIT;
  // The time is over, or the pod keeps crashing. A pod that has never run says nothing about the remedy.
  if (facts.phase === 'Pending')
    return stop(context, 'SettleTimeout', `pod ${facts.name} did not start in time`);
  const summary = `pod ${facts.name} did not become Ready`;
  return trial.stage === 'Comparing'
    ? concludeFailure(context, pod, summary)
    : stop(context, 'ReplacementNotReady', summary);
};

/** Requests the telemetry to compare, from shortly before the action, but not from before the fault began. */
const queryOf = (
  { record, spec, nowMs }: Pick<Context, 'record' | 'spec' | 'nowMs'>,
  podUid: string,
): TrialMove => {
  const { workload, cause } = record.spec;
  const sinceMs = Math.max(
    actedAtMs(record) - BEFORE_MS,
    Date.parse(cause.since ?? cause.observedAt),
  );
  const workloadUid = spec.callerUid ?? workload.uid;
  return {
    kind: 'query',
    query: { kind: 'compared-requests', workloadUid, podUid, slowMs: spec.slowMs, sinceMs, nowMs },
  };
};

const actedAtMs = ({ status, metadata }: HealingAction): number =>
  Date.parse(status?.actedAt ?? metadata.creationTimestamp);

/** Applies the remedy to the first pod, and records the trial pod once that is Ready. */
const startTrialPod = (context: Context): TrialMove => {
  const step = context.remedy.apply(context);
  if (step.kind !== 'applied') return takeStep(context, step, 'apply');
  const { name, uid, ready } = step.pod.facts;
  const pod = { name, uid, since: iso(context.nowMs) };
  return ready
    ? { kind: 'record', trial: { ...context.trial, pod } }
    : awaitReady(context, step.pod);
};

const trialPodOf = ({ pods, trial }: Context): ObservedPod | undefined =>
  pods.find(({ facts }) => facts.uid === trial.pod?.uid && !facts.deleting);

/**
 * Handles a trial pod that lost its readiness through no fault of its own: waits for it, and begins the comparison
 * again once it is Ready. Returns `null` if the pod is to be judged as it is.
 */
const interruption = (context: Context, pod: ObservedPod, sinceMs: number): TrialMove | null => {
  const obstacle = externalObstacle(pod, sinceMs);
  if (obstacle !== null) return awaitExternal(context, obstacle);
  if (hasFailedSince(pod, sinceMs))
    // A pod that was recorded as Ready from an outdated status has not failed since. It gets `settle` to become Ready.
    return wasNotReadyAt(pod, sinceMs) && !hasLasted(context, iso(sinceMs), 'settle') ? WAIT : null;
  const { trial, current, nowMs } = context;
  const readyMs = pod.readySinceMs ?? 0;
  const isReadyAgain = readyMs > sinceMs && readyMs <= nowMs;
  // The comparison begins again only within `timeout`, so that a pod whose readiness flaps cannot extend it forever.
  if (!isReadyAgain || hasLasted(context, current.since, 'timeout')) return null;
  const { name, uid } = pod.facts;
  return { kind: 'record', trial: { ...trial, pod: { name, uid, since: iso(readyMs) } } };
};

/** The stage Comparing: treats the trial pod, and compares it with the others until there is a verdict. */
const comparing = (context: Context): TrialMove => {
  const { remedy, record, spec, trial, requests, nowMs, watchedMs } = context;
  if (trial.pod === undefined) return startTrialPod(context);
  const pod = trialPodOf(context);
  if (pod === undefined)
    return stop(context, 'ReplacementLost', `the trial pod ${trial.pod.name} was deleted`);
  const times = { actedMs: actedAtMs(record), sinceMs: Date.parse(trial.pod.since), nowMs };
  const interrupted = interruption(context, pod, times.sinceMs);
  if (interrupted !== null) return interrupted;
  // The protocol answers the query, and then calls `nextMove` again with `requests`.
  if (requests === undefined) return queryOf(context, pod.facts.uid);
  const points = trial.points ?? [];
  const clientPods = spec.client && (context.others?.[0]?.pods ?? []);
  const others = remedy.untreated(context);
  const input = { spec, pod, others, clientPods, requests, points, ...times };
  const withPoints = { ...trial, points: withNewPoints(input) };
  if (hasFailedSince(pod, times.sinceMs)) {
    const summary = `pod ${pod.facts.name} restarted or stopped being Ready`;
    return concludeFailure({ ...context, trial: withPoints }, pod, summary);
  }
  const result = compare(input);
  // An old pod that can be given back has not been stopped, so its successors also start first.
  const mayGoOn = goesOnIfFewerFail(spec, record.spec.cause) && remedy.putBack(context) !== null;
  if (mayGoOn && result.failsLessOften && result.verdict !== 'Better')
    return { kind: 'record', trial: { ...withPoints, stage: 'Extending' } };
  const hasWatchedEnough = watchedMs >= TAKEOVER_MS;
  if (result.isFinal || (isOutOfTime(input) && hasWatchedEnough))
    return conclude({ ...context, trial: withPoints }, result);
  const hasNewPoints = withPoints.points !== points;
  return hasNewPoints ? { kind: 'record', trial: withPoints } : WAIT;
};

/** Ends the stage Extending of a trial that compares afterwards. */
const toComparison = (context: Context, trial: TrialStatus, { facts }: ObservedPod): TrialMove => {
  const { pods, current, spec, record, nowMs } = context;
  // An old pod that hangs holds the connections of its clients until it is gone.
  const isOldPodPresent = pods.some((each) => each.facts.uid === current.uid);
  if (isOldPodPresent && !isLate(context)) return WAIT;
  const pod = { name: facts.name, uid: facts.uid, since: iso(nowMs) };
  // Redirects and denials do not count as failed requests, so only the trigger can tell whether they have ended.
  // The same goes for the backlog of a queue.
  if (spec.measure === 'Backlog' || (isByRequests(spec) && record.spec.cause.type === UNAVAILABLE))
    return { kind: 'verify', trial: { ...trial, pod } };
  return { kind: 'record', trial: { ...trial, stage: 'Comparing', pod } };
};

/** Completes the turn of the current pod, and begins that of the next pod if the guards allow it. */
const nextPod = (context: Context, last: ObservedPod): TrialMove => {
  const { remedy, spec, current, admission, nowMs } = context;
  const trial = { ...context.trial, completed: context.trial.completed + 1 };
  // If the fault is that pods are not Ready, a Ready pod does not have it and is left alone. In the other cases,
  // readiness does not show which pods need the remedy.
  const includesReadyPods = context.record.spec.rule || spec.client || spec.measure !== 'Readiness';
  const next = remedy.untreated(context).find(({ facts }) => includesReadyPods || !facts.ready);
  if (next === undefined)
    return trial.verdict === undefined && !context.record.spec.rule
      ? toComparison(context, trial, last)
      : { kind: 'verify', trial };
  // New pods run another image that has not proved to work, so no Ready pod is given up for it.
  const image = context.record.status?.newImage;
  if (image?.verdict === 'Unproven' && next.facts.ready)
    return stop({ ...context, trial }, 'TooFewSamples', image.message);
  const pod = { name: next.facts.name, uid: next.facts.uid };
  // The protocol runs the guards for that pod, and then calls `nextMove` again with `admission`.
  if (admission === undefined) return { kind: 'admit', pod };
  const turn = { ...trial, current: { ...pod, since: iso(nowMs) } };
  if (admission.kind === 'Pass') return { kind: 'record', trial: turn };
  const { reason, message } =
    admission.kind === 'Refuse'
      ? admission
      : ({ reason: 'FactMissing', message: admission.missing } as const);
  const mayClear = reason === 'FactMissing' || TEMPORARY_REFUSALS.has(reason);
  if (mayClear && !hasLasted(context, current.since, 'timeout')) return WAIT;
  // The turn passes to the refused pod first, so that Stopping does not take the remedy back from the finished one.
  return stop({ ...context, trial: turn, current: turn.current }, reason, message);
};

/** The stage Extending: gives the remedy to the current pod, as long as the trial pod stays healthy. */
const extending = (context: Context): TrialMove => {
  const { remedy, trial } = context;
  const trialPod = trialPodOf(context);
  const sinceMs = Date.parse(trial.pod?.since ?? '');
  const obstacle = trialPod && externalObstacle(trialPod, sinceMs);
  if (obstacle) return awaitExternal(context, obstacle);
  if (trialPod && hasFailedSince(trialPod, sinceMs)) {
    const message = `pod ${trialPod.facts.name} did better at first, and then failed too`;
    return stop(context, 'Ineffective', message);
  }
  const step = remedy.apply(context);
  if (step.kind !== 'applied') return takeStep(context, step, 'apply');
  if (!step.pod.facts.ready) return awaitReady(context, step.pod);
  const keep = remedy.keep?.(context);
  return keep ? takeStep(context, keep, 'keep', step.pod) : nextPod(context, step.pod);
};

type Stop = NonNullable<TrialStatus['stop']>;

/** Undone if no change remains, Inconclusive if the remedy was never really tested, and otherwise Failed. */
const finalPhase = (trial: TrialStatus, { putsBack, reason }: Stop, isPutBack: boolean) => {
  if (putsBack && isPutBack && trial.completed === 0) return 'Undone';
  const isUntested =
    reason === 'TooFewSamples' ||
    trial.verdict === 'Unclear' ||
    (reason === 'SettleTimeout' && trial.verdict === undefined);
  return isUntested ? 'Inconclusive' : 'Failed';
};

const finalMessage = (context: Context, stopped: Stop, isPutBack: boolean): string => {
  const { remedy, spec, trial, current } = context;
  const clauses: (string | undefined)[] = [stopped.message];
  if (stopped.putsBack)
    clauses.push(`the change to pod ${current.name} ${isPutBack ? 'was' : 'could not be'} undone`);
  if (trial.verdict === 'Better')
    clauses.push(`the trial had helped, and ${trial.completed} of the pods were done`);
  const isUndecided = stopped.reason === 'TooFewSamples' && trial.verdict !== 'OthersRecovered';
  if (isUndecided && !comparesAfterwards(spec) && trial.completed === 0)
    clauses.push(remedy.byHand?.(context));
  return clauses.filter(Boolean).join('; ');
};

/** Takes the remedy back from the current pod as far as possible, and then ends the action. */
const stopping = (context: Context, stopped: Stop): TrialMove => {
  const step = context.remedy.putBack(context);
  const seq = seqOf(context, 'putBack');
  if (step?.kind === 'write' && !lastingRefusal(context, seq))
    return { kind: 'write', intent: { ...step.intent, seq } };
  if (step?.kind === 'wait' && !hasLasted(context, stopped.since, 'settle')) return WAIT;
  // If a step is still left here, it was refused for too long or has timed out.
  const isPutBack = step === null;
  const phase = finalPhase(context.trial, stopped, isPutBack);
  const message = finalMessage(context, stopped, isPutBack);
  return { kind: 'end', ending: { phase, reason: stopped.reason, message } };
};

/** Says what has happened to the workload, if that ends the trial. A deploy or a rollback always has priority. */
const whyObsolete = ({ workload, templateHash, spec }: Context): string | null => {
  if (workload === null) return 'was deleted';
  if (workload.desiredReplicas === 0) return 'was scaled to 0';
  const revision = templateHash ?? workload.update.revision;
  const hasNewTemplate = Boolean(revision && spec.revision) && revision !== spec.revision;
  return hasNewTemplate || workload.argo?.isUpdating ? 'got another pod template' : null;
};

/**
 * Handles a new pod that has pulled a different image. Stops if the pod fails with that image, or if the action runs
 * by a waiver, since nobody has then approved the new image.
 */
const stopForImage = (context: Context): TrialMove | null => {
  const { spec, status } = context.record;
  const image = status?.newImage;
  if (image?.verdict === 'Failed') return stop(context, 'Ineffective', image.message);
  return image && spec.approvalCase?.waived ? stop(context, 'TooFewSamples', image.message) : null;
};

/** Records the trial's first status. */
const firstMove = (input: StageInput, spec: TrialSpec): TrialMove => {
  const { record, requests } = input;
  const { target, rule } = record.spec;
  // The analysis forgets the requests of an evicted pod, so those before the trial are recorded now. There is no trial
  // pod yet, hence the empty uid.
  if (isByRequests(spec) && requests === undefined) return queryOf({ ...input, spec }, '');
  const points = requests && requestPoints(requests);
  const stage = rule || comparesAfterwards(spec) ? 'Extending' : 'Comparing';
  const current = { name: target.name, uid: target.uid, since: iso(actedAtMs(record)) };
  return { kind: 'record', trial: { stage, current, completed: 0, ...(points && { points }) } };
};

/** Decides what the trial does next. */
export const nextMove = (remedy: TrialRemedy, input: StageInput): TrialMove => {
  const { record } = input;
  const { workload, rule } = record.spec;
  // A rule has no trial spec, and only needs its new pods to become Ready.
  const spec: TrialSpec = record.spec.trial ?? {
    measure: 'Readiness',
    minSeconds: MIN_TRIAL_SECONDS,
    ...rule,
  };
  const trial = record.status?.trial;
  if (trial === undefined) return firstMove(input, spec);

  const context = { ...input, remedy, spec, trial, current: trial.current };
  // This comes first: a trial that is stopping finishes its undo, whatever has happened to the workload since.
  if (trial.stop !== undefined) return stopping(context, trial.stop);
  const why = whyObsolete(context);
  if (why !== null) {
    const when = rule ? 'meanwhile' : 'during the trial';
    return stop(context, 'TargetChanged', `${workload.kind} ${workload.name} ${why} ${when}`);
  }
  const stopMove = stopForImage(context);
  if (stopMove !== null) return stopMove;
  return trial.stage === 'Comparing' ? comparing(context) : extending(context);
};
