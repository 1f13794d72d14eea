// SPDX-License-Identifier: Apache-2.0
/**
 * Words the approval request of a revert: what it restores, and the risks to weigh. A quarantine or a kill switch looks
 * exactly like a fault, so a revert always asks, unless the step waives the reasons.
 */

import {
  because,
  type Clause,
  type Clauses,
  clausesText,
  note,
  present,
} from '../../../../../base/domain/actions/approval-case.ts';
import { readyReplicasIn } from '../../../../../base/domain/actions/healing.ts';
import { RESTARTED_BY } from '../../../../../base/domain/cluster/marks.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { whyStateful } from '../../../../safety/pod-data.ts';
import { undoStep, undoWhole } from '../../../diagnose/changes/owner-command.ts';
import { risksOf } from '../risks.ts';
import { exposureWarnings, settingsWarnings, unknownExposure } from './exposure.ts';
import { fieldsText, writtenFields } from './fields.ts';
import { gitNote } from './git.ts';
import {
  editsOf,
  evictsStuckPods,
  liveOf,
  needsRestart,
  predict,
  type RevertInput,
  replacesPods,
  restarts,
  workloadsOf,
} from './pods.ts';
import { writer } from './way-back.ts';

/** `reason`: the longest text that a HealingAction stores. `fields`: the part of it that the field names always get. */
const MAX_LENGTH = { reason: 960, fields: 200 } as const;

/** The earlier HealingActions for the same values. */
export const earlierReverts = ({ history, record, revert }: RevertInput) =>
  history.filter(({ name, digest }) => name !== record.name && digest === revert?.digest);

/**
 * Says what to do about Helm, which does not learn of a revert and keeps the bad values in its release. Returns
 * `undefined` if Helm did not make the deploy.
 */
const helmNote = (facts: RevertInput): string | undefined => {
  const { deploy, helm } = facts.revert ?? {};
  if (deploy?.origin?.kind !== 'Helm' || helm) return undefined;
  const goBack = undoWhole(undoStep(deploy, facts.workload.ref.namespace));
  return `Helm keeps the changed values, and may record the upgrade as deployed. Before the next upgrade, ${goBack}`;
};

/** Words a clause with the names of the workloads that pass `test`; `false` if none does. */
const aboutWorkloads = (
  facts: RevertInput,
  test: (each: RevertInput) => boolean,
  text: (names: string) => string,
) => {
  const names = workloadsOf(facts)
    .filter(test)
    .map(({ workload }) => workload.ref.name);
  return names.length > 0 && text(nameList(names));
};

/** Whether the revert leaves a serving workload without any Ready pod for a while. */
const isInterrupted = (facts: RevertInput): boolean => {
  const [readyNow, readyAtWorst] = predict(facts).map(readyReplicasIn);
  return readyNow !== 0 && readyAtWorst === 0;
};

/** Says what happens to the pods: Homeostat restarts them, the user has to, or a restored template replaces them. */
const consequencesOf = (facts: RevertInput) => [
  aboutWorkloads(
    facts,
    restarts,
    (names) => `the pods of ${names} are replaced, by the annotation ${RESTARTED_BY}`,
  ),
  aboutWorkloads(
    facts,
    (each) => needsRestart(each) && !restarts(each) && !evictsStuckPods(each),
    (names) => `restart ${names} yourself afterwards`,
  ),
  aboutWorkloads(
    facts,
    (each) => replacesPods(each) && !needsRestart(each),
    (names) => `the pods of ${names} are replaced`,
  ),
];

/**
 * Collects the risks that rule out an automatic revert, each text once.
 * @param earlier the name of a HealingAction that has reverted the same values
 */
const doubtsOf = (facts: RevertInput, earlier: string | undefined): readonly Clause[] => {
  // Earlier versions of Homeostat stored a doubt as plain text, without a reason.
  const proposed = present(
    (facts.revert?.doubts ?? []).map((each) =>
      typeof each === 'string' ? because('PartialUndo', each) : each,
    ),
  );
  const all = present([
    ...risksOf(writer, facts),
    because(
      'ChangeRepeated',
      earlier && `the change came back after HealingAction ${earlier} had reverted it`,
    ),
    because(
      'DataAtRisk',
      aboutWorkloads(
        facts,
        (each) => (replacesPods(each) || evictsStuckPods(each)) && each.peers.some(whyStateful),
        (names) => `the pods of ${names} may hold data`,
      ),
    ),
    ...editsOf(facts).flatMap((each) => settingsWarnings(each, liveOf(facts, each))),
    ...proposed,
  ]);
  return [...new Map(all.map((each) => [each.text, each])).values()];
};

/** The opening clause of the request. */
const openingOf = ({ revert }: RevertInput): Clause =>
  revert?.takesBack
    ? { reason: 'EarlierFix', text: `${revert.summary}, so this takes it back` }
    : {
        reason: 'UndoesDeploy',
        text: `${revert?.summary} before the failure, but that may have been intended`,
        brief: 'the change may have been intended',
      };

/** Returns the clauses of the approval request. */
export const whyAsk = (facts: RevertInput): Clauses => {
  const { revert } = facts;
  const earlier = earlierReverts(facts).findLast(
    ({ actedAtMs, phase }) => actedAtMs !== null && phase !== 'Blocked',
  );
  const { true: intended = [], false: doubts = [] } = Object.groupBy(
    doubtsOf(facts, earlier?.name),
    ({ reason }) => String(reason === 'MayBeIntended'),
  );
  // A text that is too long is truncated at its end, so the risks come first.
  const rest = [
    because(
      'ServiceGap',
      aboutWorkloads(facts, isInterrupted, (names) => `no pod of ${names} is Ready meanwhile`),
    ),
    because('GitConsent', gitNote(facts)),
    ...doubts,
    ...[...(revert?.notes ?? []), ...consequencesOf(facts), helmNote(facts)].map(note),
  ];
  const exposure = [
    ...editsOf(facts).flatMap((each) => exposureWarnings(each, liveOf(facts, each))),
    unknownExposure(facts),
    ...intended,
  ];
  const maxFieldsLength = Math.max(
    MAX_LENGTH.fields,
    MAX_LENGTH.reason - clausesText([...exposure, ...rest]).length,
  );
  const fields = fieldsText(writtenFields(editsOf(facts), revert?.key ?? ''), maxFieldsLength);
  const plan: Clause = { text: `the revert restores ${fields}`, isPlan: true };
  const opening = openingOf(facts);
  // If the request is too long, the opening keeps its reason but loses its text: the Incident lists the changes too.
  const fits = clausesText([...exposure, opening, plan, ...rest]).length <= MAX_LENGTH.reason;
  return [...exposure, fits ? opening : { ...opening, text: '' }, plan, ...rest];
};
