// SPDX-License-Identifier: Apache-2.0
/**
 * The checks that must pass before an undo writes, in order. The first that objects gives the refusal, with its manual
 * step. Only evidence refuses: a guess is a reason to ask, in `risks.ts`. A check with the reason `NotCorroborated` or
 * `TargetBusy` is a wait.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { workloadText } from '../../../safety/object-names.ts';
import { afterMigration } from '../../diagnose/changes/owner-command.ts';
import { lostLimit, outgrownLimit } from '../../diagnose/release/lost-limit.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { baselineMissing, suspensionChanged } from '../../execute/shared/suspend.ts';
import { awaitedJob, provenMigration } from './data/changed-data.ts';
import { withTimeToUpgrade } from './data/data-upgrade.ts';
import { missingDependencies } from './dependencies.ts';
import { notOverwritten } from './overwritten.ts';
import { refusedLogin } from './refused-login.ts';
import { type OwnChecks, onEveryWorkload, type Part, type Writer } from './writer.ts';

/** Makes a sentence of a clause that follows the name of the workload. */
export const aboutWorkload = (
  { workload }: ActionFacts,
  clause: string | false | null | undefined,
): string | null => (clause ? `${workloadText(workload.ref)} ${clause}` : null);

/** The pods that an undo stops. Those that may be converting data get more time to start. */
export const stoppedBy = (part: Part | undefined) =>
  part ? withTimeToUpgrade(part.undo).filter(part.stops) : [];

/** Whether a new pod has become Ready since the request was made, after exits that harmed no request. */
const hasStartedAfterAll = ({ undo }: Part, { release, history, record }: ActionFacts): boolean => {
  const requestedMs = history.find(({ name }) => name === record.name)?.createdAtMs ?? Infinity;
  const readyMs = release?.startupExits?.firstReadyMs ?? 0;
  return readyMs > requestedMs && undo.peers.filter(undo.isNew).some(serves);
};

/** Wraps a check of the part in one workload, which passes if there is none. */
const aboutPart =
  <Params>(
    { partOf }: Writer<Params>,
    clauseOf: (part: Part, facts: ActionFacts<Params>) => string | false | null | undefined,
  ) =>
  (facts: ActionFacts<Params>) => {
    const part = partOf(facts);
    return aboutWorkload(facts, part && clauseOf(part, facts));
  };

/** These come before any check whose advice is the deploy tool's undo, which would harm the data just as well. */
const checksOnData = <Params>(writer: Writer<Params>): readonly Precondition<Params>[] => {
  type Facts = ActionFacts<Params>;
  const onAll = (check: Precondition<Params>) => onEveryWorkload(writer, check);
  const migrator = (facts: Facts) => {
    const part = writer.partOf(facts);
    return part && provenMigration(part, facts);
  };
  return [
    ...dataPreconditions(
      (facts: Facts) => stoppedBy(writer.partOf(facts)),
      (facts) => writer.partOf(facts)?.undo,
    ).map(onAll),
    onAll({
      title: 'Has no migration run, and no known database on a new image?',
      reason: 'NoWayBack',
      objection: (facts) => {
        const name = migrator(facts);
        return aboutWorkload(
          facts,
          name &&
            `was released with ${name}, which may have migrated its data, so the previous version may not work any more: deploy a fix`,
        );
      },
      manualStep: (facts) =>
        afterMigration(
          migrator(facts) ?? '',
          writer.stepOfOwner(facts),
          facts.workload.ref.namespace,
        ),
    }),
    {
      // Only the failing workload can show that it fails despite the Jobs. One that works has nothing to wait for.
      title: 'Have the Jobs of the release ended or failed, and have its pods failed since?',
      reason: 'NotCorroborated',
      objection: aboutPart(writer, (part, facts) => {
        const why = awaitedJob(part, facts);
        return why && `keeps its deploy for now: ${why}`;
      }),
    },
  ];
};

export const checksOf = <Params>(
  writer: Writer<Params>,
  own: OwnChecks<Params>,
): readonly Precondition<Params>[] => {
  const onAll = (check: Precondition<Params>) => onEveryWorkload(writer, check);
  const loginObjection = aboutPart(
    writer,
    ({ undo, changesLogin }, facts) => !changesLogin && refusedLogin(undo, facts),
  );
  return [
    onAll(notOverwritten),
    ...own.plan,
    {
      title: 'Has no new pod become Ready since the request was made?',
      reason: 'SignalCleared',
      objection: aboutPart(
        writer,
        (part, facts) =>
          hasStartedAfterAll(part, facts) && 'needs no undo: a new pod has become Ready after all',
      ),
    },
    {
      title:
        'Is more wrong with the new pods than a wait for a node, a volume or a readiness gate, crashes on a new node, or the loss of a raised limit?',
      reason: 'NoWayBack',
      objection: aboutPart(writer, ({ undo }, facts) => {
        const why = writer.outsideCause(facts) ?? lostLimit(undo);
        return why && `keeps its deploy, because ${why}`;
      }),
    },
    ...checksOnData(writer),
    onAll({
      title: 'Would no pod get back a memory limit that had to be raised?',
      reason: 'NoWayBack',
      objection: aboutPart(writer, ({ undo }) => {
        const why = outgrownLimit(undo);
        return why && `keeps its deploy, because ${why}`;
      }),
      manualStep: ({ workload: { ref } }) => ({
        purpose: 'deploy a fix, or the previous version with the present memory limit',
        command: `kubectl describe ${ref.kind.toLowerCase()}/${ref.name} -n ${ref.namespace}`,
        loses: 'nothing',
      }),
    }),
    {
      title: 'If logins are refused: could what goes back change that?',
      reason: 'NoWayBack',
      // It is enough that the previous template of one workload may help.
      objection: (facts) => {
        const objections = writer
          .workloadsOf(facts)
          .map((each) => loginObjection({ ...each, diagnosed: facts.diagnosed }));
        return objections.includes(null) ? null : (objections[0] ?? null);
      },
      manualStep: writer.wholeDeployStep,
    },
    ...own.reach,
    onAll({
      title:
        'Does everything that only a previous template refers to still exist, or is it restored?',
      reason: 'NoWayBack',
      objection: aboutPart(writer, ({ needs }, facts) => missingDependencies(needs, facts)),
      manualStep: writer.wholeDeployStep,
    }),
    ...own.last,
    {
      title: 'Is what would be suspended still as it was when the undo was planned?',
      reason: 'TargetChanged',
      objection: (facts) => aboutWorkload(facts, suspensionChanged(writer.suspendable(facts))),
    },
    {
      title: 'Before a suspension: has the Incident recorded what the deploy was made from?',
      reason: 'FactMissing',
      objection: (facts) => aboutWorkload(facts, baselineMissing(writer.suspendable(facts))),
    },
  ];
};
