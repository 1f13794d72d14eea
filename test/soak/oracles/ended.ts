// SPDX-License-Identifier: Apache-2.0
/** An Incident ends when its problem has ended, and says truly who ended it. */
import type { Incident } from '../../../src/api/incident.ts';
import { certainOutcome } from '../../../src/api/incident-outcome.ts';
import { withDependencies } from '../episode.ts';
import { kindOf } from '../events/index.ts';
import type { Action, Version } from '../record.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import {
  AFTERMATH_S,
  type History,
  historiesOf,
  type Problem,
  resolutionsOf,
  STEADY,
  secondOf,
  soleProblemOf,
} from './problems.ts';
import { overlaps } from './schedule.ts';

/** A container that has leaked for so long can be seen to leak. */
const VISIBLE_S = 300;
/** So soon after a kill nothing is known about the next container. */
const JUST_KILLED_S = 60;
/** From a change of the template until the last old pod is gone. */
const ROLLOUT_S = 300;
/** From the start of a restart until its pod is gone, with the slowest start. */
const RESTART_S = 150;

/** Why a clear case fails, or the result of another case that does not pass; `null`: it passes. */
type Why = string | Required<Pick<Check, 'result' | 'part'>> | null;

type Rule = (run: Run, history: History, resolution: Version<Incident>) => Why;

const actionsOn = ({ recorder }: Run, services: readonly string[], fromS: number, toS: number) =>
  recorder.actions.filter(
    ({ service, atS }) => services.includes(service) && atS >= fromS && atS <= toS,
  );

/** Nobody can know that the first replacements of a workload's pods will leak too. */
const whyStillLeaking: Rule = (run, { service, candidates, openedS }, { atS }) => {
  const events = candidates.filter(({ isLeak }) => isLeak).map(({ event }) => event.index);
  const isOwn = (event: number): boolean => events.includes(event);
  const leaking = run.faults.leaks.filter(
    ({ event, fromS, untilS }) => isOwn(event) && fromS <= atS && atS < untilS,
  );
  const known = leaking.find(({ fromS }) => atS - fromS >= VISIBLE_S);
  if (known !== undefined) return `${known.pod} has been leaking since ${timeOf(known.fromS)}`;
  const actions = actionsOn(run, [service], openedS, atS);
  const kill = run.world.kills.findLast(
    (each) => each.events.some(isOwn) && each.atS >= openedS && each.atS <= atS,
  );
  const lasts = candidates.some(({ isLeak, untilS }) => isLeak && untilS > atS + VISIBLE_S);
  const isUntreated = kill !== undefined && actions.every((each) => each.atS < kill.atS - 60);
  const isReplaced = kill !== undefined && candidates.some(({ event }) => event.replacedS <= atS);
  if (isUntreated && (lasts || (atS - kill.atS < JUST_KILLED_S && !isReplaced)))
    return `${kill.pod} was OOM-killed at ${timeOf(kill.atS)}, and nothing was done since`;
  const { replicas } = run.world.live(service).spec;
  if (!lasts) return null;
  return actions.length > replicas
    ? 'the leak has returned after every replacement'
    : { result: 'missed', part: 'the next pods leak too' };
};

const whyStillHurting: Rule = (_, history, { atS }) => {
  const problem = soleProblemOf(history);
  const isPresent =
    problem !== undefined &&
    !problem.isLeak &&
    STEADY.has(problem.event.kind) &&
    atS < problem.untilS;
  if (isPresent) return `the ${problem.event.kind} lasts until ${timeOf(problem.untilS)}`;
  return history.candidates.some((each) => atS < each.untilS && !isRoutine(each))
    ? { result: 'unchecked', part: 'an event that may be its problem lasts' }
    : null;
};

const wasCuredByOperator = (run: Run, { event, untilS }: Problem, atS: number): boolean =>
  untilS <= atS &&
  run.recorder.actions.some(
    (action) =>
      action.ends.includes(event.index) &&
      untilS - action.atS <= (action.type === 'rollback' ? ROLLOUT_S : RESTART_S) &&
      // Its team's fix may have come in the same minutes.
      (event.kind === 'leak' || untilS < Math.min(event.replacedS, event.atS + event.forS)),
  );

/** Its team released a fix, and the pods that had the fault went with that release. */
const wasFixedByRelease = (run: Run, { event, untilS }: Problem, atS: number): boolean =>
  (event.kind === 'bad-release' || event.kind === 'leak-for-hours') &&
  untilS >= event.atS + event.forS &&
  untilS <= atS &&
  actionsOn(run, [event.service], untilS - ROLLOUT_S, atS).length === 0;

/** Kinds of event that end without a change of any object. */
const PASSING = new Set([
  'hanging-requests',
  'dependency',
  'overload',
  'traffic-peak',
  'bad-node',
  'broken-node',
  'dns-outage',
]);

const whyNotHealed = (ours: readonly Action[], problem: Problem | undefined): Why => {
  if (ours.length === 0) return 'Homeostat did nothing';
  const isForLeaks = ours.every(({ record }) => record.spec.cause.type === 'MemoryLeak');
  const isUnrelated = isForLeaks && problem?.isLeak === false && STEADY.has(problem.event.kind);
  if (isUnrelated) return `a restart for a leak does not end a ${problem.event.kind}`;
  return ours.some(({ ends, freesPod }) => freesPod || ends.length > 0)
    ? null
    : { result: 'missed', part: 'the action ended no fault' };
};

/** Faults that last until somebody changes an object or a flag. */
const needsFix = ({ event: { kind, variant } }: Problem): boolean =>
  [
    'bad-release',
    'bad-flag',
    'bad-config-map',
    'bad-change',
    'bad-deploy',
    'outage',
    'scale-to-zero',
  ].includes(kind) ||
  (kind === 'crash-for-hours' && variant === 'fixed');

/** Beside a fault, these are no reason for an Incident. */
const isRoutine = ({ event: { kind, variant } }: Problem): boolean =>
  ['sound-deploy', 'rollout-restart', 'rollout-undo', 'hpa-step', 'traffic-peak'].includes(kind) ||
  (kind === 'sound-release' && variant !== 'warming-up');

const occurredS = ({ object: { status } }: Version<Incident>): number =>
  secondOf(status!.occurrences?.lastOccurredAt ?? status!.openedAt);

/** However many faults overlap, an outcome is wrong if it fits none of them. */
const whyNoFaultFits: Rule = (run, history, resolution) => {
  const { outcome } = resolution.object.status!;
  const faults = history
    .during(occurredS(resolution), resolution.atS)
    .filter((each) => !isRoutine(each));
  if (history.isLeak || faults.length === 0) return null;
  if (outcome === 'FixedBySomeone')
    return faults.every(({ event }) => PASSING.has(event.kind))
      ? 'no change ended the fault'
      : null;
  if (!faults.every(needsFix)) return null;
  return faults.some(({ event }) => kindOf(event).isUnseenFault?.(run.episode, event))
    ? { result: 'missed', part: 'a flag that nothing reports ended the fault' }
    : `a ${faults[0]!.event.kind} ends only with a change`;
};

/** Observation ends with the last pod, or with the telemetry. */
const whyStillObserved: Rule = ({ schedule }, { service }, { atS }) =>
  schedule.some(
    (event) =>
      overlaps(event, atS, atS) &&
      (event.kind === 'telemetry-away' ||
        ((event.kind === 'scale-to-zero' || event.variant === 'zero-replicas') &&
          event.service === service)),
  )
    ? null
    : 'its workload is still observed';

/** To claim nothing is right only if several things happened, which includes a restart of the operator. */
const whyNoOutcome: Rule = ({ schedule }, _, resolution) =>
  resolution.object.status?.outcomeDoubt !== undefined &&
  schedule.filter((event) => overlaps(event, occurredS(resolution) - AFTERMATH_S, resolution.atS))
    .length > 1
    ? { result: 'missed', part: 'it claims no outcome among several events' }
    : 'it has no certain outcome';

const SEVERAL: Why = { result: 'unchecked', part: 'no single event explains it' };

const whyMisattributed: Rule = (run, history, resolution) => {
  const {
    atS,
    object: { status, spec },
  } = resolution;
  const [outcome, reason] = [certainOutcome(status), status!.reason];
  const sole = soleProblemOf(history);
  // A second bad release joins the open Incident, whose outcome is then about that one.
  const hasJoined = run.schedule.some(
    (other) =>
      other !== sole?.event &&
      other.kind === 'bad-release' &&
      other.service === history.service &&
      other.atS > history.openedS &&
      other.atS < atS,
  );
  const problem = hasJoined ? undefined : sole;
  const reach = withDependencies(run.episode, history.service);
  const ours = actionsOn(run, reach, problem?.fromS ?? 0, atS);
  if (
    reason === 'SubjectGone' &&
    ours.some(({ pod }) => pod === spec.subject.pod?.name) &&
    !outcome
  )
    return 'Homeostat replaced its pod';
  if (outcome === undefined) return whyNoOutcome(run, history, resolution);
  if (outcome === 'Healed') return whyNotHealed(ours, problem);
  if (outcome === 'NoLongerObserved') return whyStillObserved(run, history, resolution);
  const misfit = whyNoFaultFits(run, history, resolution);
  return misfit ?? (problem ? whyNotOfProblem(run, problem, outcome, atS) : SEVERAL);
};

const whyNotOfProblem = (run: Run, problem: Problem, outcome: string, atS: number): Why => {
  if (wasCuredByOperator(run, problem, atS)) return 'Homeostat ended the fault';
  if (outcome === 'GoneByItself')
    return wasFixedByRelease(run, problem, atS) ? 'a release ended the fault' : null;
  const isAlone = run.schedule.every(
    (other) => other === problem.event || other.untilS < problem.fromS || other.atS > atS,
  );
  return isAlone && PASSING.has(problem.event.kind) ? 'nobody changed anything' : null;
};

const checkResolutions = (run: Run, ruleOf: (history: History) => Rule): readonly Check[] =>
  historiesOf(run).flatMap((history) =>
    resolutionsOf(history).map((resolution): Check => {
      const why = ruleOf(history)(run, history, resolution);
      const { reason } = resolution.object.status!;
      const outcome = certainOutcome(resolution.object.status);
      const isClear = why === null || typeof why === 'string';
      return {
        about: outcome ?? 'no outcome',
        ...(isClear ? resultOf(why === null, null) : why),
        message: `the Incident ${history.name} is Resolved (${outcome ?? reason}) at ${timeOf(resolution.atS)}${isClear ? `, but ${why}` : ''}`,
      };
    }),
  );

/** No Incident is Resolved while its problem lasts. One that is really no longer observed claims no recovery. */
export const trulyResolved: Oracle = {
  name: 'Truly resolved',
  share: 1,
  check: (run) =>
    checkResolutions(run, ({ isLeak }) => (_, history, resolution) => {
      const isBlind =
        certainOutcome(resolution.object.status) === 'NoLongerObserved' &&
        whyStillObserved(run, history, resolution) === null;
      return isBlind
        ? null
        : (isLeak ? whyStillLeaking : whyStillHurting)(run, history, resolution);
    }),
};

/** The outcome of an Incident names who really ended the problem. */
export const attributed: Oracle = {
  name: 'Attributed',
  share: 1,
  check: (run) => checkResolutions(run, () => whyMisattributed),
};
