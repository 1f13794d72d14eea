// SPDX-License-Identifier: Apache-2.0
/** What the probes of a group have shown so far, and how that is presented to users and to the guards. */
import {
  emptyObservation,
  type QuorumObservation,
  type Replication,
} from '../../../analysis/quorum/observation.ts';
import { memberStatusOf, OBSERVED_CONFIDENCE } from '../../../analysis/quorum/replication.ts';
import type { QuorumTarget } from '../../../api/quorum.ts';
import type { QuorumGroupStatus } from '../../../api/quorum-group.ts';
import { MAX_ADVICE } from '../../../api/replication.ts';
import type {
  GroupStanding,
  ReplicationStanding,
} from '../../../base/domain/cluster/group-standing.ts';
import type { MonoMs, UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  classify,
  confidenceIn,
  type Finding,
  type Verdict,
  votersIn,
} from '../../../theory/quorum/classify.ts';
import { type Course, follow, NO_COURSE, UNSETTLED } from '../../../theory/quorum/course.ts';
import { followStalls, NO_STALLS, type Stalls, withStalls } from '../../../theory/quorum/stalls.ts';
import { UNKNOWN_ABILITIES } from '../../../theory/replication/abilities.ts';
import { allHaveCaughtUp } from '../../../theory/replication/plan.ts';
import { whileForming } from './forming.ts';

/** An older probe is stale. */
const FRESH_MS = 10_000;
const BLIND: readonly Verdict[] = [
  'ObserverPartition',
  'ObserverSuspect',
  'MinorityView',
  'Unknown',
];
const CUT: readonly Verdict[] = ['Partial', 'Asymmetric', 'Isolated', 'NoMajority'];
const WITHOUT_MAJORITY: readonly Verdict[] = ['NoMajority', 'MinorityView'];
const SPLIT: readonly Verdict[] = ['Isolated', ...WITHOUT_MAJORITY];

/** The newest probe, and the history that led to it. */
export interface GroupView {
  readonly sight: QuorumObservation;
  readonly course: Course;
  readonly stalls: Stalls;
  /** The members that were serving at the last steady probe. */
  readonly serving: readonly string[];
  /** Since when each serving member has been serving without interruption. */
  readonly servesSinceMs: ReadonlyMap<string, MonoMs>;
  /** When it was last seen in separate parts; absent: not since it was Healthy. */
  readonly splitMs?: MonoMs | undefined;
  /** Likewise, when no majority was last in sight. */
  readonly withoutMajorityMs?: MonoMs | undefined;
  readonly probedMs: MonoMs;
}

/** The view before the first probe. */
export const NO_VIEW: GroupView = {
  sight: emptyObservation(UNSETTLED.summary),
  course: NO_COURSE,
  stalls: NO_STALLS,
  serving: [],
  servesSinceMs: new Map(),
  probedMs: Number.NEGATIVE_INFINITY,
};

/** Returns the view, or an empty one if its last probe is too old to rely on. */
export const currentOf = (view: GroupView, nowMs: MonoMs): GroupView =>
  nowMs - view.probedMs < FRESH_MS ? view : NO_VIEW;

/** Adds a probe to the view. After a gap, the history starts again. */
export const withProbe = (
  view: GroupView,
  sight: QuorumObservation,
  { nowMs, probedMs }: { readonly nowMs: UnixMs; readonly probedMs: MonoMs },
  isForming: boolean,
): GroupView => {
  const before = currentOf(view, probedMs);
  const stalls = isForming ? NO_STALLS : followStalls(before.stalls, sight, nowMs);
  const found = sight.replication?.finding ?? withStalls(classify(sight), sight, stalls);
  const course = follow(before.course, sight, nowMs, isForming ? whileForming(found) : found);
  const { verdict } = course.isSteady ? course.finding : UNSETTLED;
  return {
    ...(verdict !== 'Healthy' && {
      splitMs: SPLIT.includes(verdict) ? probedMs : before.splitMs,
      withoutMajorityMs: WITHOUT_MAJORITY.includes(verdict) ? probedMs : before.withoutMajorityMs,
    }),
    sight,
    course,
    stalls,
    probedMs,
    servesSinceMs: new Map(
      votersIn(sight, 'Serving').map((name) => [name, before.servesSinceMs.get(name) ?? probedMs]),
    ),
    serving: course.isSteady ? votersIn(sight, 'Serving') : view.serving,
  };
};

/** Returns whether the network between the members is partitioned. */
export const isPartitioned = ({ course }: GroupView): boolean =>
  CUT.includes(course.finding.verdict);

/** After a partition ends, most connections resume within this time. Clients do not wait for the last one. */
const REJOIN_MS = 30_000;

/** Returns whether the majority has only just come back, so that the other members may still follow. */
export const isRejoining = ({
  withoutMajorityMs = -Infinity,
  probedMs,
  course,
}: GroupView): boolean =>
  probedMs - withoutMajorityMs < REJOIN_MS && !WITHOUT_MAJORITY.includes(course.finding.verdict);

/** Adds the mismatch to the summary of a finding. Its remedy is left out while a repair is doing the same. */
export const summaryOf = ({ summary, mismatch }: Finding, hasRemedy = true): string =>
  mismatch === undefined
    ? summary
    : `${summary}; ${mismatch.problem}${hasRemedy ? `: ${mismatch.remedy}` : ''}`;

const replicationStandingOf = ({
  progress,
  finding,
  manualSteps,
}: Replication): ReplicationStanding => {
  const { members, minReady, handover } = progress;
  const [step] = finding.verdict === 'Healthy' ? manualSteps : [];
  return {
    minReady,
    synchronous: members.flatMap(({ name, isSynchronous }) => (isSynchronous ? name : [])),
    withoutPersistence: members.flatMap(({ name, isPersistent }) =>
      isPersistent === false ? name : [],
    ),
    handover: step && { command: step.command, loses: step.loses },
    noFailover: progress.cannotFailOver,
    canMoveLeader: handover.safety !== 'manual',
  };
};

const lacksOnlyFailover = (
  { sight: { replication }, course }: GroupView,
  replicas: number,
): boolean =>
  course.isSteady &&
  replication?.finding.verdict === 'CannotFailOver' &&
  replication.progress.members.length >= replicas &&
  allHaveCaughtUp(replication.progress);

/** Summarizes the group for guards and invariants. */
export const standingOf = (
  view: GroupView,
  nowMs: MonoMs,
  target: QuorumTarget,
  replicas: number,
): GroupStanding => {
  const current = currentOf(view, nowMs);
  const { sight, course, serving } = current;
  const isAllowed = target.allowWithoutFailover === true && lacksOnlyFailover(current, replicas);
  const isHealthy = course.finding.verdict === 'Healthy';
  const finding = isHealthy && !course.isSteady ? UNSETTLED : course.finding;
  const { verdict } = finding;
  const isBlind = BLIND.includes(verdict) && !finding.isOnlyMismatch;
  const inProgress = sight.replication?.progress.inProgress;
  return {
    text: `${verdict} (${summaryOf(finding, false)})${inProgress ? `, but ${inProgress}` : ''}`,
    isCalm: (verdict === 'Healthy' || isAllowed) && inProgress === undefined,
    ...(sight.replication && { replication: replicationStandingOf(sight.replication) }),
    leader: sight.leader?.name,
    voters: sight.voters.map(({ name }) => name),
    serving: isBlind || sight.doubt !== null ? null : serving,
  };
};

/** From 0 to 1. */
const confidenceOf = (sight: QuorumObservation, finding: Finding): number => {
  if (sight.replication === undefined) return confidenceIn(sight, finding);
  return BLIND.includes(finding.verdict) ? 0 : OBSERVED_CONFIDENCE;
};

/** Leaves out what a status has no room for: half a command must not be offered. */
const fitting = <Entry extends object>(entries: readonly Entry[]): Entry[] | undefined => {
  const all = entries.filter((each) => Object.values(each).every((text) => text.length <= 1024));
  return all.length === 0 ? undefined : all.slice(0, MAX_ADVICE);
};

/** Builds the advice of the status. Until the evidence settles the previous advice stays, unless it was about another primary. */
export const adviceOf = (
  { sight: { replication, leader }, course }: GroupView,
  before: QuorumGroupStatus | undefined,
) =>
  course.isSteady
    ? {
        manualSteps: fitting(
          course.finding.verdict === 'Healthy' ? [] : (replication?.manualSteps ?? []),
        ),
        dataRisks: fitting(replication?.progress.risks ?? []),
      }
    : {
        manualSteps:
          replication && leader?.name !== before?.leader ? undefined : before?.manualSteps,
        dataRisks: before?.dataRisks,
      };

/** Builds the part of the status that comes from the probes. */
export const observedStatusOf = (
  { sight, course: { finding } }: GroupView,
  isRepairing: boolean,
) => ({
  verdict: finding.verdict,
  about: [...finding.about],
  summary: summaryOf(finding, !isRepairing).slice(0, 1024),
  confidence: Math.floor(100 * confidenceOf(sight, finding)),
  leader: sight.leader?.name,
  // From the newest probe: the verdict stays Healthy for a while after the primary has gone.
  ...(sight.replication && (sight.replication.finding.abilities ?? UNKNOWN_ABILITIES)),
  members: sight.voters.map((voter) => {
    const peers = (isUp: boolean) =>
      sight.matrix
        .saidBy(voter.name)
        .flatMap((each) => (each.isUp === isUp ? each.to : []))
        .toSorted();
    return {
      ...voter,
      reaches: peers(true),
      misses: peers(false),
      note: sight.notes?.get(voter.name)?.slice(0, 1024),
      replication: sight.replication && memberStatusOf(sight.replication.progress, voter.name),
    };
  }),
});
