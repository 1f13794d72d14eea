// SPDX-License-Identifier: Apache-2.0
/** Starts from the failed requests, not from the events, so it also sees a fault that an earlier Incident hides. */
import type { Incident } from '../../../src/api/incident.ts';
import { serviceOf, withDependencies } from '../episode.ts';
import { BUCKET_S, type Bucket } from '../world/failures.ts';
import { ENOUGH_PER_MINUTE } from './expectations.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import {
  type History,
  historiesOf,
  type Problem,
  problemsOf,
  STEADY,
  secondOf,
} from './problems.ts';
import { overlaps, type Scheduled } from './schedule.ts';

const WITHIN_S = 120;
export const WINDOW = WITHIN_S / BUCKET_S;
const FAILING_SHARE = 0.1;
/** An edit and the restart that loads it are one event. */
const SAME_CHANGE_S = 5;

interface Facts extends Run {
  readonly histories: readonly History[];
  readonly problems: readonly Problem[];
}

/** The indexes of the buckets of each unbroken period in which observed requests fail. */
export const periodsOf = (buckets: readonly Bucket[]): number[][] => {
  const periods: number[][] = [[]];
  for (const [index, { requests, failed, observed }] of buckets.entries())
    if (observed > 0 && failed >= FAILING_SHARE * requests) periods.at(-1)!.push(index);
    else periods.push([]);
  return periods;
};

/** It has a problem that fires now, and is about one of these services or lists it as affected. */
const reports = ({ spec, status }: Incident, services: readonly string[]): boolean => {
  const own = { workload: spec.subject.workload.name, detector: spec.detector, state: 'Firing' };
  const firing = (status?.problems ?? [own]).filter(
    ({ state, detector }) => state === 'Firing' && detector !== 'MemoryLeak',
  );
  const named = [
    ...[own, ...firing].map(({ workload }) => workload),
    ...(status?.diagnosis?.chain ?? []).map(({ name }) => name),
  ];
  return (
    status?.state !== 'Resolved' &&
    firing.length > 0 &&
    named.some((name) => services.includes(name))
  );
};

const FITS: Readonly<Record<string, (event: Scheduled) => boolean>> = {
  Rollout: ({ changes, variant }) =>
    changes === 'template' || ['recreated', 'setting'].includes(variant),
  Scaling: ({ kind, variant }) => kind === 'scale-to-zero' || variant === 'zero-replicas',
};

/** The problems that the cause of an Incident may stand for: those that it lists as suspects, or else all that fit. */
const blamedBy = ({ spec, status }: Incident, begun: readonly Problem[]): readonly Problem[] => {
  const cause = status?.diagnosis?.cause;
  if (status?.diagnosis !== undefined && cause === undefined) return [];
  const name = cause?.name ?? spec.subject.workload.name;
  const fitting = begun.filter(
    ({ event }) => event.touches.includes(name) && (FITS[cause?.kind ?? '']?.(event) ?? true),
  );
  const suspects = fitting.filter(({ fromS }) =>
    status?.changes?.some(
      ({ suspect, time }) => suspect && time && Math.abs(secondOf(time) - fromS) <= SAME_CHANGE_S,
    ),
  );
  return suspects.length > 0 ? suspects : fitting;
};

const isFault = ({ event: { kind } }: Problem): boolean =>
  STEADY.has(kind) || kind === 'scale-to-zero' || kind === 'intended-change';

export const whyHard = (
  { failures, schedule, episode }: Run,
  service: string,
  index: number,
): string | null => {
  const nowS = index * BUCKET_S;
  const isUnusable = (event: Scheduled): boolean =>
    event.variant === 'unmatched'
      ? serviceOf(episode, service).telemetry === 'ingress'
      : event.changes === 'sight' && overlaps(event, nowS - WITHIN_S, nowS);
  if (schedule.some(isUnusable)) return 'operator or telemetry unavailable';
  const window = failures.buckets.get(service)!.slice(index - WINDOW, index);
  return window.every(({ observed }) => 60 * observed >= ENOUGH_PER_MINUTE * BUCKET_S)
    ? null
    : 'few observed requests';
};

const checkMoment = (facts: Facts, service: string, index: number): Check => {
  const nowS = index * BUCKET_S;
  const reach = withDependencies(facts.episode, service);
  const part = whyHard(facts, service, index);
  const what = `at ${timeOf(nowS)} requests of ${service} have failed for two minutes`;
  const open = facts.histories
    .flatMap(({ versions }) => versions.findLast(({ atS }) => atS <= nowS)?.object ?? [])
    .filter((each) => reports(each, reach));
  if (open.length === 0)
    return {
      about: 'unreported',
      ...resultOf(false, part),
      message: `${what}, and no open Incident says so`,
    };
  const begun = facts.problems.filter(({ fromS }) => fromS <= nowS);
  const isOver = ({ untilS }: Problem): boolean => untilS <= nowS - WITHIN_S;
  const isStale = open
    .map((each) => blamedBy(each, begun))
    .every((blamed) => blamed.some(isFault) && blamed.every(isOver));
  if (!isStale) return { about: 'reported', ...resultOf(true, part), message: '' };
  const about = 'removed cause';
  const message = `${what}, and the cause of the Incident ${open[0]!.metadata.name} has been removed`;
  // The kubelet's back-off keeps pods down for minutes after their fault is gone.
  return begun.some(
    (each) => !isOver(each) && each.event.touches.some((name) => reach.includes(name)),
  )
    ? { about, ...resultOf(false, part), message }
    : { about, result: 'unchecked', part: 'harm outlasts its cause', message };
};

const WORST_FIRST = ['failed', 'missed', 'unchecked', 'passed'];
export const rankOf = ({ result, part }: Check): number =>
  2 * WORST_FIRST.indexOf(result) + (part ? 1 : 0);

/**
 * While observed requests fail for two minutes, an open Incident says so, and its cause is not one that has been
 * removed. A case is one period of failures of one service, and has the result of its worst moment.
 */
export const notHidden: Oracle = {
  name: 'Not hidden',
  share: 1,
  check: (run) => {
    const facts = { ...run, histories: historiesOf(run), problems: problemsOf(run) };
    return [...run.failures.buckets].flatMap(([service, buckets]) =>
      periodsOf(buckets).flatMap((period) =>
        period
          // The failures may have begun at the very end of the first bucket.
          .slice(WINDOW + 1)
          .map((index) => checkMoment(facts, service, index))
          .sort((one, other) => rankOf(one) - rankOf(other))
          .slice(0, 1),
      ),
    );
  },
};
