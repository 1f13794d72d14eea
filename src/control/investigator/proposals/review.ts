// SPDX-License-Identifier: Apache-2.0
/** Decides what becomes of a HealingProposal, as far as the watched objects of its namespace say. Pure. */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { HealingProposal, HealingProposalStatus } from '../../../api/healing-proposal.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { isAwaitingApproval, isOpen, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { proposalsFor } from '../../incidents/model-notes.ts';
import { basisOf, doesTheSame, type MenuFacts, type MenuFix, menuOf } from '../menu/menu.ts';

/** For each occurrence of an Incident. Refused ones count too. */
const MAX_PROPOSALS = 10;
const STALE_MS = 900_000;

export interface ReviewFacts extends MenuFacts {
  /** Those of the namespace. */
  readonly proposals: readonly HealingProposal[];
  readonly nowMs: UnixMs;
}

/** `fix`: the objects have nothing against it, so the remedies and the guards are next. */
export type Review = HealingProposalStatus & { readonly fix?: MenuFix };

export const refused = (reason: string, message: string): HealingProposalStatus => ({
  result: 'Refused',
  reason,
  message: message.slice(0, 1024),
});

export const waiting = (reason: string, message: string): HealingProposalStatus => ({
  ...refused(reason, message),
  result: 'Waiting',
});

const verdictOf = (action: HealingAction): HealingProposalStatus['verdict'] => {
  const { reason, actedAt, steps } = action.status ?? {};
  const phase = phaseOf(action);
  if (isOpen(action)) return undefined;
  if (phase === 'Rejected' || phase === 'Simulated') return phase;
  if (phase === 'Succeeded') return 'Effective';
  if (phase === 'Blocked' || phase === 'Expired' || !(actedAt ?? steps)) return 'NotRun';
  const provesNothing = reason === 'TargetChanged' || reason === 'SignalCleared';
  return phase === 'Inconclusive' || provesNothing ? 'Inconclusive' : 'Ineffective';
};

/** The message of an open action is left out: it changes often, and has the command that approves it. */
const following = (action: HealingAction): HealingProposalStatus => {
  const { name } = action.metadata;
  const { reason, message = '' } = action.status ?? {};
  const verdict = verdictOf(action);
  const progress = isAwaitingApproval(action) ? 'waits for approval' : 'is under way';
  return {
    result: 'Accepted',
    action: name,
    message: verdict ? message.slice(0, 1024) : `HealingAction ${name} ${progress}`,
    ...(verdict && { verdict, ...(reason && { reason }) }),
  };
};

const stale = (why: string) => refused('Stale', `${why}: read the case file again`);

const whyStale = ({ metadata, spec, status }: HealingProposal, facts: ReviewFacts) => {
  // A time in the future would keep a file fresh.
  const madeMs = Math.min(Date.parse(spec.madeAt), Date.parse(metadata.creationTimestamp));
  if (facts.nowMs - madeMs > STALE_MS)
    return stale(
      `the case file is older than 15 minutes${status?.message ? ` (${status.message})` : ''}`,
    );
  return spec.basis === basisOf(facts)
    ? undefined
    : stale('the fault has recurred, its workload was deployed, or a fix has ended');
};

/** A fix that is under way comes first, and so does the request of another proposal. One of Homeostat does not. */
const besideOthers = (fix: MenuFix, open: readonly HealingAction[]): Review => {
  const same = open.find((each) => doesTheSame(each, fix));
  if (same !== undefined) return following(same);
  const first = open.find((each) => each.spec.proposal || !isAwaitingApproval(each));
  return first
    ? waiting('TargetBusy', `HealingAction ${first.metadata.name} comes first`)
    : { ...waiting('Pending', 'the guards have yet to check it'), fix };
};

/** Its own HealingAction names a proposal, so a new leader finds that even if the status was never written. */
const actionOf = (
  { metadata, status }: HealingProposal,
  actions: readonly HealingAction[],
): HealingAction | undefined =>
  actions.find((each) => each.spec.proposal?.name === metadata.name) ??
  actions.find((each) => each.metadata.name === status?.action);

export const review = (proposal: HealingProposal, facts: ReviewFacts): Review => {
  const { spec, status } = proposal;
  const { incident, actions } = facts;
  const action = actionOf(proposal, actions);
  if (action !== undefined) return following(action);
  if (status?.result === 'Accepted')
    return { ...status, verdict: 'Inconclusive', message: 'its HealingAction was deleted' };
  if (incident === undefined || incident.status?.state === 'Resolved')
    return refused('NoIncident', `Incident ${spec.incidentRef.name} is not open`);
  if (proposalsFor(incident, facts.proposals).indexOf(proposal) >= MAX_PROPOSALS)
    return refused('TooMany', `the Incident has had ${MAX_PROPOSALS} proposals`);
  const staleness = whyStale(proposal, facts);
  if (staleness !== undefined) return staleness;
  const entry = menuOf(facts).find(({ id }) => id === spec.entry);
  if (entry === undefined)
    return refused('NotOnMenu', '`entry` is not on the menu of the Incident, or no longer');
  if (entry.fix === undefined) return { result: 'Noted', message: 'the Incident shows it' };
  if (entry.version !== spec.targetVersion) return stale('the target was deployed or replaced');
  if (incident.status?.foldedInto !== undefined)
    return refused(
      'Inhibited',
      'the Incident is a symptom of another: propose for its `foldedInto`',
    );
  return besideOthers(
    entry.fix,
    actions.filter((each) => isOpen(each) && each.spec.incidentRef.name === incident.metadata.name),
  );
};
