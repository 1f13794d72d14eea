// SPDX-License-Identifier: Apache-2.0
/** What each policy did or would have done, what blocked it, and how its Incidents ended. */

import type { HealingAction } from '../../api/healing-action.ts';
import { MODES } from '../../api/healing-policy.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import { changeText, type ReplicaHold } from '../../api/replica-hold.ts';
import { isRefusalReason } from '../../base/domain/actions/verdict.ts';
import { GUARD_REASONS } from '../../base/domain/reasons/actions.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { counted } from '../../base/domain/text/format.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import { afterDryRun, decisionOf, endingOf } from '../../control/incidents/track-record/results.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isApprovedButDelayed } from '../../kubernetes/objects/approval-request.ts';
import { phaseOf } from '../../kubernetes/objects/healing-action.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Health, IncidentRow, PauseState } from '../model/parts.ts';
import type { Ending, PolicyCase, PolicyRow } from '../model/policies.ts';
import { titleOf } from './approvals.ts';
import { incidentRow } from './incident-row.ts';
import type { AnyIncident } from './objects.ts';
import { firstRows, msOf } from './parts.ts';
import { chartUpgrade, modeOf, neededToAct, problemOf } from './policy-state.ts';

const LIMITS = { cases: 20, simulated: 10 } as const;

/** One policy with its objects. */
export interface PolicyFacts {
  readonly policy: KubeObject;
  readonly pause: PauseState;
  /** Those of this policy. */
  readonly incidents: readonly AnyIncident[];
  readonly actionsOf: (incident: AnyIncident) => readonly HealingAction[];
  /** Those of any policy. */
  readonly holds: readonly ReplicaHold[];
  readonly groups: readonly QuorumGroup[];
  /** False if Incidents or HealingActions could not be read. */
  readonly isComplete: boolean;
  readonly reading: Reading;
}

type Response = Pick<PolicyCase, 'response' | 'responseText' | 'respondedMs'>;

const refusalOf = ({ status }: AnyIncident, actions: readonly HealingAction[]) =>
  [status, status?.previousRefusal, ...actions.map((action) => action.status)]
    .flatMap((each) =>
      isRefusalReason(each?.reason) && each.reason !== 'Rejected' && each.reason !== 'SignalCleared'
        ? [{ reason: each.reason, message: each.message ?? '' }]
        : [],
    )
    .at(0);

const responseOf = (incident: AnyIncident, actions: readonly HealingAction[]): Response => {
  const by = (response: Response['response'], action: HealingAction | undefined) =>
    action && {
      response,
      responseText: titleOf(action),
      respondedMs: msOf(action.status?.actedAt ?? action.metadata.creationTimestamp),
    };
  const inPhase = (phase: string) => actions.find((action) => phaseOf(action) === phase);
  const acted = actions.find(({ status }) => status?.steps?.length || status?.actedAt);
  const refusal = refusalOf(incident, actions);
  const delayed = (action: HealingAction | undefined): Response | undefined =>
    action && {
      response: 'blocked',
      responseText: action.status?.approval?.problem ?? '',
      respondedMs: null,
    };
  return (
    by('acted', acted) ??
    delayed(actions.find(isApprovedButDelayed)) ??
    by('waiting', inPhase('AwaitingApproval')) ??
    by('rejected', inPhase('Rejected')) ??
    by(
      'unanswered',
      actions.find((each) => each.status?.approval && decisionOf(each) !== 'approved'),
    ) ??
    by('wouldHaveActed', inPhase('Simulated')) ?? {
      response: refusal ? 'blocked' : 'none',
      responseText: refusal ? `${refusal.reason}: ${refusal.message}` : 'no action was taken',
      respondedMs: null,
    }
  );
};

const ENDINGS = {
  healed: 'healed',
  fixedBySomeone: 'fixedBySomeone',
  goneByItself: 'clearedByItself',
  unknown: 'other',
  merged: 'other',
} as const;

/** Compares a manual fix with the dry run before it. */
const comparisonOf = (
  { status }: AnyIncident,
  actions: readonly HealingAction[],
): string | undefined => {
  const simulated = actions.find((action) => phaseOf(action) === 'Simulated');
  if (simulated === undefined) return undefined;
  const result = afterDryRun(simulated, status);
  if (result !== 'sameFix' && result !== 'otherFix') return undefined;
  const laterMs =
    Date.parse(status?.manualFixes?.[0]?.time ?? '') -
    Date.parse(simulated.metadata.creationTimestamp);
  return `someone did ${result === 'sameFix' ? 'the same' : 'something else'}${laterMs > 0 ? `, ${humanDuration(laterMs)} later` : ''}`;
};

const endOf = (
  { standing, reason, openedMs, closedMs }: IncidentRow,
  incident: AnyIncident,
  actions: readonly HealingAction[],
): Pick<PolicyCase, 'ending' | 'endingText'> => {
  if (closedMs === null) return { ending: 'open', endingText: 'still open' };
  const ending = endingOf(incident.status);
  const after = `after ${humanDuration(closedMs - openedMs)}`;
  if (ending === 'open') return { ending: 'escalated', endingText: after };
  if (ending === 'unknown' && reason === 'SubjectGone')
    return { ending: 'podGone', endingText: after };
  const text = ENDINGS[ending] === 'other' ? `${standing} ${after}` : `closed ${after}`;
  return { ending: ENDINGS[ending], endingText: comparisonOf(incident, actions) ?? text };
};

const tally = <K extends string>(keys: readonly K[], found: readonly K[]): Record<K, number> =>
  Object.fromEntries(
    keys.map((key) => [key, found.filter((each) => each === key).length]),
  ) as Record<K, number>;

const summaryOf = (cases: readonly PolicyCase[], isComplete: boolean): string => {
  if (!isComplete) return 'Its history is incomplete, because data is missing.';
  if (cases.length === 0) return 'No trigger on its workloads has opened an Incident.';
  const count = (response: Response['response'], ending?: Ending): number =>
    cases.filter((each) => each.response === response && (ending ?? each.ending) === each.ending)
      .length;
  const clauses = [
    count('acted') > 0 && `acted on ${count('acted')} (${count('acted', 'healed')} healed)`,
    count('wouldHaveActed') > 0 &&
      `would have acted on ${count('wouldHaveActed')} (${count('wouldHaveActed', 'clearedByItself')} cleared without it)`,
    count('waiting') > 0 && `is waiting for approval for ${count('waiting')}`,
    count('rejected') > 0 && `was rejected in ${count('rejected')}`,
    count('unanswered') > 0 && `got no decision in ${count('unanswered')}`,
    count('blocked') > 0 && `was blocked in ${count('blocked')}`,
    count('none') > 0 && `took no action on ${count('none')}`,
  ];
  return `Of ${counted(cases.length, 'recent Incident')}, it ${clauses.filter(Boolean).join(', ')}.`;
};

const blockedByOf = ({ incidents, actionsOf }: PolicyFacts): PolicyRow['blockedBy'] => {
  const reasons = incidents.flatMap((each) => refusalOf(each, actionsOf(each))?.reason ?? []);
  return [...Map.groupBy(reasons, (reason) => reason)]
    .map(([reason, same]) => ({ reason, description: GUARD_REASONS[reason], count: same.length }))
    .sort((a, b) => b.count - a.count);
};

const simulatedOf = ({ policy, holds, groups }: PolicyFacts): PolicyRow['simulated'] => {
  const { uid = '' } = policy.metadata;
  const scalings = holds
    .filter(({ spec }) => spec.policyRef.uid === uid)
    .flatMap(({ spec, status }) =>
      (status?.changes ?? [])
        .filter(({ how }) => how === 'Simulated')
        .map((change) => [change.time, `${spec.workload.name}: ${changeText(change, '')}`]),
    );
  const transfers = groups
    .flatMap(({ status }) => status?.moves ?? [])
    // A ClusterHealingPolicy is charged under its UID and a namespace.
    .filter(({ outcome, policyUid }) => outcome === 'Simulated' && policyUid.split('.')[0] === uid)
    .map(({ time, from, to }) => [time, `would have transferred leadership from ${from} to ${to}`]);
  const all = [...scalings, ...transfers].map(([time = '', text = '']) => ({
    atMs: Date.parse(time),
    text,
  }));
  return firstRows(
    all.sort((a, b) => b.atMs - a.atMs),
    LIMITS.simulated,
  );
};

const rankOf = (mode: string): number => (MODES as readonly string[]).indexOf(mode);

const promotionOf = (policy: KubeObject): PolicyRow['promote'] => {
  const { namespace, name } = policy.metadata;
  const mode = MODES[rankOf(textAt(policy, 'spec', 'mode')) + 1];
  const object =
    namespace === undefined
      ? `clusterhealingpolicy ${name}`
      : `healingpolicy ${name} -n ${namespace}`;
  const patch = JSON.stringify({ spec: { mode } });
  if (mode === undefined) return null;
  const values = `${mode === 'Approve' ? 'offerFixes=true,' : ''}recommendedPolicy.mode=${mode}`;
  const command =
    chartUpgrade(policy, values) ?? `kubectl patch ${object} --type=merge -p '${patch}'`;
  return { mode, command };
};

const TRIGGER_HEALTH: Readonly<Record<string, Health>> = { Firing: 'critical', Inactive: 'ok' };

const statusOf = (policy: KubeObject) => {
  const status = at(policy, 'status');
  const targets = at(status, 'targets');
  return {
    targets:
      targets === undefined
        ? null
        : { workloads: countAt(targets, 0, 'workloads'), pods: countAt(targets, 0, 'pods') },
    triggers: listAt(status, 'triggers').map((trigger) => {
      const text = textAt(trigger, 'state');
      const state = { health: TRIGGER_HEALTH[text] ?? 'unknown', text };
      return { name: textAt(trigger, 'name'), state, message: textAt(trigger, 'message') };
    }),
    budgets: listAt(status, 'budgets').map((budget) => ({
      name: textAt(budget, 'name'),
      used: countAt(budget, 0, 'used'),
      max: countAt(budget, 0, 'max'),
    })),
  };
};

/** Describes one policy of either kind. */
export const policyRow = (facts: PolicyFacts): PolicyRow => {
  const { policy, pause, incidents, actionsOf, isComplete } = facts;
  const problem = problemOf(policy);
  const cases = incidents
    .map((each): PolicyCase => {
      const incident = incidentRow(each, actionsOf(each), facts.reading);
      return {
        incident,
        ...responseOf(each, actionsOf(each)),
        ...endOf(incident, each, actionsOf(each)),
      };
    })
    .sort((a, b) => b.incident.openedMs - a.incident.openedMs);
  return {
    namespace: policy.metadata.namespace ?? null,
    name: policy.metadata.name,
    mode: modeOf(policy),
    requestedMode: textAt(policy, 'spec', 'mode'),
    // Such a policy still detects, so it is not called inactive.
    state:
      problem === '' ? { health: 'ok', text: 'Active' } : { health: 'warning', text: 'Limited' },
    problem,
    pause,
    ...statusOf(policy),
    actions: listAt(policy, 'spec', 'actions').map((step) => textAt(step, 'name')),
    stepModes: listAt(policy, 'spec', 'actions')
      .map((step) => ({ name: textAt(step, 'name'), mode: textAt(step, 'mode') }))
      .filter(({ mode }) => mode !== '' && rankOf(mode) < rankOf(modeOf(policy))),
    summary: summaryOf(cases, isComplete),
    responses: tally(
      ['acted', 'wouldHaveActed', 'waiting', 'rejected', 'unanswered', 'blocked', 'none'],
      cases.map(({ response }) => response),
    ),
    endings: tally(
      ['healed', 'fixedBySomeone', 'clearedByItself', 'podGone', 'escalated', 'open', 'other'],
      cases.map(({ ending }) => ending),
    ),
    blockedBy: blockedByOf(facts),
    cases: firstRows(cases, LIMITS.cases),
    simulated: simulatedOf(facts),
    ...(neededToAct(policy) !== '' && { neededToAct: neededToAct(policy) }),
    promote: promotionOf(policy),
  };
};
