// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether new pods may end a fault. The planner calls `trialFactsOf`, and the remedies read the verdict in its
 * result.
 *
 * The cause is not decided again here. places.ts lists where it may be ended, proposal.ts builds the trial of a place,
 * and rules.ts may forbid that trial. The first place that is not ruled out for good gets the verdict.
 */

import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import {
  RESTART_CHECKS,
  type RestartCheck,
  type RestartVerdict,
  restartCheckOf,
  restsOnLead,
} from '../../../../base/domain/diagnosis/cause.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { RESOURCES } from '../limits/resources.ts';
import { warningOf } from './doubts.ts';
import type { RestartFacts } from './neighbors.ts';
import { hadUselessTrial, hasNewProcessFailed } from './new-process.ts';
import { placesOf } from './places.ts';
import {
  isMeasured,
  ofStuckUpdate,
  type Place,
  proposalAt,
  type RestartProposal,
} from './proposal.ts';
import { followsNeighborsOutage, isCausedByEnvironment, ruleAgainst } from './rules.ts';
import type { TrialContext, TrialProposal } from './trial-context.ts';

export interface Restart extends RestartVerdict {
  readonly proposal?: TrialProposal | undefined;
}

/** A trial of a higher limit counts too, because the symptom outlasts the measured shortage. */
const isExplainedByLimit = ({ shortage, history, workload, onsetMs }: RestartFacts): boolean =>
  shortage !== undefined ||
  history.some(
    ({ workloadUid, trial, actedAtMs }) =>
      workloadUid === workload.ref.uid &&
      (actedAtMs ?? 0) >= onsetMs &&
      Object.values(RESOURCES).some(({ type }) => type === trial?.suspicion),
  );

/** A place with its trial, or with the rule that forbids it. */
interface Outcome {
  readonly place?: Place;
  readonly proposal?: RestartProposal;
  readonly rule?: RestartCheck | undefined;
}

const outcomeAt = (input: RestartFacts, place: Place): Outcome | undefined => {
  if (hadUselessTrial(input, place.subject)) return { place, rule: 'Tried' };
  const proposal = proposalAt(input, place);
  if (!proposal || (input.looksOverloaded && isMeasured(proposal))) return undefined;
  const candidate = { ...place, proposal };
  const warning = warningOf(input, candidate);
  return { place, proposal: { ...proposal, warning }, rule: ruleAgainst(input, candidate) };
};

const isOnlyPodServing = ({ pods, symptoms }: RestartFacts): boolean =>
  pods.length === 1 &&
  pods.every(({ ready }) => ready) &&
  symptoms.some(({ measures }) => (measures['errorShare'] ?? 1) < FAILS_ALL);

/** The kubelet has restarted the one replica that the cause names, which may have been the fix. */
const hasNamedPodRestarted = ({ pods, lead, onsetMs }: RestartFacts): boolean =>
  pods.some(
    ({ uid, containers }) =>
      uid === lead?.podUid &&
      containers.some(
        ({ restartCount, startedAtMs }) => restartCount > 0 && (startedAtMs ?? 0) > onsetMs,
      ),
  );

/** Says why a fault has no trial to forbid. */
const whyNoTrial = (input: RestartFacts): RestartCheck => {
  const named = input.lead?.party.workload;
  const subject = input.subjectOf(named?.uid);
  if (named && !subject) return 'NoTarget';
  // A backend with Ready pods lacks only a symptom of its client by which to measure the trial.
  if (subject && named?.uid !== input.decision?.leads?.client.uid)
    return subject.pods.every(({ ready }) => ready) ? 'FewErrors' : 'DependencyDown';
  if (input.disturbance?.suspects[0].kind === 'Volume' && isOnlyPodServing(input))
    return 'NotWorthOutage';
  if (hasNewProcessFailed(input, input)) return 'NewProcessFails';
  return hasNamedPodRestarted(input) ? 'Starting' : 'NoSuspicion';
};

const decide = (input: RestartFacts): Outcome => {
  const stuckUpdate = input.looksOverloaded ? undefined : ofStuckUpdate(input);
  if (stuckUpdate)
    return hadUselessTrial(input, input) ? { rule: 'Tried' } : { proposal: stuckUpdate };
  const places = isExplainedByLimit(input) ? [] : placesOf(input);
  const outcomes = places.flatMap((place) => outcomeAt(input, place) ?? []);
  const open = outcomes.find(({ rule }) => !rule || RESTART_CHECKS[rule].verdict === 'Wait');
  const warning = outcomes.find(({ rule }) => restartCheckOf(rule)?.warnsOfRestart);
  return open ?? warning ?? outcomes[0] ?? { rule: whyNoTrial(input) };
};

const verdictAgainst = (check: RestartCheck): Restart => ({
  verdict: RESTART_CHECKS[check].verdict,
  check,
});

const verdictOf = (input: RestartFacts, { place, proposal, rule }: Outcome): Restart => {
  const allowed = rule ? undefined : proposal;
  // A change reaches all replicas of its own workload, so it explains neither one bad replica nor a stuck backend.
  const isElsewhere = allowed?.client !== undefined || allowed?.suspicion === 'OneReplica';
  if (allowed && place?.isNamed && isElsewhere && input.leadOutweighsChanges)
    return {
      verdict: 'MayHelp',
      check: allowed.suspicion,
      proposal: { ...allowed, precedesUndo: true },
    };
  // A suspect change should be undone first, unless the restart itself completes the fix of a bad deploy.
  if (input.isExplainedByChange && !allowed?.followsFix) return verdictAgainst('SuspectChange');
  return allowed
    ? { verdict: 'MayHelp', check: allowed.suspicion, proposal: allowed }
    : verdictAgainst(rule ?? 'NoSuspicion');
};

/** Only the first rule that forbids a trial is reported, and that may hide the outage. */
const isDependencyDown = (input: RestartFacts, { place, proposal, rule }: Outcome): boolean => {
  if (rule === 'DependencyDown' || rule === 'StoreRecovering') return true;
  return place && proposal ? followsNeighborsOutage(input, { ...place, proposal }) : false;
};

/** What the remedies that are tried on one pod get: the verdict, and not the ranking behind it. */
export type TrialFacts = Omit<TrialContext, 'disturbance' | 'decision'> & {
  readonly restart: Restart;
  /** The fault is in a backend, or the backends are still being investigated. */
  readonly mayBeOfBackend: boolean;
  /** A new pod would fail too. That binds every restart, and not only a trial. */
  readonly isDependencyDown?: boolean;
};

/** Returns `undefined` for a fault of a node, a zone or the DNS, or a surge of requests, which no new pod ends. */
export const restartFactsOf = (context: TrialContext, nowMs: UnixMs): RestartFacts | undefined => {
  const { disturbance, decision, symptoms } = context;
  const named = restsOnLead(decision?.check) ? decision?.fault : undefined;
  const fault = named ?? disturbance;
  if (isCausedByEnvironment(fault?.suspects[0].kind)) return undefined;
  const onsetMs = fault?.onsetMs ?? Math.min(...symptoms.map(beganAtMs));
  return { ...context, nowMs, onsetMs, lead: named?.suspects[0] };
};

export const trialFactsOf = (context: TrialContext, nowMs: UnixMs): TrialFacts => {
  const { disturbance: _, decision: __, ...facts } = context;
  const input = restartFactsOf(context, nowMs);
  if (input === undefined)
    return { ...facts, restart: verdictAgainst('NoSuspicion'), mayBeOfBackend: false };
  const outcome = decide(input);
  const mayBeOfBackend =
    outcome.place?.client !== undefined ||
    input.lead?.party.workload === null ||
    restartCheckOf(outcome.rule)?.mayBeOfBackend === true;
  return {
    ...facts,
    restart: verdictOf(input, outcome),
    mayBeOfBackend,
    isDependencyDown: isDependencyDown(input, outcome),
  };
};
