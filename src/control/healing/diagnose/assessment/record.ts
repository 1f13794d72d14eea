// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident shows the diagnosis of the current evidence. This has the only reasons to show an earlier one, and
 * all but the first end when the harm outlasts its cause. Pure.
 */
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isOfChange, isShared } from '../../../../base/domain/disturbance.ts';
import { withoutNumbers } from '../../../../kubernetes/client/write-status.ts';
import { isLeftOver } from '../../../incidents/text/diagnosis.ts';
import type { FaultCase } from '../causes/cases.ts';
import { isFading } from '../causes/problems.ts';
import type { Stage } from './stage.ts';

/** With these checks, a verdict says only that the pods of a release cannot be compared, as when they are gone. */
const WITHOUT_CONTRAST: readonly string[] = ['EvidenceDue', 'NoContrast', 'NotCompared'];

interface Choice {
  readonly current: IncidentDiagnosis;
  readonly recorded: IncidentDiagnosis;
  readonly found: FaultCase;
  readonly stage: Stage;
  /** The recorded cause is an edit that is not in the log of this process. */
  readonly isInherited?: boolean;
  /** A rollout is replacing the pods of the recorded cause. */
  readonly isInFlux?: boolean;
  /** A trial is doing so, and its pods must not count as evidence. */
  readonly isOnTrial?: boolean;
}

/** 2: it knows why the fault began. 1: where it is, or the release that it came with. Less: it is a guess. */
const depthOf = ({ cause, doubt, release }: IncidentDiagnosis): number => {
  if (isShared(cause?.kind) || (isOfChange(cause?.kind) && doubt === undefined)) return 2;
  if (release || cause?.fact || (doubt === undefined && cause?.kind !== 'Silent')) return 1;
  return isOfChange(cause?.kind) || doubt === undefined ? 0.5 : (cause?.percent ?? 0) / 200;
};

const hasNewVerdict = ({ current: { release }, recorded }: Choice): boolean =>
  release !== undefined &&
  !WITHOUT_CONTRAST.includes(release.check) &&
  (recorded.release !== undefined || recorded.cause?.kind === 'Rollout');

const isConfirmedElsewhere = ({ current, recorded }: Choice): boolean =>
  current.doubt === undefined &&
  [recorded.cause, ...recorded.chain].every((each) => each?.name !== current.cause?.name);

const FROZEN = {
  /** Only the alarm is left. */
  Ended: ({ found }) => isFading(found.symptoms),
  /** An action is judged by the diagnosis that led to it. Only its doubt may still be settled. */
  Acted: (choice) => {
    const { stage, current, recorded } = choice;
    const isSettled =
      current.doubt === undefined &&
      !(isOfChange(recorded.cause?.kind) && isLeftOver(current.cause?.kind ?? ''));
    return (
      stage === 'settled' &&
      (recorded.doubt === undefined ||
        choice.isOnTrial === true ||
        !(isSettled || hasNewVerdict(choice)))
    );
  },
  /** Only an earlier leader has seen the cause. */
  Inherited: ({ isInherited, stage, current }) =>
    isInherited === true && stage !== 'refuted' && current.release?.verdict !== 'Cause',
  /** The cause is still live, but the pods or the onset that showed it are out of sight. */
  OutOfSight: (choice) =>
    choice.stage !== 'refuted' &&
    depthOf(choice.current) < (choice.isInFlux ? 2 : depthOf(choice.recorded)) &&
    !hasNewVerdict(choice) &&
    !isConfirmedElsewhere(choice),
} satisfies Record<string, (choice: Choice) => boolean>;

const claimOf = ({ cause, doubt, release }: IncidentDiagnosis): string =>
  [cause?.name, cause?.kind, doubt === undefined, release?.template, release?.check].join('/');

/** Values change all the time, so the text about the same cause is written again only with more to show. */
const isWorthAWrite = ({ current, recorded, found, stage, isInherited }: Choice): boolean => {
  if (isInherited || stage === 'settled' || isFading(found.symptoms)) return false;
  const gain = (current.cause?.percent ?? 0) - (recorded.cause?.percent ?? 0);
  const more = current.symptoms.length - recorded.symptoms.length;
  if (gain > 0 || (found.outage && current.evidence[0]?.text !== recorded.evidence[0]?.text))
    return true;
  const showsMore =
    stage === 'early' && gain === 0 && current.evidence.length >= recorded.evidence.length;
  const wordsOf = ({ doubt = '', evidence }: IncidentDiagnosis) =>
    [doubt, ...(showsMore ? evidence : []).map(({ text }) => text)].map(withoutNumbers);
  const known = wordsOf(recorded);
  return (
    more >= 0 &&
    ((gain === 0 && more > 0) || wordsOf(current).some((each) => !known.includes(each)))
  );
};

export const shownOf = (choice: Choice): IncidentDiagnosis => {
  const { current, recorded } = choice;
  const isKept =
    claimOf(current) === claimOf(recorded)
      ? !isWorthAWrite(choice)
      : Object.values(FROZEN).some((holds) => holds(choice));
  return isKept ? recorded : current;
};
