// SPDX-License-Identifier: Apache-2.0
/**
 * Turns a fix of the menu into ordinary plans. Each remedy is asked as if the diagnosis had pointed to the chosen
 * target, so a model outranks doubts about the cause. What rests on evidence against a fix still refuses it. Pure.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import { isByRequests } from '../../../base/domain/actions/trial.ts';
import { RESTART_CHECKS, type RestartCheck } from '../../../base/domain/diagnosis/cause.ts';
import { AFTER_MS } from '../../../base/domain/diagnosis/changes/timing.ts';
import { beganAtMs, isReportOnly, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import { isLoneShift } from '../../../base/domain/evidence/outage.ts';
import { needsUndo } from '../../healing/actions/undo/revert/scope.ts';
import { limitOf } from '../../healing/diagnose/limits/resources.ts';
import { warningOf } from '../../healing/diagnose/restart/doubts.ts';
import { holdsData, type RestartFacts } from '../../healing/diagnose/restart/neighbors.ts';
import {
  clientSymptomOf,
  type Place,
  proposalAt,
  type RestartProposal,
} from '../../healing/diagnose/restart/proposal.ts';
import { ruleAgainst } from '../../healing/diagnose/restart/rules.ts';
import type { TrialSubject } from '../../healing/diagnose/restart/trial-context.ts';
import { restartFactsOf, type TrialFacts } from '../../healing/diagnose/restart/verdict.ts';
import type { ChoiceInput, PlannedFault } from '../../healing/plan/model-requests.ts';
import { plansFor } from '../../healing/plan/planner.ts';
import type { Offer, PlanInput, Remedy } from '../../healing/plan/remedy.ts';
import { limitedBySymptoms } from '../../healing/plan/weak-symptoms.ts';
import { CARRIES_OUT, type MenuFix } from '../menu/menu.ts';

/** Why a fix gets no plan. With `mayEnd`, it may get one later. */
export type Obstacle = Pick<Refusal, 'reason' | 'message'> & { readonly mayEnd?: boolean };

/** These rules against a restart say only that too little points to the pod. */
const DOUBTS: readonly RestartCheck[] = ['NoSecondClue', 'SharedFault', 'TooEarly'];

const noRemedy = (message: string): Obstacle => ({ reason: 'NoRemedy', message });

/** Makes the last change of the workload before the fault, or else after it, the only suspect. */
const forUndo = ({ problem }: ChoiceInput, { workload }: MenuFix): PlanInput | Obstacle => {
  const { changes: context, suspects = [] } = problem;
  const onsetMs = Math.min(...(context?.symptoms ?? []).map(beganAtMs));
  const edits = (context?.state.changes.of(workload, 0) ?? [])
    .filter(needsUndo)
    .toSorted((a, b) => a.atMs - b.atMs);
  const change = edits.findLast(({ atMs }) => atMs <= onsetMs + AFTER_MS.clocks) ?? edits.at(-1);
  if (!context || !change) return noRemedy(`Homeostat has seen no change to ${workload.name}`);
  const own = suspects.filter((each) => each.workload.uid === workload.uid);
  const guess = {
    change,
    workload,
    role: 'cause',
    verdict: 'Possible',
    check: 'OnlyTime',
  } as const;
  return {
    ...problem,
    diagnoses: [],
    unconfirmed: [],
    releaseVerdict: undefined,
    suspects: (own.length > 0 ? own : [guess]).map((each) => ({ ...each, isOnlyRelease: true })),
    changes: {
      ...context,
      cause: null,
      suspectRows: context.suspectRows.filter((row) => row.workload === workload.name),
    },
  };
};

/** Leaves nothing for a trial to wait for, except for the actions that are under way. */
const withTrial = ({ problem, context }: ChoiceInput, chosen: Partial<TrialFacts>): PlanInput => ({
  ...problem,
  trial: {
    ...context,
    awaitsCpu: false,
    isExplainedByChange: false,
    mayBeOfBackend: false,
    history: context.history.filter(({ open }) => open),
    restart: { verdict: 'Wait', check: 'NoSuspicion' },
    ...chosen,
  },
});

/** A limit that is not measured to be short counts as suspected, and so is only ever raised in place. */
const forLimit = (
  input: ChoiceInput,
  subject: TrialSubject,
  { container, resource }: Extract<MenuFix, { type: 'raise-limit' }>,
): PlanInput | Obstacle => {
  const { shortage } = input.context;
  const isMeasured =
    shortage?.resource === resource &&
    shortage.container === container &&
    subject.pods.some(({ uid }) => uid === shortage.pod.uid);
  if (isMeasured) return withTrial(input, subject);
  const [pod] = subject.pods.toSorted((a, b) => Number(a.ready) - Number(b.ready));
  if (pod === undefined) return noRemedy(`${subject.workload.ref.name} has no pod`);
  const limit = limitOf(
    resource,
    pod.containers.find(({ name }) => name === container),
  );
  const isUnexplainedKill = resource === 'memory' && !pod.ready;
  const suspected = { resource, container, limit, pod, runMs: 0, observed: '', isUnexplainedKill };
  return withTrial(input, { ...subject, shortage: undefined, suspected });
};

/** A workload without a symptom of its own is restarted as a backend, and judged by its failing client. */
const placeOf = (facts: RestartFacts, subject: TrialSubject): Place => {
  const { uid } = subject.workload.ref;
  const client = subject.symptoms.some((each) => subjectKey(each) === uid)
    ? undefined
    : facts.affected.find(clientSymptomOf);
  if (client === undefined) return { subject, suspicion: 'Failing' };
  return { subject, client, suspicion: holdsData(facts, subject) ? 'StuckStore' : 'FailsCallers' };
};

/** Makes a trial replace the pods that the entry names, whichever the diagnosis would choose. */
const ofEntry = (
  { singledOutBy: _, ...trial }: RestartProposal,
  { pods }: TrialSubject,
  fix: MenuFix,
): RestartProposal | undefined => {
  if (fix.type !== 'restart-pod') return trial;
  const pod = pods.find(({ uid }) => uid === fix.podUid);
  if (pod === undefined) return undefined;
  // The preconditions of a store refuse one of several replicas.
  if (pods.length === 1 || trial.suspicion === 'StuckStore') return { ...trial, pod };
  // A trial that the kubelet judges replaces every pod that fails.
  return trial.client || isByRequests(trial)
    ? { ...trial, pod, suspicion: 'OneReplica' }
    : undefined;
};

const forRestart = (
  input: ChoiceInput,
  subject: TrialSubject,
  fix: MenuFix,
): PlanInput | Obstacle => {
  const facts = restartFactsOf(input.context, input.problem.nowMs);
  if (facts === undefined)
    return noRemedy('no new pod ends a fault of a node, a zone or the DNS, or a surge of requests');
  const place = placeOf(facts, subject);
  // Without the decision, no replica is named that the trial would be limited to.
  const trial = proposalAt({ ...facts, decision: undefined }, place);
  const proposal = trial && ofEntry(trial, subject, fix);
  if (proposal === undefined)
    return noRemedy('no symptom would show whether this restart helps, or a new process fails too');
  const candidate = { ...place, proposal };
  const rule = ruleAgainst(facts, candidate, DOUBTS);
  if (rule !== undefined) {
    const { verdict, description } = RESTART_CHECKS[rule];
    const message = `no restart is requested: ${description}`;
    return { ...noRemedy(message), mayEnd: verdict === 'Wait' };
  }
  const warned = { ...proposal, warning: warningOf(facts, candidate) };
  return withTrial(input, {
    restart: { verdict: 'MayHelp', check: proposal.suspicion, proposal: warned },
  });
};

const problemFor = (input: ChoiceInput, fix: MenuFix): PlanInput | Obstacle => {
  const subject = input.context.subjectOf(fix.workload.uid);
  if (subject === undefined) return noRemedy(`${fix.workload.name} is no target of the policy`);
  if (fix.type === 'undo') return forUndo(input, fix);
  return fix.type === 'raise-limit'
    ? forLimit(input, subject, fix)
    : forRestart(input, subject, fix);
};

const offerOf = (
  input: ChoiceInput,
  fix: MenuFix,
  { assessedCase }: PlannedFault,
  remedies: readonly Remedy[],
): Offer | Obstacle => {
  const problem = problemFor(input, fix);
  if ('reason' in problem) return problem;
  const fitting = remedies.filter(({ id }) => CARRIES_OUT[fix.type](id));
  const planned = plansFor(fitting, problem).filter(
    (plan) =>
      plan.target.workload.uid === fix.workload.uid && !plan.takesBack && !plan.isOnlyAutomatic,
  );
  const { policy, plans } = limitedBySymptoms(
    { policy: problem.policy, plans: planned },
    assessedCase,
  );
  const waitsUntil = plans[0]?.revert?.waitsUntil;
  if (waitsUntil)
    return {
      reason: 'NotCorroborated',
      message: `nothing is undone before ${waitsUntil}`,
      mayEnd: true,
    };
  return plans.length > 0
    ? { policy, plans: plans.filter(({ revert }) => !revert?.waitsUntil) }
    : noRemedy(
        `no step of policy ${policy.metadata.name} can carry this out and verify it for these symptoms`,
      );
};

/** Returns the plans of the first policy that has any, or else why the first has none. */
export const offerFor = (
  fix: MenuFix,
  fault: PlannedFault,
  remedies: readonly Remedy[],
): Offer | Obstacle => {
  if (fault.assessedCase.symptoms.every((each) => isLoneShift(each.outage) || isReportOnly(each)))
    return noRemedy('the symptoms of the Incident are only reported, and get no fix');
  const results = fault.inputs().map((input) => offerOf(input, fix, fault, remedies));
  return (
    results.find((each) => 'plans' in each) ??
    results[0] ??
    noRemedy('no policy may act on this fault: it is only observed, or has planning of its own')
  );
};
