// SPDX-License-Identifier: Apache-2.0
/** How many replicas a rule with `addReplicas` wants, and when it asks first. Pure. */
import { addReplicas } from '../../../api/add-replicas.ts';
import type { ScalingStep } from '../../../api/autoscale.ts';
import { isActingMode, type PolicyActionStep } from '../../../api/healing-policy.ts';
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import { ASKS_BY_DEFAULT, asksByDefault } from '../../../api/step-mode.ts';
import { unknownAlertText } from '../../../base/domain/evidence/alert.ts';
import {
  type Evidence,
  hasCleared,
  isReportedByCallers,
} from '../../../base/domain/evidence/evidence.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { maxStalenessMs } from '../../safety/evidence-age.ts';
import { API_SERVER_DETECTORS, signalDoubts, type TrustFacts } from '../../safety/signal-trust.ts';
import type { ScalingFacts, TriggerState } from './facts.ts';
import {
  currentOf,
  howOf,
  isWritten,
  type ProposalMemory,
  type ScalingProposal,
  shortSince,
} from './propose.ts';
import { areStarting, secondPodRisk, unreadyRisk } from './replica-risks.ts';
import { podsPending } from './workload-checks.ts';

type Rule = NonNullable<ScalingStep['rule']>;

/** It is compared only with the demand, which is never read for a rule. */
const NO_SLO = { latency: '10m', concurrency: 1 } as const;

export const replicaRuleOf = (steps: readonly PolicyActionStep[]): ScalingStep | null => {
  const step = steps.find((each) => addReplicas.id in each);
  const given = step && addReplicas.params.safeParse(step[addReplicas.id]).data;
  if (!given || !step.triggers) return null;
  const params = { slo: NO_SLO, maxReplicas: given.maxReplicas };
  return { name: step.name, params, rule: { ...given, triggers: step.triggers } };
};

/** @param evidence that of the policy about the workload */
export const triggerState = (
  { triggers }: Rule,
  evidence: readonly Evidence[],
  trustOf: (evidence: Evidence) => TrustFacts,
  nowMs: number,
): TriggerState => {
  const own = evidence.filter(({ trigger }) => triggers.includes(trigger.trigger));
  const [firing] = own
    .filter((each) => each.firing && !isReportedByCallers(each))
    .filter(
      (each) =>
        API_SERVER_DETECTORS.includes(each.detector) ||
        nowMs - each.newestSampleMs <= maxStalenessMs(each),
    )
    .map((each) => {
      const alert = each.symptom?.alerts?.[0];
      const { name, doubt } = alert ?? {};
      const doubts = [
        ...(doubt ? [`the alert ${name} ${doubt}`] : []),
        ...signalDoubts(each, trustOf(each)).map(({ text }) => text),
      ];
      const cause = name ? `alert ${name}` : `trigger ${each.trigger.trigger}`;
      return { cause, doubts, unknownAlert: unknownAlertText(alert) };
    })
    .sort(
      (a, b) =>
        Number(a.unknownAlert !== undefined) - Number(b.unknownAlert !== undefined) ||
        a.doubts.length - b.doubts.length,
    );
  return { firing, hasEnded: own.length === triggers.length && own.every(hasCleared) };
};

/** The replicas without those that the rule has added. */
const ownReplicas = (facts: ScalingFacts, status: ReplicaHoldStatus): number => {
  const { bounds, value } = facts.owner;
  return Math.min(currentOf(facts, status), bounds?.min ?? status.held?.before ?? value);
};

const changedAtMs = ({ changes }: ReplicaHoldStatus): number =>
  Date.parse(changes?.at(-1)?.time ?? '') || 0;

/** The risks of the increase that is due, if one is. `areNew`: an approval of an earlier increase does not cover them. */
const risksOfIncrease = (rule: Rule, facts: ScalingFacts, status: ReplicaHoldStatus) => {
  const [from, own] = [currentOf(facts, status), ownReplicas(facts, status)];
  if (wanted(rule, facts, status, from).to <= from) return { all: [], areNew: false };
  const { unknownAlert } = facts.triggers?.firing ?? {};
  // A guard refuses while pods cannot be scheduled, and no approval would change that.
  const hasAdded = from > own && isWritten(howOf(facts)) && podsPending(facts) === null;
  const replicas = Math.max(from, facts.workload.desiredReplicas);
  const unready = hasAdded && unreadyRisk(facts, { replicas, increasedAtMs: changedAtMs(status) });
  const all = [unknownAlert && `UnknownAlert: ${unknownAlert}`, unready, secondPodRisk(facts, own)];
  return { all: all.flatMap((risk) => risk || []), areNew: Boolean(unknownAlert || unready) };
};

/**
 * An approval, or a rejection, lasts until the triggers have ended. But an increase on pods that do not work, or on an
 * alert that is not known to be true, needs an approval of its own. `null`: there is nothing to approve.
 */
export const ruleRequest = (rule: Rule, facts: ScalingFacts, status: ReplicaHoldStatus) => {
  const { triggers: { firing, hasEnded } = {}, workload, mode, policy, step } = facts;
  const { approval } = status;
  if (!firing && (hasEnded || !approval)) return null;
  const risks = risksOfIncrease(rule, facts, status);
  const doubts = [...risks.all, ...(firing?.doubts ?? [])];
  const why = doubts.join('; ') || (asksByDefault(policy, step) && ASKS_BY_DEFAULT);
  const { kind, name } = workload.ref;
  const isUsed =
    approval?.decision === 'Approve' && Date.parse(approval.since) <= changedAtMs(status);
  return {
    what: `scaling of ${kind} ${name} to at most ${rule.maxReplicas} replicas until the ${firing?.cause ?? 'trigger'} ends${why ? ` (${why})` : ''}`,
    terms: JSON.stringify(rule),
    isAlwaysNeeded:
      isActingMode(mode) && (!firing || doubts.length > 0 || approval?.decision !== undefined),
    asksAgain: isUsed && risks.areNew,
  };
};

export const lastFiring = ({ triggers }: ScalingFacts, { firing }: ReplicaHoldStatus) =>
  triggers && (triggers.firing?.cause ?? firing);

/** Between two occurrences the replicas are the user's, who overrules nobody by changing them. */
export const withoutReturned = (
  status: ReplicaHoldStatus,
  { step }: ScalingFacts,
): ReplicaHoldStatus =>
  step.rule && status.intent === undefined && status.held?.value === status.held?.before
    ? { ...status, held: undefined }
    : status;

const wanted = (
  rule: Rule,
  facts: ScalingFacts,
  status: ReplicaHoldStatus,
  from: number,
): Why & { to: number } => {
  const { owner, workload, nowMs, triggers: { firing, hasEnded } = {} } = facts;
  const usual = ownReplicas(facts, status);
  if (!firing)
    return hasEnded || from === usual
      ? { to: usual, reason: 'NotTriggered', message: 'no trigger of the rule fires' }
      : {
          to: from,
          reason: 'Triggered',
          message: 'the replicas stay until the triggers are known to have ended',
        };
  const [present, max] = [
    Math.max(from, workload.desiredReplicas),
    Math.min(rule.maxReplicas, owner.bounds?.max ?? Infinity),
  ];
  const isEarly =
    from > usual &&
    (nowMs - changedAtMs(status) < durationMs(rule.every ?? '2m') || areStarting(facts));
  const more = Math.min(max, present + (rule.by ?? present));
  const to = isEarly || more <= present ? Math.max(usual, Math.min(from, max)) : more;
  const limit =
    max < rule.maxReplicas
      ? `${owner.text} allows at most ${max} replicas: to get ${rule.maxReplicas}, raise its maximum`
      : `the maximum is ${max} replicas (\`addReplicas.maxReplicas\`)`;
  return { to, reason: 'Triggered', message: `the ${firing.cause} fires, and ${limit}` };
};

export const proposeForRule = (
  rule: Rule,
  facts: ScalingFacts,
  status: ReplicaHoldStatus,
  before: ProposalMemory,
): ScalingProposal => {
  const from = currentOf(facts, status);
  return {
    ...wanted(rule, facts, status, from),
    how: howOf(facts),
    from,
    estimates: { demand: undefined, asked: undefined },
    memory: { ...before, shortSinceMs: shortSince(facts, before) },
  };
};
