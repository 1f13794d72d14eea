// SPDX-License-Identifier: Apache-2.0
/** A leader whose pod is about to end hands over while the group is Healthy, so that no election is needed. */
import type { Incident } from '../../../api/incident.ts';
import {
  type PodFacts,
  REVISION_LABEL,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { Move } from '../../../theory/quorum/planner.ts';
import type { GroupView } from './view.ts';

/** A transfer of the leadership. */
export interface WantedMove extends Move {
  /** Missing: it cures a partition. */
  readonly why?: string;
  /** Why it needs approval even in mode Auto. */
  readonly caution?: string;
  /** What is not accounted for. It is part of `caution`, and an approval counts only while it stays the same. */
  readonly atStake?: string;
}

/** A transfer, or why none would help; neither: none is needed. */
export interface MoveProposal {
  readonly move?: WantedMove;
  readonly blockedBy?: Why;
}

/** The facts that show that a pod is about to terminate. */
export interface HandoverFacts {
  readonly workload: WorkloadFacts;
  readonly pods: readonly PodFacts[];
  /** Open Incidents about the group's pods. If transfers are really sent, only those of policies in an acting mode. */
  readonly incidents: readonly Incident[];
}

const ordinalOf = ({ name }: PodFacts): number => Number(name.split('-').at(-1));

/** A partition counts from `ordinals.start`, which in a Healthy group is the lowest ordinal. */
const isOutdated = (pod: PodFacts, { workload: { update }, pods }: HandoverFacts): boolean =>
  update.mode === 'Rolling' &&
  ![pod.labels[REVISION_LABEL], ''].includes(update.revision) &&
  ordinalOf(pod) - Math.min(...pods.map(ordinalOf)) >= update.partition;

/** The move that a coming restart calls for, and why; `null`: none. */
export const handoverOf = (
  { sight: { leader, voters }, course }: GroupView,
  facts: HandoverFacts,
): WantedMove | null => {
  const { pods, incidents } = facts;
  const pod = pods.find(({ name }) => name === leader?.name);
  // Healthy: every voter has caught up and reaches every other.
  if (
    !course.isSteady ||
    course.finding.verdict !== 'Healthy' ||
    leader === null ||
    pod === undefined
  )
    return null;
  const about = ({ uid }: PodFacts) =>
    incidents.filter(({ spec }) => spec.subject.pod?.uid === uid);
  const problemCountOf = (each: PodFacts): number =>
    about(each).length + Number(isOutdated(each, facts));
  const successors = pods
    .filter(
      (each) =>
        each !== pod &&
        each.ready &&
        !each.deleting &&
        voters.some(({ name }) => name === each.name),
    )
    .toSorted((a, b) => problemCountOf(a) - problemCountOf(b) || a.name.localeCompare(b.name));
  const to = (successor: PodFacts | undefined, why: string) =>
    successor === undefined
      ? null
      : {
          from: pod.name,
          to: successor.name,
          term: leader.term,
          starved: [],
          why: `${pod.name} ${why}`,
        };
  if (pod.deleting) return to(successors[0], 'is being deleted');
  const waiting = incidents.find(({ status }) => status?.leaderToMove === pod.name);
  if (waiting !== undefined)
    return to(successors[0], `is to be restarted for Incident ${waiting.metadata.name}`);
  return isOutdated(pod, facts)
    ? to(
        successors.find((each) => !isOutdated(each, facts)),
        'will be restarted by the rollout',
      )
    : null;
};
