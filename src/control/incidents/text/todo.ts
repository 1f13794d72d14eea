// SPDX-License-Identifier: Apache-2.0
/** The fourth line about an Incident: what a user should do. It advises only what can help. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { certainOutcome } from '../../../api/incident-outcome.ts';
import type { ReachedLimit } from '../../../api/reached-limit.ts';
import type { ManualStep } from '../../../api/replication.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import { EXPECTED_MEMORY } from '../../../base/domain/cluster/marks.ts';
import type { Advice } from '../../../base/domain/diagnosis/advice.ts';
import { isCausedByChange } from '../../../base/domain/diagnosis/fault.ts';
import { restsOnResponses } from '../../../base/domain/evidence/outage.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { decisionArguments, requestOf } from '../../../kubernetes/objects/approval-request.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isOpen,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { HELM_CONFLICT, takesFields } from '../../../kubernetes/objects/helm-fields.ts';
import { decisionText, dueMs, isApplied, objectText } from './action.ts';
import { adviceText } from './advice.ts';
import { causingObject, type IncidentFacts, isLeak, isOnlyNearLimit, isOwnFault } from './facts.ts';
import { isDeployedByHelm, isPartOf } from './suspect.ts';
import { deadlineText, type Reading } from './time.ts';
import { sentences } from './words.ts';

/** How the plugin is called, unless a reader knows better. */
export const PROGRAM = 'kubectl homeostat';

/** Something to do, and the commands that do it. */
interface Step {
  readonly text: string;
  readonly commands?: readonly string[];
}

/** The newest action since the problem last occurred that a guard did not stop. */
const lastAction = ({ actions, status }: IncidentFacts): HealingAction | undefined =>
  actions.findLast(
    (each) =>
      phaseOf(each) !== 'Blocked' &&
      !(
        Date.parse(each.status?.finishedAt ?? '') <
        Date.parse(status.occurrences?.lastOccurredAt ?? '')
      ),
  );

const decisionStep = (facts: IncidentFacts, reading: Reading, program: string): Step | null => {
  const { metadata, spec, status, actions } = facts;
  const requests = actions
    .filter((each) => isAwaitingApproval(each) && !each.status?.approval?.approvedBy)
    .map((each) => requestOf('healingaction', each))
    .toSorted((a, b) => dueMs(a) - dueMs(b));
  if (requests[0] !== undefined)
    return {
      text: decisionText(requests[0], reading),
      commands: requests.map((each) => `${program} ${decisionArguments(each)}`),
    };
  const question = status.quorum?.question;
  if (question?.request !== undefined && 'groupRef' in spec) {
    const group = { ...metadata, kind: 'quorumgroup', name: spec.groupRef.name } as const;
    return {
      text: decisionText(question, reading),
      commands: [`${program} ${decisionArguments({ ...group, id: question.request })}`],
    };
  }
  if (
    status.reason !== 'AwaitingApproval' ||
    actions.some(isOpen) ||
    lastAction(facts)?.status?.phase === 'Rejected'
  )
    return null;
  // The object that asks is not at hand. That command shows its request, and how to decide.
  return {
    text: 'approve or reject the request',
    commands: [`${program} status -n ${metadata.namespace}`],
  };
};

/** The advice while room is still to show whether the memory leaks. */
const roomStep = (facts: IncidentFacts, isProven: boolean): Step | null => {
  const { untested, needsRoom, passedLimit } = facts.status.evidence?.[0]?.measures ?? {};
  if (facts.status.reason === 'RoomGiven')
    return { text: 'nothing yet: it will show whether the memory levels off' };
  if (isOnlyNearLimit(facts))
    return { text: 'if the container needs that much memory, raise its limit' };
  return untested && (needsRoom || passedLimit) && !isProven
    ? { text: 'look for a leak, or raise the limit: a pod will keep its room to show which' }
    : null;
};

const codeStep = (facts: IncidentFacts): Step | null => {
  const { needsCodeFixSince, occurrences, evidence } = facts.status;
  const { reachedLimit, fullHeapBytes } = evidence?.[0]?.measures ?? {};
  const isProven = Boolean(
    occurrences?.oomKills || occurrences?.crashes || reachedLimit || fullHeapBytes,
  );
  const inRoom = needsCodeFixSince === undefined && roomStep(facts, isProven);
  if (inRoom) return inRoom;
  if (needsCodeFixSince !== undefined && isLeak(facts) && !isProven)
    return {
      text: `look for the leak: the growth came back after a restart. No pod has reached its limit, so it may be a cache: if so, raise the limit, or give its full size in the pod annotation ${EXPECTED_MEMORY}`,
    };
  if (facts.status.needsCodeFixSince !== undefined)
    return {
      text: `the code needs a fix: the ${isLeak(facts) ? 'leak' : 'problem'} came back, so Homeostat's action helped only for a while`,
    };
  return isLeak(facts) ? { text: 'look for the leak: a new pod only gains time' } : null;
};

const killStep = ({ status }: IncidentFacts, reading: Reading): Step | null => {
  if (status.expectedKill === undefined) return null;
  const { pod, time, message } = status.expectedKill;
  const when = Date.parse(time) > reading.nowMs ? deadlineText(Date.parse(time), reading) : 'now';
  const why = status.message === message ? '' : `. Homeostat cannot: ${message}`;
  return {
    text: `to prevent an OOM kill of pod ${pod}, give it more memory or find a safe way to restart it ${when}${why}`,
  };
};

const inGit = ({ diagnosis }: IncidentFacts['status']): string => {
  const review = 'review the commits of the release';
  if (diagnosis?.nextStep?.type === 'NotAlone') return `${review}, but ${diagnosis.nextStep.text}`;
  return diagnosis?.doubt === undefined ? 'revert the release in Git' : review;
};

const adviceStep = (advice: Advice, facts: IncidentFacts): Step => {
  const { type, first, subject, text, command } = advice;
  const commands = command ? [command] : [];
  // A change that has been undone, or has a step of its own, needs no review first.
  const isReview = type === 'ReviewFirst' && first !== undefined;
  if (isReview && undoStep(facts)) return { text: `otherwise ${text}`, commands };
  if (isReview && isUndoneInVain(facts)) return { text, commands };
  const isNamed = isOwnFault(facts) && subject === facts.spec.subject.workload.name;
  const step = adviceText({ ...advice, subject: isNamed ? '' : subject });
  // The advice was written for a confirmed cause.
  const isContradicted = facts.status.diagnosis?.contradiction !== undefined;
  return {
    text: isContradicted ? sentences('rule out the other explanation first', step) : step,
    commands,
  };
};

const causeStep = (facts: IncidentFacts, program: string): Step | null => {
  const { metadata, status } = facts;
  const { diagnosis, concurrency, source } = status;
  if (source !== undefined)
    return {
      text: inGit(status),
      commands: [`${program} fix incident/${metadata.name} -n ${metadata.namespace}`],
    };
  const [advice, remedy] = [diagnosis?.nextStep, concurrency?.[0]?.remedies[0]];
  if (advice) return adviceStep(advice, facts);
  return remedy ? { text: remedy } : null;
};

/** An escalation says so before the action ends. A suspect Secret is never among what was undone. */
const isUndoneInVain = ({ status, actions }: IncidentFacts): boolean =>
  status.state === 'Escalated' &&
  actions.some((each) => isUndo(actionIdOf(each)) && isOpen(each) && isApplied(each)) &&
  !status.changes?.some(({ suspect, kind }) => suspect && kind === 'Secret');

const undoStep = (facts: IncidentFacts): Step | null => {
  const { status } = facts;
  const change = status.changes?.find(({ suspect }) => suspect);
  // The advice undoes the whole deploy with its owner's tool, and a patch would take the field from that.
  const { command: advised = 'kubectl' } = status.diagnosis?.nextStep ?? {};
  const advisesOtherTool = restsOnResponses(status.outage) && !advised.startsWith('kubectl');
  if (change?.undoCommand === undefined || advisesOtherTool || isUndoneInVain(facts)) return null;
  const { kind, name, undoCommand } = change;
  const { origin, undo } = status.deploy ?? {};
  if (origin?.kind !== 'Helm' || !undo || !isPartOf(status.deploy, change))
    return {
      text: `undo the change to ${kind} ${name} only if it was a mistake`,
      commands: [undoCommand],
    };
  return advised === undo.command
    ? null
    : {
        text: `if the change to ${kind} ${name} was a mistake, ${undo.purpose}`,
        commands: [undo.command],
      };
};

const groupStep = ({ metadata, spec }: IncidentFacts, program: string): Step | null => {
  const place = `-n ${metadata.namespace}`;
  if ('invariantRef' in spec)
    return {
      text: 'change the workload so that the rule holds',
      commands: [`kubectl describe invariantspec/${spec.invariantRef.name} ${place}`],
    };
  if (!('groupRef' in spec)) return null;
  return {
    text: 'check the members and the links between them',
    commands: [`${program} quorum ${spec.groupRef.name} ${place}`],
  };
};

const manualStep = ({ purpose, command, loses }: ManualStep): Step => ({
  text: sentences(purpose, loses !== 'nothing' && `Can lose: ${loses}`),
  commands: [command],
});

const limitStep = ({ message, command }: ReachedLimit): Step => ({
  text: message,
  commands: command === undefined ? [] : [command],
});

/** A limit that Homeostat has raised is not in the manifest yet. One that did not help is no advice. */
const lastingEdit = ({ actions }: IncidentFacts): Step | null => {
  const action = actions.findLast(({ spec, status }) => spec.raisedLimit && status?.actedAt);
  const { phase = '', reason, trial } = action?.status ?? {};
  const limit = action?.spec.raisedLimit;
  if (limit === undefined || reason === 'Ineffective') return null;
  if (trial) return trial.verdict === 'Better' && phase !== 'Undone' ? limitStep(limit) : null;
  return ['Failed', 'Undoing', 'Undone'].includes(phase) ? null : { text: limit.message };
};

/** The general advice would be to raise that limit. */
const afterFailedRaise = (facts: IncidentFacts): Step | null => {
  const action = lastAction(facts);
  if (action?.spec.raisedLimit === undefined || action.status?.reason !== 'Ineffective')
    return null;
  const { proposed, container, warning } = action.spec.raisedLimit;
  const text = `a limit of ${proposed} did not cure container ${container}, so find out what uses it up`;
  return investigation(facts, warning ? `${text}: ${warning}` : text);
};

/** An exact edit replaces the general advice, unless a suspect change or a broken program may be behind the limit. */
const withLimits = (facts: IncidentFacts, advice: Step | null): readonly (Step | null)[] => {
  const lasting = lastingEdit(facts);
  const tried = facts.actions.flatMap(({ spec, status }) =>
    status?.actedAt && (lasting || !status.finishedAt || status.reason === 'Ineffective')
      ? [spec.raisedLimit?.type]
      : [],
  );
  const reached = (facts.status.reachedLimits ?? []).filter(({ type }) => !tried.includes(type));
  const edits = reached.map(limitStep);
  if (lasting !== null) return [lasting, ...edits];
  if (facts.status.changes?.some(({ suspect }) => suspect)) return [advice, ...edits];
  const exact = ['Memory', 'Cpu', ...(facts.status.investigation?.fullClaims[0] ? ['Volume'] : [])];
  return reached.some(({ type }) => exact.includes(type))
    ? edits
    : [...edits, (facts.status.source ? null : afterFailedRaise(facts)) ?? advice];
};

const suspensionStep = ({ status: { suspension } }: IncidentFacts): Step | null =>
  suspension === undefined
    ? null
    : {
        text: `${suspension.held}. To resume sooner, even with the bad release, run the ${suspension.resumeCommand.split(' ', 2).join(' ')} command`,
        commands: [suspension.resumeCommand],
      };

/** The advice on the cause would be the refused fix: half of a deploy, or a change while data is at risk. A commit is a whole deploy. */
const replacesAdvice = ({ status: { manualStep, reason, source } }: IncidentFacts): boolean =>
  manualStep !== undefined &&
  (reason === 'TargetBusy' ||
    (source === undefined && (reason === 'NoWayBack' || reason === 'OwnedByGit')));

/** A restart or an undo ends a failure, but leaves its cause in the code or in the manifests. */
const afterCure = (facts: IncidentFacts, cure: HealingAction | undefined, program: string) => {
  const { concurrency, source } = facts.status;
  if (cure?.status?.suspension?.reason === 'FixedInGit') return [];
  if (cure?.status?.changeReturned) return [{ text: cure.status.changeReturned.message }];
  if (cure === undefined || !isUndo(actionIdOf(cure)) || cure.spec.revert?.takesBack)
    return [concurrency ? causeStep(facts, program) : null, codeStep(facts)];
  const what =
    (cure.spec.revert ?? facts.status).deploy?.origin?.kind === 'Helm'
      ? 'values or the chart'
      : 'manifest';
  const isDeletion = !cure.spec.revert?.deploy && cure.spec.revert?.fields?.[0]?.path === '*';
  const text = isDeletion
    ? `find out what deleted ${objectText(cure)}, or it may happen again`
    : `correct the ${what} of ${objectText(cure)}, or the next deploy may repeat the change`;
  return [source ? causeStep(facts, program) : { text }, cure.spec.revert ? null : codeStep(facts)];
};

const investigation = ({ metadata, spec, status }: IncidentFacts, text: string): Step => {
  const { apiVersion, kind, name } = spec.subject.workload;
  const target =
    apiVersion === 'apps/v1' ? `${kind.toLowerCase()}/${name}` : status.current?.pod.name;
  return { text, commands: target ? [`kubectl logs ${target} -n ${metadata.namespace}`] : [] };
};

/** The advice on a cause is the fix by hand. That is wrong while Homeostat makes it, and once it is made. */
const duringAction = (facts: IncidentFacts, program: string): readonly (Step | null)[] | null => {
  const { harm, state, manualStep: manual, suspension } = facts.status;
  const action = facts.actions.findLast(isOpen) ?? lastAction(facts);
  if (isLeak(facts) || state === 'Escalated' || manual || suspension) return null;
  if (harm?.recoveredAt !== undefined) {
    const cure = action && isApplied(action) ? action : undefined;
    const steps = [lastingEdit(facts), ...afterCure(facts, cure, program)];
    return steps.some(Boolean) ? steps : [{ text: 'Nothing: the symptoms have ended' }];
  }
  if (action === undefined || !isOpen(action) || action.spec.mode === 'DryRun') return null;
  if (isAwaitingApproval(action))
    return [{ text: 'wait for the block to end, or remove its reason' }];
  const willAsk = phaseOf(action) === 'Planned' && action.spec.mode === 'Approve';
  return [
    lastingEdit(facts) ?? {
      text: willAsk ? 'expect a request for approval' : 'nothing yet: wait for the result',
    },
  ];
};

/** An undo that was rejected, or did not help, is not advised again. */
const afterUndo = (facts: IncidentFacts): Step | null => {
  const action = lastAction(facts);
  if (action === undefined || !isUndo(actionIdOf(action)) || isLeak(facts)) return null;
  if (phaseOf(action) === 'Rejected')
    return investigation(
      facts,
      'the change stays, so deploy a fix, unless the failures are intended',
    );
  const isStillBlamed =
    isCausedByChange(facts.status.diagnosis?.cause?.kind) && !facts.status.suspension;
  return (action.status?.reason === 'Ineffective' || isUndoneInVain(facts)) && isStillBlamed
    ? investigation(facts, 'look for another cause, beginning with the logs')
    : null;
};

/** A workload still fails with the deploy, so what was undone of it was not enough. */
const restOfDeploy = ({ status: { harm, deploy } }: IncidentFacts): Step | null => {
  const { type, workload } = harm?.remaining ?? {};
  if (type !== 'KeptDeploy') return null;
  return {
    text: `bring ${workload} back too: ${deploy?.undo?.purpose ?? 'deploy the whole previous version'}`,
    commands: deploy?.undo ? [deploy.undo.command] : [],
  };
};

const toLetItAct = ({ isWatchOnly }: Reading, program: string): Step => ({
  text: `to let Homeostat act, ${isWatchOnly ? `install it with \`${program} setup\`` : 'set the mode to Approve or Auto'}`,
});

const openSteps = (facts: IncidentFacts, reading: Reading, program: string) => {
  const decision = decisionStep(facts, reading, program);
  const code = codeStep(facts);
  // A decision is urgent, and other advice would distract from it.
  if (decision !== null) return [decision, facts.status.needsCodeFixSince ? code : null];
  const rest = restOfDeploy(facts);
  if (rest !== null) return [rest];
  const during = duringAction(facts, program);
  if (during !== null) return during;
  if (facts.status.reason === 'Overloaded') return [{ text: 'nothing yet: wait for the new pods' }];
  const isSimulated = facts.status.reason === 'DryRunPassed';
  const { manualStep: own, quorum } = facts.status;
  // The further steps of a group can lose more. They are shown with its members.
  const [first, ...further] = quorum?.manualSteps ?? [];
  return [
    own === undefined ? killStep(facts, reading) : manualStep(own),
    undoStep(facts),
    ...withLimits(
      facts,
      groupStep(facts, program) ??
        (replacesAdvice(facts) ? null : (afterUndo(facts) ?? causeStep(facts, program))),
    ),
    first === undefined ? null : manualStep(first),
    further.length === 0
      ? null
      : { text: `the first command shows ${counted(further.length, 'further step')}` },
    suspensionStep(facts),
    code,
    isSimulated ? toLetItAct(reading, program) : null,
  ];
};

const closedSteps = (facts: IncidentFacts, program: string) => {
  const { outcome, reason } = facts.status;
  if (certainOutcome(facts.status) === 'NoLongerObserved')
    return [{ text: 'it is not known to be over: if the workload still runs, check it yourself' }];
  if (reason === 'LeveledOff' && facts.status.manualStep)
    return [manualStep(facts.status.manualStep)];
  const lasting = lastingEdit(facts);
  if (lasting !== null) return [lasting];
  if (outcome === undefined ? reason !== 'Effective' : outcome !== 'Healed') return [];
  return afterCure(
    facts,
    facts.actions.findLast((each) => ['Verifying', 'Succeeded'].includes(phaseOf(each))),
    program,
  );
};

const stepsOf = (facts: IncidentFacts, reading: Reading, program: string) => {
  const [namespace, name] = facts.status.foldedInto?.split('/') ?? [];
  if (name !== undefined) {
    const command = `${program} explain incident/${name} -n ${namespace}`;
    return [{ text: 'follow the Incident that covers this problem', commands: [command] }];
  }
  if (facts.status.state === 'Resolved') return closedSteps(facts, program);
  const cause = causingObject(facts.status);
  if (cause === undefined) return openSteps(facts, reading, program);
  const text = `no change of this workload helps: ${cause.shared ? 'whoever runs the cluster must repair' : 'follow the Incident of'} ${cause.kind} ${cause.name}`;
  return [{ text }, decisionStep(facts, reading, program), suspensionStep(facts)];
};

/** `kubectl rollout` does not know Helm's revisions. This only reads too: a rollback may have been refused for good reason. */
const ownersCommand = (command: string, { status: { deploy } }: IncidentFacts): string => {
  const { origin, objects = [] } = deploy ?? {};
  const namesDeployedObject = objects.some(({ kind, name }) =>
    command.startsWith(`kubectl rollout history ${kind.toLowerCase()}/${name} `),
  );
  return namesDeployedObject && origin?.kind === 'Helm'
    ? `helm history ${origin.name} -n ${origin.namespace}`
    : command;
};

/** Says what to do, and gives the commands apart, so that they can be copied. */
export const todoOf = (facts: IncidentFacts, reading: Reading, program: string) => {
  const steps = stepsOf(facts, reading, program).filter((each): each is Step => each !== null);
  const edits = steps.some(({ commands }) => commands?.some(takesFields));
  if (edits && isDeployedByHelm(facts.status)) steps.push({ text: HELM_CONFLICT });
  const otherwise = facts.status.state === 'Resolved' ? 'Nothing.' : 'Check the workload.';
  const { runbookUrl, state } = facts.status;
  // A full stop would become part of the link.
  const link = runbookUrl && state !== 'Resolved' ? ` The alert's runbook: ${runbookUrl}` : '';
  return {
    todo: (sentences(...steps.map(({ text }) => text)) || otherwise) + link,
    commands: steps.flatMap(({ commands = [] }) =>
      commands.map((each) => ownersCommand(each, facts)),
    ),
  };
};
