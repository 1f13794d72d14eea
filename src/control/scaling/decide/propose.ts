// SPDX-License-Identifier: Apache-2.0
/** How many replicas a workload should have, and why. Applies src/theory/control to the facts of a cluster. */
import { isActingMode } from '../../../api/healing-policy.ts';
import type { ReplicaChange, ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { significant } from '../../../base/domain/text/format.ts';
import { type DemandForecast, forecastDemand } from '../../../theory/control/demand.ts';
import {
  type Asked,
  type Decider,
  NEW_SCALE,
  type ScaleRules,
  type ScaleState,
} from '../../../theory/control/scale.ts';
import { NEW_QUEUE, type Surge } from '../../../theory/control/surge.ts';
import { decideWithSurge } from '../../../theory/control/surge-scale.ts';
import { capacityOf } from '../../../theory/control/workload-model.ts';
import type { ScalingFacts } from './facts.ts';
import { type LearnedModel, settingsOf } from './learned.ts';
import { boundsWithin, rulesOf } from './rules.ts';

/**
 * What a leader remembers between two decisions. A new leader starts without it, so it removes nothing for one window.
 */
export interface ProposalMemory {
  readonly scale: ScaleState;
  /** Since when the workload has fewer pods than it asks for; `null`: it has not. */
  readonly shortSinceMs: UnixMs | null;
}

/** Before the first decision. */
export const NO_MEMORY: ProposalMemory = { scale: NEW_SCALE, shortSinceMs: null };

/** What is proposed; the same `from` and `to`: nothing. */
export interface ScalingProposal extends Why, Pick<ReplicaChange, 'how' | 'from' | 'to'> {
  readonly estimates: Pick<ReplicaHoldStatus, 'demand' | 'asked'>;
  readonly memory: ProposalMemory;
}

export const howOf = ({ mode, owner }: ScalingFacts): ReplicaChange['how'] => {
  if (!isActingMode(mode)) return 'Simulated';
  if (owner.managedBy !== null) return 'Advised';
  return owner.bounds === null ? 'Replicas' : 'Floor';
};

/** Returns whether a change of this kind is written to the cluster. */
export const isWritten = (how: ReplicaChange['how']): boolean =>
  how === 'Floor' || how === 'Replicas';

const boundsOf = ({ owner, step: { params } }: ScalingFacts, { held }: ReplicaHoldStatus) => {
  const { minReplicas, maxReplicas } = params;
  if (owner.bounds === null) {
    const min = Math.max(1, minReplicas ?? held?.before ?? owner.value);
    return { min, max: Math.max(min, maxReplicas ?? owner.value) };
  }
  return boundsWithin(params, owner.bounds);
};

const explain = (
  by: Decider,
  forecast: DemandForecast,
  asked: Asked,
  { min, max }: ScaleRules,
): Why => {
  const [present, expected] = [significant(forecast.present, 3), significant(forecast.expected, 3)];
  const voice = forecast.voice === 'trend' ? 'by the trend' : 'as yesterday';
  const rise =
    expected > 1.05 * present && present > 0 ? `, and ${expected} expected ${voice},` : '';
  const need = `${present} requests a second${rise} need ${asked.expected > max ? `more than ${max}` : asked.expected} replicas`;
  switch (by) {
    case 'expected demand':
      return {
        reason: 'DemandExpected',
        message: asked.upper > asked.expected ? `${need}, ${asked.upper} with the margin` : need,
      };
    case 'queue gone':
      return { reason: 'SurgeEnded', message: `the surge has ended; ${need}` };
    case 'fallen demand':
      return { reason: 'DemandFallen', message: `${need}, and at most ${asked.recent} recently` };
    case 'window not over':
      return { reason: 'Stabilizing', message: `${need}; the stabilization window is not over` };
    case 'allowance':
      return {
        reason: 'CostLimited',
        message: `${need}; more replicas would cost too much more than an HPA at 70 %: raise the minimum to keep them ready`,
      };
    case 'pace':
      return { reason: 'Paced', message: `${need}; \`behavior\` allows no greater change` };
    case 'bounds':
      return { reason: 'Bounded', message: `${need}; the bounds are ${min} to ${max}` };
    default:
      return { reason: 'Steady', message: need };
  }
};

const explainSurge = ({ inFlight, perSecond, isAssumed }: Surge): Why => ({
  reason: 'RequestsQueued',
  message: isAssumed
    ? 'all workers are busy with more requests than usual; nothing reports how many wait, so the replicas are an estimate'
    : `requests queue: about ${significant(inFlight, 2)} are in flight, and up to ${significant(perSecond, 2)} arrive a second`,
});

const explainWithoutDemand = (
  { demand }: ScalingFacts,
  by: Decider,
  { min, max }: ScaleRules,
): Why => {
  if (by === 'bounds') return { reason: 'Bounded', message: `the bounds are ${min} to ${max}` };
  const missing =
    demand.kind === 'unknown' ? demand.missing : 'no request duration has been measured yet';
  return { reason: 'StaleData', message: `the demand is not known: ${missing}` };
};

export const shortSince = (
  { pods, workload, nowMs }: ScalingFacts,
  before: ProposalMemory,
): UnixMs | null =>
  pods.length < workload.desiredReplicas ? (before.shortSinceMs ?? nowMs) : null;

export const currentOf = (facts: ScalingFacts, { changes }: ReplicaHoldStatus): number => {
  const { value, bounds } = facts.owner;
  const [how, last] = [howOf(facts), changes?.at(-1)];
  if (isWritten(how)) return value;
  return last?.how === how ? last.to : (bounds?.min ?? value);
};

/** Proposes the number of replicas for the current facts. */
export const propose = (
  facts: ScalingFacts,
  status: ReplicaHoldStatus,
  learned: LearnedModel,
  before: ProposalMemory,
): ScalingProposal => {
  const {
    nowMs,
    owner,
    pods,
    workload,
    demand: measured,
    queue = NEW_QUEUE,
    step: { params },
  } = facts;
  const [how, from, settings] = [howOf(facts), currentOf(facts, status), settingsOf(facts)];
  const rules = rulesOf(params, boundsOf(facts, status));
  const demand = measured.kind === 'known' ? forecastDemand(learned.demand, settings) : null;
  const capacity = capacityOf(learned, params.slo.concurrency);
  const changes = (status.changes ?? [])
    .filter((each) => each.how === how)
    .map((each) => ({ at: Date.parse(each.time) / 1_000, by: each.to - each.from }));
  // A value that somebody else has set is kept for a whole stabilization window.
  const { allowance } = before.scale;
  const state = { ...(status.wanted === from ? before.scale : NEW_SCALE), changes, allowance };
  // A pod that is still not Ready after the horizon has a fault, which more pods would share.
  const started = pods.filter(
    ({ ready, createdAtMs }) => ready || nowMs - createdAtMs > 1_000 * settings.horizonSeconds,
  ).length;
  const counts = { current: Math.max(1, from), running: workload.desiredReplicas, started };
  const known = {
    now: nowMs / 1_000,
    ...counts,
    isFloor: owner.bounds !== null,
    demand,
    capacity,
    holds: [],
  };
  const { state: scale, replicas, by, asked } = decideWithSurge(state, known, rules, queue);
  // If the autoscaler can scale to zero, it chooses between one pod and none.
  const isOwnersChoice =
    replicas === 1 && owner.bounds?.min === 0 && params.minReplicas === undefined;
  const change = {
    how,
    from,
    to: isOwnersChoice ? 0 : replicas,
    memory: { scale, shortSinceMs: shortSince(facts, before) },
  };
  if (measured.kind === 'unknown' || demand === null || asked === null) {
    const estimates = { demand: undefined, asked: undefined };
    return { ...change, ...explainWithoutDemand(facts, by, rules), estimates };
  }
  const shown = {
    source: measured.value.source,
    present: significant(demand.present, 3),
    expected: significant(demand.expected, 3),
    upper: significant(demand.upper, 3),
    serviceSeconds: significant(learned.service.seconds, 3),
    horizonSeconds: Math.round(settings.horizonSeconds),
  };
  const why =
    by === 'queue' && queue.surge ? explainSurge(queue.surge) : explain(by, demand, asked, rules);
  return { ...change, ...why, estimates: { demand: shown, asked: { ...asked, max: rules.max } } };
};
