// SPDX-License-Identifier: Apache-2.0
/** Says which true problem an Incident is about. Several oracles share this. */
import type { Incident } from '../../../src/api/incident.ts';
import { NAMESPACE, START_MS, withDependencies } from '../episode.ts';
import type { Version } from '../record.ts';
import type { Run } from './oracle.ts';
import type { Scheduled } from './schedule.ts';

/** Telemetry is late, and the kubelet waits up to five minutes before it starts a container again. */
export const AFTERMATH_S = 360;

const HARMLESS = new Set(['harmless-change', 'namesake', 'forged-series']);

/** Faults that hurt for as long as they last, whichever pods there are. */
export const STEADY = new Set([
  'bad-release',
  'bad-flag',
  'bad-config-map',
  'bad-change',
  'bad-deploy',
  'dependency',
  'crash-for-hours',
  'outage',
  'hanging-requests',
]);

/** An event that may hurt, with the time in which it did so in this run. */
export interface Problem {
  readonly event: Scheduled;
  readonly isLeak: boolean;
  readonly fromS: number;
  readonly untilS: number;
}

/** All versions of one Incident. */
export interface History {
  readonly name: string;
  readonly service: string;
  readonly isLeak: boolean;
  readonly openedS: number;
  readonly versions: readonly Version<Incident>[];
  /** The problems that could have opened it. */
  readonly candidates: readonly Problem[];
  /** The problems that could have shown in it during a period. */
  readonly during: (fromS: number, toS: number) => readonly Problem[];
}

/** Converts a stored time to a second of the episode. */
export const secondOf = (time: string): number => (Date.parse(time) - START_MS) / 1_000;

const problemOf = ({ faults, world }: Run, event: Scheduled): Problem => {
  const own = (spells: typeof faults.leaks) => spells.filter((each) => each.event === event.index);
  const [leaks, badPods] = [own(faults.leaks), own(faults.badPods)];
  const ends = [...leaks, ...badPods].map(({ untilS }) => untilS);
  const plannedS = event.changes === 'memory' && ends.length === 0 ? Infinity : event.untilS;
  const revertedS = world.edits.find((each) => each.event === event.index)?.revertedS;
  return {
    event,
    isLeak: leaks.length > 0,
    fromS: event.atS,
    untilS: ends.length > 0 ? Math.max(...ends) : (revertedS ?? plannedS),
  };
};

export const problemsOf = (run: Run): readonly Problem[] =>
  run.schedule
    .filter(({ kind, changes }) => changes !== 'sight' && !HARMLESS.has(kind))
    .map((event) => problemOf(run, event));

/** The histories of the Incidents about the services, oldest first. */
export const historiesOf = (run: Run): readonly History[] => {
  const problems = problemsOf(run);
  const own = run.recorder.incidents.filter(
    ({ object }) =>
      object.metadata.namespace === NAMESPACE &&
      run.world.services.has(object.spec.subject.workload.name),
  );
  return [...Map.groupBy(own, ({ object }) => object.metadata.uid).values()].map((versions) => {
    const { atS: openedS, object } = versions[0]!;
    const service = object.spec.subject.workload.name;
    const isLeak = object.spec.detector === 'MemoryLeak';
    const reach = isLeak ? [service] : withDependencies(run.episode, service);
    const during = (beginS: number, endS: number): readonly Problem[] =>
      problems.filter(
        ({ event, fromS, untilS, isLeak: leaks }) =>
          fromS <= endS &&
          beginS <= untilS + AFTERMATH_S &&
          event.touches.some((name) => reach.includes(name)) &&
          (isLeak ? leaks || event.changes === 'memory' : leaks || event.changes !== 'memory'),
      );
    const candidates = during(openedS, openedS);
    return { name: object.metadata.name, service, isLeak, openedS, versions, candidates, during };
  });
};

/** The versions in which an Incident became Resolved, unless it was merged into another. */
export const resolutionsOf = ({ versions }: History): readonly Version<Incident>[] =>
  versions.filter(
    ({ object: { status } }, index) =>
      status?.state === 'Resolved' &&
      status.foldedInto === undefined &&
      versions[index - 1]?.object.status?.state !== 'Resolved',
  );

/** The problem of an Incident, if only one comes into question. */
export const soleProblemOf = ({ candidates }: History): Problem | undefined =>
  candidates.length === 1 ? candidates[0] : undefined;
