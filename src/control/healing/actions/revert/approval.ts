// SPDX-License-Identifier: Apache-2.0
/** A quarantine or a kill switch looks exactly like a fault, so a revert asks, except in one case or by a waiver. Pure. */

import {
  because,
  type Clause,
  type Clauses,
  clausesText,
  note,
  present,
} from '../../../../base/domain/actions/approval-case.ts';
import { readyReplicasIn, serves } from '../../../../base/domain/actions/healing.ts';
import { AUTO_REVERT, RESTARTED_BY } from '../../../../base/domain/cluster/marks.ts';
import { isUndoneByAbort } from '../../../../base/domain/cluster/workload-kinds.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { nameList } from '../../../safety/object-names.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { undoStep } from '../../diagnose/changes/owner-command.ts';
import { unreadableDependencies } from '../../execute/shared/deploy/dependencies.ts';
import { nodeAtRisk } from '../../execute/shared/node-at-risk.ts';
import { addsSomething } from './edits.ts';
import { fieldsText, writtenFields } from './fields.ts';
import { gitNote } from './git.ts';
import {
  editsOf,
  hasStartedSince,
  neededByPrevious,
  needsRestart,
  predict,
  type RevertInput,
  replacesPods,
  restarts,
  scalingOf,
  workloadsOf,
} from './pods.ts';
import { risksOfGoingBack } from './taken-back.ts';

/** One exit may be a dependency that was not up yet. */
export const MIN_CRASHES = 2;

/** Of the reason in a HealingAction, and the least part of it that is left to the fields. */
const MAX_LENGTH = { reason: 960, fields: 200 } as const;

/** The pods that have not read the ConfigMap show that nothing else is wrong. */
const isAutomatic = (facts: RevertInput): boolean => {
  const { revert, peers, policyParams, workload } = facts;
  const [edit, ...others] = editsOf(facts).filter(({ checksums }) => !checksums);
  if (edit?.object.kind !== 'ConfigMap' || others.length > 0) return false;
  if (workloadsOf(facts).length > 1 || scalingOf(facts) !== undefined) return false;
  const { true: started = [], false: old = [] } = Object.groupBy(
    peers.filter(({ deleting }) => !deleting),
    (pod) => String(hasStartedSince(pod, edit.atMs)),
  );
  return (
    Object(policyParams).automatic === true &&
    textAt(revert?.live[0], 'metadata', 'annotations', AUTO_REVERT) === 'true' &&
    workload.rollout !== null &&
    workload.argo === undefined &&
    old.length > 0 &&
    old.every(({ ready }) => ready) &&
    started.every(({ ready }) => !ready) &&
    started.some(
      ({ createdAtMs, containers }) =>
        createdAtMs > edit.atMs - 1_000 &&
        containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
    )
  );
};

/** The earlier HealingActions for the same values. */
export const earlierReverts = ({ history, record, revert }: RevertInput) =>
  history.filter(({ name, digest }) => name !== record.name && digest === revert?.digest);

/** Helm waits only for readiness, so after a revert it records a failing upgrade as deployed. */
const helmNote = (facts: RevertInput, isRepeat: boolean): string | undefined => {
  const { deploy } = facts.revert ?? {};
  if (deploy?.origin?.kind !== 'Helm') return undefined;
  const command = `\`${undoStep(deploy, facts.workload.ref.namespace, isRepeat || deploy.count > 1)?.command}\``;
  const mayWait =
    facts.peers.some((pod) => serves(pod) && !hasStartedSince(pod, deploy.fromMs)) &&
    !facts.peers.every(serves);
  if (mayWait)
    return `the previous pods still serve, and Helm may be waiting: after a revert it records the upgrade as deployed, so if you can wait, let it fail instead and, unless it rolls back itself, run ${command}`;
  // Helm 3 merges on the client, and compares a custom resource only with its last manifest.
  const missesFields = editsOf(facts).some(
    ({ owners, fields, object }) =>
      owners[0]?.operation === 'Update' &&
      (fields.some(addsSomething) || isUndoneByAbort(object.kind)),
  );
  return missesFields
    ? `run ${command} before the next upgrade, which would keep some of the restored fields`
    : `Helm keeps the changed values until you correct them or run ${command}`;
};

/** Returns a clause about the workloads that pass a test. */
const about = (
  facts: RevertInput,
  test: (each: RevertInput) => boolean,
  text: (names: string) => string,
) => {
  const names = workloadsOf(facts)
    .filter(test)
    .map(({ workload }) => workload.ref.name);
  return names.length > 0 && text(nameList(names));
};

const isInterrupted = (facts: RevertInput): boolean => {
  const [now, worst] = predict(facts).map(readyReplicasIn);
  return now !== 0 && worst === 0;
};

const consequencesOf = (facts: RevertInput) => [
  about(
    facts,
    restarts,
    (names) => `the pods of ${names} are replaced, by the annotation ${RESTARTED_BY}`,
  ),
  about(
    facts,
    (each) => needsRestart(each) && !restarts(each),
    (names) => `restart ${names} yourself afterwards`,
  ),
  about(
    facts,
    (each) => replacesPods(each) && !needsRestart(each),
    (names) => `the pods of ${names} are replaced`,
  ),
];

const doubtsOf = (facts: RevertInput, earlier: string | undefined): readonly Clause[] => {
  const proposed = present(
    (facts.revert?.doubts ?? []).map((each) =>
      typeof each === 'string' ? because('PartialUndo', each) : each,
    ),
  );
  const warnsOfSecurity = proposed.some(({ reason }) => reason === 'SecurityControl');
  const all = present([
    ...present(risksOfGoingBack(facts)).filter(
      ({ reason }) => reason !== 'SecurityControl' || !warnsOfSecurity,
    ),
    because(
      'ChangeRepeated',
      earlier && `the change came back after HealingAction ${earlier} had reverted it`,
    ),
    because(
      'DataAtRisk',
      about(
        facts,
        (each) => replacesPods(each) && each.peers.some(whyStateful),
        (names) => `the pods of ${names} may hold data`,
      ),
    ),
    ...workloadsOf(facts).flatMap((each) => [
      because('NodeAgent', replacesPods(each) && nodeAtRisk(each)),
      because('PreviousUnproven', unreadableDependencies(neededByPrevious(each), each)),
    ]),
    ...proposed,
  ]);
  return [...new Map(all.map((each) => [each.text, each])).values()];
};

const leadOf = ({ revert }: RevertInput): Clause =>
  revert?.takesBack
    ? { reason: 'EarlierFix', text: `${revert.summary}, so this takes it back` }
    : {
        reason: 'UndoesDeploy',
        text: `${revert?.summary} before the failure, but that may have been intended`,
        brief: 'the change may have been intended',
      };

export const whyAsk = (facts: RevertInput): Clauses => {
  const { revert } = facts;
  const earlier = earlierReverts(facts).findLast(
    ({ actedAtMs, phase }) => actedAtMs !== null && phase !== 'Blocked',
  );
  const doubts = doubtsOf(facts, earlier?.name);
  if (doubts.length === 0 && isAutomatic(facts)) return [];
  // The end of a long text is cut, so the risks come first.
  const rest = [
    because(
      'ServiceGap',
      about(facts, isInterrupted, (names) => `no pod of ${names} is Ready meanwhile`),
    ),
    because('GitConsent', gitNote(facts)),
    ...doubts,
    ...[
      ...(revert?.notes ?? []),
      ...consequencesOf(facts),
      helmNote(facts, earlier !== undefined),
    ].map(note),
  ];
  const room = Math.max(MAX_LENGTH.fields, MAX_LENGTH.reason - clausesText(rest).length);
  const what = `the revert restores ${fieldsText(writtenFields(editsOf(facts), revert?.key ?? ''), room)}`;
  const [lead, others] = [leadOf(facts), [{ text: what, isPlan: true } as const, ...rest]];
  // The Incident lists the changes too.
  const fits = clausesText([lead, ...others]).length <= MAX_LENGTH.reason;
  return [fits ? lead : { ...lead, text: '' }, ...others];
};
