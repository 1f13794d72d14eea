// SPDX-License-Identifier: Apache-2.0
/** The third line about an Incident: what was done, and why nothing more is. */

import { type HealingAction, OPEN_PHASES } from '../../../api/healing-action.ts';
import type { IncidentOutcome, IncidentStatus } from '../../../api/incident.ts';
import { certainOutcome } from '../../../api/incident-outcome.ts';
import type { NewImage } from '../../../api/new-image.ts';
import { isReplacement, isTrialRestart } from '../../../base/domain/actions/action-traits.ts';
import { isRefusalReason } from '../../../base/domain/actions/verdict.ts';
import { endText as deadlineText } from '../../../base/domain/runtime/clock.ts';
import { counted } from '../../../base/domain/text/format.ts';
import {
  actionIdOf,
  appliedAt,
  deferralOf,
  isAwaitingApproval,
  isOpen,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { BACK_OFF_MS, keepsPods } from '../credit.ts';
import { actionText, appliedText, approvalReasonText, isApplied, waiverText } from './action.ts';
import { unconfirmedText } from './diagnosis.ts';
import { type IncidentFacts, isLeak } from './facts.ts';
import { clockText, type Reading } from './time.ts';
import { sentences } from './words.ts';

const OUTCOMES: Readonly<Record<IncidentOutcome, string>> = {
  Healed: 'Healed by Homeostat',
  FixedBySomeone: 'Fixed by someone else',
  // A fix outside of Kubernetes objects, as in a database, cannot be seen.
  GoneByItself: 'Ended without a visible fix',
  NoLongerObserved: 'No longer observed',
  Merged: 'Merged into another Incident',
};

/** Names how an Incident stands: its outcome once it is resolved. */
export const stateText = (
  status: Pick<IncidentStatus, 'state' | 'outcome' | 'outcomeDoubt'>,
): string => {
  const outcome = certainOutcome(status);
  return status.state === 'Resolved' && outcome !== undefined ? OUTCOMES[outcome] : status.state;
};

/** The last change of each kind. Replacements are counted by the Incident, because it outlasts their HealingActions. */
const changesText = ({ status, actions }: IncidentFacts, reading: Reading): string => {
  const { replacements = 0, replacementsAfterKill: late = 0 } = status.occurrences ?? {};
  const isDone = (action: HealingAction): boolean =>
    isApplied(action) &&
    (!isOpen(action) || phaseOf(action) === 'Verifying') &&
    // A restart that failed may have left its pod in place.
    (!isReplacement(actionIdOf(action)) || phaseOf(action) !== 'Failed' || replacements > 0);
  const last = new Map(actions.filter(isDone).map((each) => [actionIdOf(each), each]));
  const at = (action: HealingAction): string =>
    clockText(Date.parse(appliedAt(action) ?? ''), reading);
  const texts = new Map([...last].map(([id, each]) => [id, `${appliedText(each)} at ${at(each)}`]));
  const [key = '', restart] = [...last].find(([id]) => isReplacement(id)) ?? [];
  const isByTrial =
    restart === undefined && actions.some((each) => isTrialRestart(actionIdOf(each)));
  if (
    !isByTrial &&
    replacements > (restart === undefined ? 0 : 1 + (restart.spec.together?.length ?? 0))
  ) {
    const when =
      restart === undefined || restart !== actions.findLast(isApplied)
        ? ''
        : `, the last at ${at(restart)}`;
    texts.set(key, `replaced ${counted(replacements, 'pod')}${when}`);
  }
  if (texts.size === 0) return '';
  const which = replacements > 1 ? `${late} of the replacements` : 'The replacement';
  const lateness = late === 0 ? '' : `. ${which} came only after an OOM kill`;
  return `Homeostat ${[...texts.values()].join(', and ')}${lateness}`;
};

const waitingText = (waiting: readonly HealingAction[]): string => {
  const undecided = waiting.filter(({ status }) => !status?.approval?.approvedBy);
  const [first] = [...undecided, ...waiting] as [HealingAction];
  if (undecided.length === 0)
    return `the ${actionText(first)} is ${first.status?.approval?.problem}`;
  const { suspension } = first.spec;
  const more =
    undecided.length > 1 ? `, and of ${counted(undecided.length - 1, 'other action')}` : '';
  const suspends = suspension && `${suspension.object.kind} ${suspension.object.name}`;
  return sentences(
    `waiting for approval of the ${actionText(first)}${more}`,
    suspends && `it would suspend ${suspends}`,
    approvalReasonText(first),
    first.status?.approval?.problem,
  );
};

/** These messages say themselves that nothing is done. */
const SELF_EXPLAINING: readonly string[] = ['Inhibited', 'NotConfident', 'Rejected'];

/** Such a message is the newest evidence, which the cause and the impact have. */
const isOnlyEvidence = (facts: IncidentFacts): boolean => {
  const { state, reason, message, cause, evidence = [] } = facts.status;
  return (
    (reason === 'Detected' && (isLeak(facts) || state === 'Flapping')) ||
    [cause, ...evidence].some((each) => each?.summary === message)
  );
};

const ENDINGS: Readonly<Record<string, string>> = {
  Succeeded: 'succeeded',
  Failed: 'failed',
  Inconclusive: 'is done, but it is not known whether it helped',
  Undone: 'was undone',
  Blocked: 'was blocked by a safety check',
  Rejected: 'was rejected',
  Expired: 'was not carried out, because its request expired',
  Simulated: 'was only a dry run',
};

/** The message of the Incident, without what its cause says already. */
const reasonText = (facts: IncidentFacts): string => {
  const { status, actions } = facts;
  const { reason, message = '', quorum, foldedInto, diagnosis } = status;
  if (foldedInto !== undefined) return 'nothing here: the Incident of the root cause handles it';
  if (diagnosis?.doubt !== undefined && message === unconfirmedText(diagnosis.doubt))
    return 'nothing while the cause is not confirmed';
  if (reason === 'NoData' && status.harm?.pods?.ready === 0) return '';
  // The message still has an action in progress that has just ended.
  const last = actions.at(-1);
  if (
    last &&
    !isOpen(last) &&
    reason !== 'Planned' &&
    OPEN_PHASES.some((phase) => phase === reason)
  )
    return `the ${actionText(last)} ${ENDINGS[phaseOf(last)] ?? 'is no longer in progress'}`;
  if (quorum !== undefined) return quorum.progress ?? message;
  if (isOnlyEvidence(facts)) return '';
  if (reason === 'PartlyRecovered' && status.harm?.remaining)
    return 'the alarms have ended, and Homeostat waits for a full recovery';
  return isRefusalReason(reason) && !SELF_EXPLAINING.includes(reason)
    ? `the next action is blocked: ${message}`
    : message;
};

/** A planned action has changed nothing, and may yet ask for approval. */
const progressText = (action: HealingAction, { harm, outage }: IncidentStatus): string => {
  const phase = phaseOf(action);
  const appliedMs = Date.parse(action.status?.verification?.startedAt ?? '');
  const crashes = outage?.reason === 'Crashing' || action.spec.cause.type === 'CrashLoop';
  if (phase === 'Verifying' && appliedMs > 0 && crashes && keepsPods(action) && !harm?.recoveredAt)
    return `it is checking whether that helped, which shows when the kubelet starts the containers again, by ${deadlineText(appliedMs + BACK_OFF_MS)}`;
  if (phase === 'Verifying')
    return `it is checking ${harm?.recoveredAt ? 'that the recovery lasts' : 'whether that helped'}`;
  if (phase === 'Planned') return `Homeostat is checking whether the ${actionText(action)} is safe`;
  return `the ${actionText(action)} is ${phase === 'Undoing' ? 'being undone' : 'in progress'}`;
};

const presentText = (facts: IncidentFacts, { isWatchOnly }: Reading): string => {
  const { spec, status, actions } = facts;
  if ('invariantRef' in spec) return 'Nothing: Homeostat reports a violation, and does not fix it';
  if (status.quorum?.question) return `waiting for approval of ${status.quorum.question.what}`;
  if ('holdRef' in spec) return 'waiting for approval of the settings';
  const running = actions.findLast(
    (each) => isOpen(each) && !isAwaitingApproval(each) && !deferralOf(each),
  );
  const waiting = actions.filter(isAwaitingApproval);
  const isNextRemedy =
    !isLeak(facts) && waiting.at(-1) === actions.at(-1) && !status.harm?.recoveredAt;
  if (running?.status?.phase === 'Verifying' && isNextRemedy)
    return sentences('that has not ended the problem', waitingText(waiting));
  // The Incident follows its action a moment later.
  if (
    running !== undefined &&
    (status.state === 'Mitigating' || status.reason === 'AwaitingApproval')
  )
    return progressText(running, status);
  if (waiting.length > 0) return waitingText(waiting);
  if (status.reason === 'AwaitingApproval') return 'waiting for approval';
  const simulated = actions.findLast((each) => phaseOf(each) === 'Simulated');
  if (status.reason === 'DryRunPassed' && simulated !== undefined)
    return `nothing, because ${isWatchOnly ? '`watch` only reads' : 'the mode is DryRun'}. Homeostat would have ${appliedText(simulated)}`;
  return reasonText(facts);
};

const blockText = ({ status: { blockedUntil } }: IncidentFacts, reading: Reading): string => {
  const untilMs = Date.parse(blockedUntil ?? '');
  return untilMs > reading.nowMs ? `the block ends by ${clockText(untilMs, reading)}` : '';
};

const endText = ({ status }: IncidentFacts, reading: Reading): string => {
  const { closedAt, foldedInto } = status;
  // That message only repeats the command of the next line.
  const message = foldedInto === undefined ? status.message : '';
  const when = closedAt === undefined ? '' : ` at ${clockText(Date.parse(closedAt), reading)}`;
  return [`${stateText(status)}${when}`, message].filter(Boolean).join(': ');
};

const actionsText = (facts: IncidentFacts, reading: Reading): string => {
  const changes = changesText(facts, reading);
  const { state, outcome, closedAt = '', supersededBy } = facts.status;
  // The message would name the action again. After several, it says which one helped.
  if (
    outcome === 'Healed' &&
    changes !== '' &&
    !isLeak(facts) &&
    facts.actions.filter(isApplied).length === 1
  )
    return sentences(
      `${changes}, which helped`,
      `the Incident was closed at ${clockText(Date.parse(closedAt), reading)}`,
      supersededBy && `what has failed since is Incident ${supersededBy}`,
    );
  if (state === 'Resolved') return sentences(changes, endText(facts, reading));
  const present = presentText(facts, reading);
  const lead =
    changes === '' && facts.status.reason === 'NoRemedy' && present === facts.status.message
      ? 'Nothing: '
      : '';
  return sentences(changes, lead + present, blockText(facts, reading)) || 'Nothing yet.';
};

/** A request to go on with a new image says what is known of it, and so does the refusal after it has failed. */
const mentionsImage = ({ status, actions }: IncidentFacts, { verdict }: NewImage): boolean =>
  (status.reason === 'TargetBusy' && verdict === 'Failed') ||
  actions.some(
    (each) => isAwaitingApproval(each) && each.spec.approvalCase?.reasons.includes('NewImage'),
  );

/** Says what Homeostat has changed, and what it does now or how the problem ended. */
export const responseText = (facts: IncidentFacts, reading: Reading): string => {
  const waiver = facts.actions.filter(isApplied).map(waiverText).findLast(Boolean);
  const own = actionsText(facts, reading);
  const text = waiver ? sentences(own, waiver) : own;
  const image = facts.actions.flatMap(({ status }) => status?.newImage ?? []).at(-1);
  return image && !mentionsImage(facts, image) ? sentences(text, image.message) : text;
};
