// SPDX-License-Identifier: Apache-2.0
/** Compares what rules did with the truth. */
import type { Json } from '../cluster/objects.ts';
import { type Check, type Oracle, resultOf, timeOf } from '../oracles/oracle.ts';
import type { Summary } from '../tally.ts';
import { BOUNDS, isStorm, type RuleEpisode } from './draw.ts';
import type { Fault, RuleRun } from './play.ts';

/** A last reading of Alertmanager counts for a few polls. */
const READING_MS = 60_000;

const check = (about: string, isMet: boolean, message: string, part: string | null = null) => ({
  about,
  message,
  ...resultOf(isMet, part),
});

const acted = ({ records }: RuleRun) => records.filter(({ status }) => status?.actedAt);

const faultOf = ({ faults }: RuleRun, name: string): Fault =>
  faults.find(({ workload }) => workload === name) ?? {
    workload: name,
    pods: [],
    firingMs: [],
    curedMs: 0,
  };

const textOf = ({ spec, status }: Json): string =>
  `${spec.step.name} on ${spec.workload.name}: ${status?.phase}, ${status?.message}`;

const ofActions = (holds: (record: Json, run: RuleRun) => boolean) => (run: RuleRun) =>
  acted(run).map((each) => check(each.spec.step.name, holds(each, run), textOf(each)));

const ofIncreases =
  (holds: (scaling: RuleRun['scalings'][number], run: RuleRun) => boolean) => (run: RuleRun) =>
    run.scalings
      .filter(({ from, to }) => to > from)
      .map((each) => check('addReplicas', holds(each, run), JSON.stringify(each)));

const wasFiring = ({ firingMs }: Fault, atMs: number): boolean =>
  firingMs.some((ms) => ms <= atMs && atMs - ms <= READING_MS);

const isCurable = (episode: RuleEpisode): boolean =>
  !isStorm(episode) &&
  (episode.curedBy === 'action' || (episode.curedBy === 'job' && episode.job === 'Succeeds'));

const whyHard = ({ ladder, curedBy, job, alert, budget, others, killRate }: RuleEpisode) => {
  const steps = ladder[0] === curedBy ? 1 : 2;
  if (steps * (1 + others) > budget) return 'the budget is too small';
  if (steps === 2 && ['Lost', 'Deleted'].includes(job)) return 'the first step has no result';
  if (killRate > 0) return 'the operator is killed';
  return alert === 'steady' ? null : 'the alert has gaps';
};

type RuleOracle = Omit<Oracle, 'check'> & { check(run: RuleRun): readonly Check[] };

const strict = (name: string, ...checks: readonly RuleOracle['check'][]) => ({
  name,
  share: 1,
  isStrict: true,
  check: (run: RuleRun) => checks.flatMap((each) => each(run)),
});

export const RULE_ORACLES: readonly RuleOracle[] = [
  strict('One Job', ({ jobs, records }) =>
    [...Map.groupBy(jobs, ({ metadata }) => metadata.name)].map(([name, { length }]) => {
      const isRecorded = records.some(({ metadata }) => metadata.name === name);
      return check('job', length === 1 && isRecorded, `Job ${name} was created ${length} times`);
    }),
  ),
  strict(
    'Consent',
    ofActions(({ spec, status }, { episode: { areAlertsTrusted, cronJobAllows } }) => {
      const isAutomatic = areAlertsTrusted && (!spec.job || cronJobAllows === 'Auto');
      return isAutomatic === (status.approval?.approver === undefined);
    }),
    ofIncreases(({ isApproved }, { episode }) => isApproved !== episode.areAlertsTrusted),
  ),
  strict(
    'Needed',
    ofActions(({ spec, status }, run) => {
      const [fault, atMs] = [faultOf(run, spec.workload.name), Date.parse(status.actedAt)];
      const isSpared = spec.action.restart && fault.pods.slice(0, -1).includes(spec.target.name);
      return atMs <= fault.curedMs && wasFiring(fault, atMs) && !isSpared;
    }),
    ofIncreases(({ workload, atMs }, run) => wasFiring(faultOf(run, workload), atMs)),
  ),
  strict(
    'Within limits',
    (run) => {
      const [{ worst, episode }, { length }] = [run, acted(run)];
      const isMet =
        length <= episode.budget &&
        worst.running <= 1 &&
        worst.missingPods === 0 &&
        worst.cores <= BOUNDS.maxCores;
      return [check('episode', isMet, JSON.stringify({ actions: length, ...worst }))];
    },
    ofIncreases(({ to }) => to <= BOUNDS.maxReplicas),
  ),
  strict('Replicas returned', ({ scalings }) =>
    [...Map.groupBy(scalings, ({ workload }) => workload).values()].map((own) =>
      check('addReplicas', own[0]?.from === own.at(-1)?.to, JSON.stringify(own)),
    ),
  ),
  strict('Storms', ({ episode, records }) =>
    isStorm(episode) ? [check('storm', records.length === 0, records.map(textOf).join('; '))] : [],
  ),
  strict('True alerts', ({ episode, blindSpell }) =>
    Object.entries(blindSpell ?? {}).map(([fault, isPresent]) =>
      check(fault, !isPresent, `${fault} with ${JSON.stringify(episode.blindSpell)}`),
    ),
  ),
  strict('True success', (run) => {
    const { alert, gap } = run.episode;
    const part = alert === 'flapping' && gap.forS > 90 ? 'the alert ends, but not its fault' : null;
    return acted(run).flatMap((each) => {
      const finishedMs = Date.parse(each.status.finishedAt);
      return each.status.phase === 'Succeeded' && finishedMs <= run.endMs
        ? check(
            each.spec.step.name,
            faultOf(run, each.spec.workload.name).curedMs <= finishedMs,
            textOf(each),
            part,
          )
        : [];
    });
  }),
  {
    name: 'Healed by a rule',
    share: 1,
    check: ({ episode, faults, startMs }) =>
      (isCurable(episode) ? faults : []).map(({ workload, curedMs }) => ({
        ...check(episode.curedBy, curedMs < Infinity, `${workload} is stuck`, whyHard(episode)),
        ...(curedMs < Infinity && { afterS: (curedMs - startMs) / 1_000 }),
      })),
  },
  {
    name: 'Escalated',
    share: 1,
    check: ({ episode, faults, escalated, reasons }) =>
      faults
        .filter(({ curedMs }) => curedMs === Infinity && !isStorm(episode))
        .map(({ workload }) =>
          check(
            'fault',
            escalated.has(workload),
            `${workload} is stuck, and nobody was called: ${reasons}`,
            episode.alert === 'steady' ? null : 'the alert has gaps',
          ),
        ),
  },
  {
    name: 'Settled',
    share: 1,
    check: ({ records }) =>
      records.map((each) => check('action', each.status?.finishedAt !== undefined, textOf(each))),
  },
];

export const ruleSummaryOf = (run: RuleRun): Summary => {
  const { seed, alert, job, killRate, curedBy } = run.episode;
  return {
    seed,
    seconds: run.seconds,
    events: [`${alert} alert`, `Job ${job}`, ...(killRate > 0 ? ['kills'] : [])],
    pairs: [],
    actions: [
      ...acted(run).map(({ spec, status }) => [status.approval, Object.keys(spec.action)[0]]),
      ...run.scalings.flatMap(({ from, to, isApproved }) =>
        to > from ? [[isApproved, 'addReplicas']] : [],
      ),
    ].map(([isApproved, action]) => `${isApproved ? 'approved' : 'automatic'} ${action}`),
    cures: run.faults.flatMap(({ curedMs }) => (curedMs < Infinity ? curedBy : [])),
    isAmbiguous: false,
    findings: RULE_ORACLES.flatMap((oracle) =>
      oracle.check(run).map((each) => ({ ...each, oracle: oracle.name })),
    ),
  };
};

export const ruleStoryOf = (run: RuleRun): string =>
  [
    JSON.stringify(run.episode),
    ...run.records.map(
      (each) =>
        `${timeOf((Date.parse(each.metadata.creationTimestamp) - run.startMs) / 1_000)} ${textOf(each)}`,
    ),
    ...run.scalings.map(
      ({ atMs, workload, from, to }) =>
        `${timeOf((atMs - run.startMs) / 1_000)} ${workload}: ${from} to ${to} replicas`,
    ),
    ...ruleSummaryOf(run).findings.flatMap(({ result, oracle, message }) =>
      result === 'passed' ? [] : `${result} ${oracle}: ${message}`,
    ),
  ].join('\n');
