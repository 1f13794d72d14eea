// SPDX-License-Identifier: Apache-2.0
/**
 * Computes the status of a policy. Pure. The status is only a view: every limit is recomputed from the HealingActions
 * and never read back from it. The storm is the one exception, because no other object records when a storm ended.
 */

import { type ConditionResult, conditionFor, withStalled } from '../../api/conditions.ts';
import type { ContainerDecision } from '../../api/container-decision.ts';
import {
  actionOf,
  type HealingPolicy,
  type HealingPolicyStatus,
  isActingMode,
  type Mode,
} from '../../api/healing-policy.ts';
import { limitsFor } from '../../api/limits.ts';
import { CONCERNS } from '../../api/policy-target.ts';
import { isStopgap } from '../../base/domain/actions/action-traits.ts';
import type { ActionSummary } from '../../base/domain/actions/healing.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  type OtherCluster,
  otherClusterText,
  TELEMETRY_IGNORED,
} from '../../base/domain/telemetry/cluster-labels.ts';
import { type SpanLimit, whyInapplicable } from '../../base/domain/telemetry/coverage.ts';
import {
  type IgnoredCounters,
  ignoredCountersText,
} from '../../base/domain/telemetry/ignored-counters.ts';
import { type ExceededShare, exceededShareTexts } from '../../base/domain/telemetry/shares.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { TOO_MANY_POLICIES } from '../../kubernetes/cache/policy-limits.ts';
import { unknownStep } from '../healing/execute/unknown-step.ts';
import type { triggerRows } from '../quorum/triggers.ts';
import { type BreakerState, breakerState } from '../safety/breaker-state.ts';
import { countedHolds, highestBudgetUsage } from '../safety/budget-usage.ts';
import { activeStorm, nextStorm, type Population } from '../safety/storm-state.ts';
import { windowBlockOf } from '../safety/window-state.ts';
import { scalingCondition, scalingProblems } from '../scaling/condition.ts';
import type { ScaledWorkload } from '../scaling/controller.ts';
import { withinLimit } from './condition-limit.ts';
import { ignoredAlertConditions } from './ignored-alerts.ts';
import { spanRateConditions } from './span-rate.ts';
import type { Coverage, coverageStatus } from './telemetry-coverage.ts';

/** Everything that a policy's status is computed from. */
export interface PolicyStatusInput {
  readonly policy: HealingPolicy;
  /** Why the policy selects nothing although its targets match; absent if it is within the limits. */
  readonly overLimit?: string | undefined;
  readonly effectiveMode: Mode;
  /** One message for each freeze that users have set. */
  readonly freezes: readonly string[];
  readonly targets: {
    readonly workloads: number;
    readonly pods: number;
    readonly healthy: number;
    readonly protected: number;
  };
  readonly failed: Population['failed'];
  /** The evidence and the decision for every container and trigger. */
  readonly decisions: readonly ContainerDecision[];
  /** Why a trigger's detector fails, by trigger name. */
  readonly failures: ReadonlyMap<string, string>;
  /** HealingActions of the namespace. */
  readonly records: readonly ActionSummary[];
  /** Other policies of the same or a higher priority that target one of the workloads and may act. */
  readonly rivals: readonly string[];
  /** One message for each missing permission that every mode needs. */
  readonly denials: readonly string[];
  /** The same for those that only Approve and Auto need. */
  readonly deniedToAct?: readonly string[];
  /** The state of the workloads that the policy scales. */
  readonly scaled?: readonly ScaledWorkload[];
  /** The condition for its `quorum` targets; absent if it has none. */
  readonly groups?:
    | (ConditionResult & { readonly triggers?: ReturnType<typeof triggerRows> })
    | undefined;
  /** Whether the cluster can run its steps; absent if every supported version can. */
  readonly support?: ConditionResult | undefined;
  /** Set if `git: Suspend` would not recognize a fix. */
  readonly gitFix?: ConditionResult | undefined;
  readonly gitParent?: ConditionResult | undefined;
  /** The result of the model checker; absent where none runs. */
  readonly verified?: ConditionResult | undefined;
  readonly holds?: readonly Charge[];
  /** The telemetry that the selected workloads send. */
  readonly telemetry: ReturnType<typeof coverageStatus>;
  readonly coverage?: Coverage;
  /** These four are about the policy's namespace. */
  readonly spanLimit?: SpanLimit | null;
  readonly otherClusters?: readonly OtherCluster[];
  readonly ignoredCounters?: readonly IgnoredCounters[];
  readonly exceededShares?: readonly ExceededShare[];
  readonly nowMs: UnixMs;
}

const populationOf = ({ targets, failed }: PolicyStatusInput): Population => ({
  total: targets.pods,
  healthy: targets.healthy,
  failed,
});

/** A first start blocks actions like a storm, but needs no cooldown afterwards, so it is not stored. */
const isOnlyStart = (input: PolicyStatusInput): boolean => {
  const { policy, nowMs } = input;
  const all = populationOf(input);
  const failed = all.failed.filter(({ isFirstStart }) => !isFirstStart);
  const started = { ...all, total: all.total - all.failed.length + failed.length, failed };
  return activeStorm(policy, all, nowMs) !== null && activeStorm(policy, started, nowMs) === null;
};

const stormCondition = (input: PolicyStatusInput): ConditionResult => {
  const { policy, targets, failed, nowMs } = input;
  const type = 'StormActive';
  const storm = activeStorm(policy, populationOf(input), nowMs);
  if (storm === null) {
    const message = `${targets.pods - targets.healthy} of ${targets.pods} pods are unhealthy`;
    return { type, holds: false, reason: 'Calm', message };
  }
  if (!isOnlyStart(input))
    return { type, holds: true, reason: 'ManyUnhealthy', message: storm.message };
  const starting = failed.filter(({ isFirstStart }) => isFirstStart).length;
  const message = `${starting} of ${targets.pods} pods are starting for the first time`;
  return { type, holds: true, reason: 'Starting', message };
};

/** From the most to the least permissive. */
const BREAKER_STATES = ['Closed', 'HalfOpen', 'Open'] as const;

/** The HealingActions that the displayed limits count. Stopgaps are counted separately. */
const counted = ({ records, effectiveMode }: PolicyStatusInput): readonly ActionSummary[] =>
  records.filter(({ live, action }) => live === isActingMode(effectiveMode) && !isStopgap(action));

/** Returns the most open breaker. Disruptive actions share one, and each other kind has one for each workload. */
const breakerNow = (input: PolicyStatusInput): BreakerState => {
  const { policy, nowMs } = input;
  const { failures, window, openFor } = policy.spec.safety.breaker;
  const limits = { failures, windowMs: durationMs(window), openForMs: durationMs(openFor) };
  const own = counted(input).filter((each) => each.policyUid === policy.metadata.uid);
  const groups = Map.groupBy(own, ({ disrupts, workloadUid, action }) =>
    disrupts ? '' : `${workloadUid}/${action}`,
  );
  const rank = ({ state, failures: count }: BreakerState): number =>
    BREAKER_STATES.indexOf(state) * 1_000 + count;
  return [...groups.values()]
    .map((group) => breakerState(group, limits, nowMs))
    .reduce(
      (most, each) => (rank(each) > rank(most) ? each : most),
      breakerState([], limits, nowMs),
    );
};

/** Data is fresh when every watched container has evidence that is not `unknown`, for each trigger that applies to it. */
const dataCondition = (input: PolicyStatusInput): ConditionResult => {
  const { decisions, targets, failures, coverage = null } = input;
  const [failure] = failures;
  if (failure !== undefined) {
    const message = `trigger ${failure[0]}: ${failure[1]}`;
    return { type: 'DataFresh', holds: false, reason: 'DetectorFailed', message };
  }
  const rows = decisions
    .map(({ evidence }) => evidence)
    .filter((each) => whyInapplicable(each, coverage) === null);
  const withoutData = rows.filter(({ classification }) => classification === 'unknown');
  const type = 'DataFresh';
  if (targets.pods === 0) {
    return { type, holds: null, reason: 'NoTargets', message: 'no pod is selected' };
  }
  if (rows.length === 0) {
    return {
      type,
      holds: null,
      reason: 'NoData',
      message: 'no telemetry of a selected container has been evaluated yet',
    };
  }
  return withoutData.length === 0
    ? { type, holds: true, reason: 'Fresh', message: `${rows.length} containers are evaluated` }
    : { type, holds: false, reason: 'Stale', message: withoutData[0]?.summary ?? '' };
};

/** The missing permissions that the policy needs in its present mode. */
const denialsOf = ({ denials, deniedToAct = [], effectiveMode }: PolicyStatusInput) =>
  isActingMode(effectiveMode) ? [...denials, ...deniedToAct] : denials;

/** Tells ahead of time what a policy that does not act yet will need. Absent if that is nothing. */
const permittedToAct = (input: PolicyStatusInput): readonly ConditionResult[] => {
  const { deniedToAct = [], effectiveMode } = input;
  if (isActingMode(effectiveMode) || deniedToAct.length === 0) return [];
  const message = `Approve and Auto will need more permissions: the operator ${deniedToAct.join('; ')}`;
  return [{ type: 'PermittedToAct', holds: false, reason: 'PermissionNeeded', message }];
};

/** Computes the Ready condition. An action that this version does not know is never carried out. */
const readyCondition = (input: PolicyStatusInput, isPaused: boolean): ConditionResult => {
  const { policy, effectiveMode, targets } = input;
  const denials = denialsOf(input);
  if (input.overLimit !== undefined)
    return { type: 'Ready', holds: false, reason: TOO_MANY_POLICIES, message: input.overLimit };
  const unknown = unknownStep(policy.spec);
  if (unknown !== undefined) {
    const message = `step ${unknown.name}: there is no action ${JSON.stringify(actionOf(unknown).type)}`;
    return { type: 'Ready', holds: false, reason: 'UnknownAction', message };
  }
  const type = 'Ready';
  if (denials.length > 0)
    return { type, holds: false, reason: 'RBACDenied', message: denials.join('; ') };
  // A pause during an outage must not make GitOps tools wait for the policy, and with it for the fix.
  return {
    type,
    holds: true,
    reason: isPaused ? 'Paused' : 'Watching',
    message: `mode ${effectiveMode}, ${targets.workloads} workloads, ${targets.pods} pods`,
  };
};

/** Lists the workloads that have a problem but are not being healed, each with the refusal. */
const refusalCondition = ({ decisions }: PolicyStatusInput): ConditionResult => {
  const refused = decisions.filter(
    ({ evidence, refusal, action }) => evidence.firing && action === null && refusal !== null,
  );
  const messages = refused.map(({ evidence, refusal }) => {
    const { kind = 'Pod', name = evidence.subject.pod.name } = evidence.subject.workload ?? {};
    return `${kind} ${name}: ${refusal?.reason}: ${refusal?.message}`;
  });
  return {
    type: 'HealingRefused',
    holds: refused.length > 0,
    reason: refused[0]?.refusal?.reason ?? 'NothingRefused',
    message: [...new Set(messages)].join('; '),
  };
};

const conflictCondition = ({ policy, rivals, scaled = [] }: PolicyStatusInput): ConditionResult => {
  const messages = [
    ...(rivals.length > 0 && CONCERNS.heals(policy)
      ? [`also targeted by ${rivals.join(', ')}`]
      : []),
    ...scalingProblems(scaled).flatMap(({ reason, message }) =>
      reason === 'Conflict' ? message : [],
    ),
  ];
  const holds = messages.length > 0;
  return {
    type: 'Conflicted',
    holds,
    reason: holds ? 'SameWorkload' : 'NoRival',
    message: messages.join('; '),
  };
};

/** Returns the condition for the policies of a namespace, and only while telemetry about it is ignored. */
const ignoredConditions = ({
  otherClusters = [],
  ignoredCounters = [],
  exceededShares = [],
}: PolicyStatusInput): readonly ConditionResult[] => {
  const clusters = otherClusters.map(otherClusterText).sort();
  const counters = ignoredCounters.map(ignoredCountersText).sort();
  const message = [...clusters, ...counters, ...exceededShareTexts(exceededShares)].join('; ');
  const reason =
    clusters.length > 0
      ? 'OtherCluster'
      : counters.length > 0
        ? 'UnreliableCounters'
        : 'ShareExceeded';
  return message === '' ? [] : [{ type: TELEMETRY_IGNORED, holds: true, reason, message }];
};

const conditionsOf = (input: PolicyStatusInput): readonly ConditionResult[] => {
  const { policy, freezes } = input;
  const denials = denialsOf(input);
  const { suspend, pauseRequests } = policy.spec;
  const pauses = [...(suspend ? ['`spec.suspend` is true'] : []), ...pauseRequests, ...freezes];
  const isPaused = pauses.length > 0;
  const breaker = breakerNow(input);
  return [
    readyCondition(input, isPaused),
    {
      type: 'Paused',
      holds: isPaused,
      reason: isPaused ? 'Requested' : 'NotRequested',
      message: pauses.join(', '),
    },
    stormCondition(input),
    {
      type: 'BreakerOpen',
      holds: breaker.state === 'Open',
      reason: breaker.state,
      message: `${breaker.failures} of ${policy.spec.safety.breaker.failures} failures in ${policy.spec.safety.breaker.window}`,
    },
    conflictCondition(input),
    {
      type: 'RBACSatisfied',
      holds: denials.length === 0,
      reason: denials.length === 0 ? 'NothingDenied' : 'Forbidden',
      message: denials.join('; '),
    },
    ...permittedToAct(input),
    ...[input.support, input.gitFix, input.gitParent].flatMap((each) => each ?? []),
    ...(CONCERNS.heals(policy) ? [refusalCondition(input), dataCondition(input)] : []),
    ...(CONCERNS.scales(policy) ? [scalingCondition(input.scaled ?? [])] : []),
    ...(input.groups === undefined ? [] : [input.groups]),
    { type: 'TelemetryCovered', ...input.telemetry },
    ...spanRateConditions(input.spanLimit ?? null, input.telemetry.rows),
    ...ignoredConditions(input),
    ...ignoredAlertConditions(input.decisions),
    ...(input.verified === undefined ? [] : [input.verified]),
  ];
};

/** Describes the evidence, followed by the action in progress or the refusal. */
const describeDecision = ({ evidence, refusal, action }: ContainerDecision): string => {
  const { summary } = evidence;
  if (action !== null) {
    return `${summary}; ${action.metadata.name} is ${action.status?.phase ?? 'Planned'}`;
  }
  return refusal === null ? summary : `${summary}; ${refusal.reason}: ${refusal.message}`;
};

const triggerStatus = (input: PolicyStatusInput, name: string) => {
  const rows = input.decisions.filter(({ evidence }) => evidence.trigger.trigger === name);
  const firing = rows.find(({ evidence }) => evidence.firing);
  const evaluated = rows.filter(({ evidence }) => evidence.classification !== 'unknown');
  const ofGroup = input.groups?.triggers?.find((each) => each.name === name);
  const state =
    ofGroup?.state ??
    (firing !== undefined ? 'Firing' : evaluated.length > 0 ? 'Inactive' : 'Unknown');
  const before = input.policy.status?.triggers?.find((each) => each.name === name);
  const since =
    before?.state === state && before.since !== undefined ? before.since : timeText(input.nowMs);
  const inapplicable = ({ evidence }: ContainerDecision) =>
    whyInapplicable(evidence, input.coverage ?? null);
  const row = firing ?? evaluated[0] ?? rows.find((each) => inapplicable(each) === null) ?? rows[0];
  const message =
    ofGroup?.message ??
    input.failures.get(name) ??
    (row === undefined ? 'no telemetry yet' : (inapplicable(row) ?? describeDecision(row)));
  return { name, state, since, message: message.slice(0, 1024) } as const;
};

const counts = ({ policy, records }: PolicyStatusInput) => {
  const own = records.filter(({ policyUid }) => policyUid === policy.metadata.uid);
  const inPhase = (...phases: readonly string[]): number =>
    own.filter(({ phase }) => phases.includes(phase)).length;
  return {
    planned: own.length,
    executed: own.filter(({ live, actedAtMs }) => live && actedAtMs !== null).length,
    effective: inPhase('Succeeded'),
    ineffective: inPhase('Failed', 'Inconclusive', 'Undone'),
    blocked: inPhase('Blocked'),
  };
};

const lastAction = ({ policy, records, nowMs }: PolicyStatusInput) => {
  const own = records
    .filter(({ policyUid }) => policyUid === policy.metadata.uid)
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
    .at(-1);
  if (own === undefined) return {};
  const time = timeText(own.finishedAtMs ?? own.actedAtMs ?? Math.min(own.createdAtMs, nowMs));
  return { lastAction: { name: own.name, phase: own.phase, time } };
};

const windowsStatus = ({ policy: { spec }, nowMs }: PolicyStatusInput) => {
  const { windows, actions: steps } = spec;
  if (windows === undefined) return {};
  const rows = steps.map(({ name }) => {
    const closure = windowBlockOf(windows, name, nowMs);
    if (closure === null) return { action: name, state: 'Open' as const };
    const { opensAtMs } = closure;
    return {
      action: name,
      state: 'Closed' as const,
      ...(opensAtMs === null ? {} : { opensAt: timeText(opensAtMs) }),
    };
  });
  return { windows: rows };
};

/** Computes the status of a policy. */
export const policyStatus = (input: PolicyStatusInput): HealingPolicyStatus => {
  const { policy, effectiveMode, nowMs } = input;
  const breaker = breakerNow(input);
  const storm = nextStorm(policy, isOnlyStart(input) ? null : populationOf(input), nowMs);
  // By default, budgets count the disruptive actions.
  const { budgets } = limitsFor(policy.spec.safety, true);
  const holds = countedHolds(policy.spec.safety, isActingMode(effectiveMode), input.holds);
  const live = counted(input);
  return {
    observedGeneration: policy.metadata.generation,
    effectiveMode,
    conditions: withinLimit(
      withStalled(conditionsOf(input).map((result) => conditionFor(policy, result, nowMs))),
    ),
    targets: input.targets,
    triggers: policy.spec.triggers.map(({ name }) => triggerStatus(input, name)),
    ...(input.telemetry.rows.length === 0 ? {} : { telemetry: [...input.telemetry.rows] }),
    budgets: budgets.value.map((budget) => {
      const { name, used, max, resetsAtMs } = highestBudgetUsage(
        budget,
        [...live.filter(budgets.counts), ...holds],
        policy.metadata.uid,
        nowMs,
      );
      return {
        name,
        used,
        max,
        ...(resetsAtMs === null ? {} : { resetsAt: timeText(resetsAtMs) }),
      };
    }),
    breaker: {
      state: breaker.state,
      failures: breaker.failures,
      ...(breaker.reopensAtMs === null ? {} : { reopensAt: timeText(breaker.reopensAtMs) }),
    },
    ...windowsStatus(input),
    ...(storm === null
      ? {}
      : {
          storm: {
            since: timeText(storm.sinceMs),
            ...(storm.endedAtMs === null ? {} : { until: timeText(storm.endedAtMs) }),
          },
        }),
    ...lastAction(input),
    counts: counts(input),
  };
};
