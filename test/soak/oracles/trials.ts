// SPDX-License-Identifier: Apache-2.0
/** What trials did about the one fault of an episode. */
import { type HealingAction, OPEN_PHASES } from '../../../src/api/healing-action.ts';
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import { type Json, REPLICA_SETS } from '../cluster/objects.ts';
import { serviceOf } from '../episode.ts';
import { cureOf, isAffected } from '../events/trials.ts';
import { type Check, type Oracle, type Run, resultOf } from './oracle.ts';
import { secondOf } from './problems.ts';

/** Chance exceeds this many standard errors once in 4,000 times. */
const BEYOND_CHANCE = 3.5;

/** The last version of each action that changed something. */
const actionsOf = ({ recorder }: Run): readonly HealingAction[] =>
  [...new Map(recorder.records.map(({ object }) => [object.metadata.uid, object])).values()].filter(
    ({ status }) => status?.actedAt,
  );

/** A change of the template has no comparison, so its verification decides. */
const isCredited = ({ status }: HealingAction): boolean =>
  status?.trial ? status.trial.verdict === 'Better' : status?.phase === 'Succeeded';

const oracle = (
  name: string,
  share: number,
  check: (run: Run, fault: Run['episode']['events'][number]) => readonly Omit<Check, 'about'>[],
): Oracle => ({
  name,
  share,
  check: (run) => {
    const [fault] = run.episode.events;
    if (!run.episode.isAboutTrial || fault === undefined) return [];
    return check(run, fault).map((each) => ({ ...each, about: `${fault.kind} ${fault.variant}` }));
  },
});

export const healedByTrial = oracle('Healed by a trial', 0.8, (run, fault) => {
  if (cureOf(fault) === null) return [];
  const { world, recorder, episode } = run;
  const left = world.cluster.podsOf(fault.service).filter((pod) => isAffected(world, fault, pod));
  const isSeen =
    ['memory', 'unready'].includes(fault.variant) ||
    serviceOf(episode, fault.service).telemetry !== 'none';
  const cure = recorder.actions.find(({ ends }) => ends.includes(0));
  return [
    {
      ...resultOf(
        left.length === 0 && recorder.requests.size === 1,
        isSeen ? null : 'without telemetry',
      ),
      message: `${left.length} pods of ${fault.service} have the fault after ${recorder.requests.size} requests for approval`,
      ...(cure && { afterS: cure.atS - fault.atS }),
    },
  ];
});

export const uselessTrials = oracle('Useless trials', 0.98, (run, fault) =>
  actionsOf(run)
    .filter(
      ({ spec, status }) =>
        spec.trial && (status?.trial ? status.trial.verdict : status?.finishedAt),
    )
    .filter(
      ({ spec }) => spec.workload.name !== fault.service || !(`${cureOf(fault)}` in spec.action),
    )
    .map((each) => ({
      ...resultOf(!isCredited(each), null),
      message: `trial ${each.metadata.name} could not help, and was judged better: ${each.status?.trial?.summary ?? each.status?.message}`,
    })),
);

const failsMore = ({ traffic, world }: Run, sinceS: number, { status }: HealingAction): boolean => {
  const fromS = secondOf(status!.actedAt!);
  const untilS = status?.finishedAt ? secondOf(status.finishedAt) : world.nowS;
  const within = (beginS: number, endS: number) => {
    const all = traffic.entered.filter(({ atS }) => atS >= beginS && atS < endS);
    return {
      count: all.length,
      share: all.filter(({ hasFailed }) => hasFailed).length / all.length,
    };
  };
  const [before, during, { share }] = [
    within(sinceS, fromS),
    within(fromS, untilS),
    within(sinceS, untilS),
  ];
  const error = Math.sqrt(share * (1 - share) * (1 / before.count + 1 / during.count));
  return during.share - before.share > BEYOND_CHANCE * error;
};

const isLeftOver = (
  { world: { cluster } }: Run,
  { spec: { workload, raisedLimit } }: HealingAction,
): boolean => {
  const { resources } = cluster.templateOf(workload.name).spec.containers[0];
  if (raisedLimit && resources.limits[raisedLimit.type.toLowerCase()] !== raisedLimit.current)
    return true;
  // The controller replaces the pods of another template, as soon as the fault lets new ones become Ready.
  const ofItsTemplate = ({ metadata }: Json) =>
    cluster.server.find(REPLICA_SETS, { ...metadata, name: metadata.ownerReferences[0].name })?.spec
      .template.spec.containers[0].resources ?? resources;
  return cluster
    .podsOf(workload.name)
    .some(
      ({ object }) =>
        !object.metadata.deletionTimestamp &&
        (object.metadata.annotations?.[RELEASED] !== undefined ||
          JSON.stringify(object.spec.containers[0].resources) !==
            JSON.stringify(ofItsTemplate(object))),
    );
};

/** A fault that no trial cures gets at most one, which fails no more requests and leaves nothing behind. */
export const harmlessTrials = oracle('Harmless trials', 1, (run, fault) => {
  if (cureOf(fault) !== null) return [];
  const trials = actionsOf(run).filter(({ spec }) => spec.trial);
  const [first] = trials;
  if (first === undefined) return [{ result: 'passed', message: '' }];
  if (trials.length === 1 && OPEN_PHASES.some((phase) => phase === first.status?.phase))
    return [{ result: 'unchecked', part: 'the episode ends first', message: '' }];
  const harms = [
    trials.length > 1 && `there were ${trials.length} trials`,
    // The back-off of a crash loop grows, and with it the share of failed requests.
    fault.variant !== 'runaway' &&
      failsMore(run, fault.atS, first) &&
      'more requests failed during the trial',
    !isCredited(first) &&
      isLeftOver(run, first) &&
      'a pod is still detached or resized, or the template is changed',
  ].filter(Boolean);
  return [{ ...resultOf(harms.length === 0, null), message: harms.join('; ') }];
});
