// SPDX-License-Identifier: Apache-2.0
// The scores of one or more runs as Markdown. Pure.
import { wilson } from '../../leak/trials.ts';
import { median, table } from '../report.ts';
import { TELEMETRY } from './draw.ts';
import type { Played } from './recording.ts';
import type { CaseScore, RunScore } from './score.ts';

const sum = <T>(all: readonly T[], of: (each: T) => number | boolean): number =>
  all.reduce((total, each) => total + Number(of(each)), 0);

const rate = (count: number, of: number): string => {
  const [share, low, high] = [count / of, ...wilson(count, of)].map((each) =>
    Math.round(100 * each),
  );
  return of === 0 ? '0 of 0' : `${count} of ${of}, ${share} % (${low} to ${high})`;
};

const share = (all: readonly CaseScore[], of: (each: CaseScore) => boolean): string =>
  rate(sum(all, of), all.length);
const isDetected = ({ secondsToDetect }: CaseScore): boolean => secondsToDetect !== undefined;
const isHealed = ({ healed }: CaseScore): boolean =>
  healed === 'alone' || healed === 'one approval';
const isHealedAlone = ({ healed }: CaseScore): boolean => healed === 'alone';
const validIn = (runs: readonly RunScore[]) =>
  runs.flatMap(({ cases }) => cases).filter(({ invalid }) => !invalid);

/** Undefined counts as never. */
const medians = (seconds: readonly (number | undefined)[]): string =>
  `${median(seconds.filter((each) => each !== undefined)) ?? 'none'}; ${median(seconds.map((each) => each ?? Infinity)) ?? 'never'}`;

const causeTotals = (faults: readonly CaseScore[]) => ({
  'Right cause': share(faults, ({ cause }) => cause === 'right'),
  'Right workload, without the reason': share(faults, ({ cause }) => cause === 'workload'),
  'Unknown cause': share(faults, ({ cause }) => cause === 'unknown'),
  'Wrong cause': share(faults, ({ cause }) => cause === 'wrong'),
  'Of these, confirmed': sum(faults, (each) => each.isConfirmedWrong),
  'At the end: right; wrong': ['right', 'wrong']
    .map((grade) => sum(faults, ({ lastCause }) => lastCause === grade))
    .join('; '),
});

const harmTotals = (faults: readonly CaseScore[]) => {
  const failing = faults.filter((each) => each.failsRequests);
  const others = faults.filter((each) => !each.failsRequests);
  const deploys = failing.filter((each) => each.isDeploy).map((each) => each.secondsToOffer);
  const toOffer = (of: 'isCurable' | 'isDeploy'): string =>
    medians(failing.filter((each) => each[of]).map((each) => each.secondsToOffer));
  return {
    'Faults that fail requests: healed with at most one approval': share(failing, isHealed),
    'Faults that fail requests: healed alone': share(failing, isHealedAlone),
    'Other faults: healed with at most one approval': share(others, isHealed),
    'Other faults: healed alone': share(others, isHealedAlone),
    'Median seconds from the first failed request to a fix or offer: of curable faults with one; of all':
      toOffer('isCurable'),
    'The same, of deploys': toOffer('isDeploy'),
    'Deploys that fail requests; missed': `${deploys.length}; ${sum(deploys, (each) => each === undefined)}`,
    'Their median seconds to a fix or request, missed ones included':
      deploys.length === 0 ? 'none' : (median(deploys.map((each) => each ?? Infinity)) ?? 'never'),
  };
};

/** A case on which the reflex could not be tried counts for neither side. */
const besideReflex = (faults: readonly CaseScore[]) => {
  const tried = faults.filter(({ reflexCures }) => reflexCures !== undefined);
  const both = (some: readonly CaseScore[]): string =>
    some.length === 0
      ? 'not measured'
      : `${sum(some, isHealed)}; ${sum(some, (each) => each.reflexCures === true)}; of ${some.length}`;
  return {
    'Healed with at most one approval; cured by the reflex': both(tried),
    'The same, of the faults of deploys': both(tried.filter(({ isDeploy }) => isDeploy)),
  };
};

export const totals = (runs: readonly RunScore[]): Record<string, string | number> => {
  const all = runs.flatMap(({ cases }) => cases);
  const valid = validIn(runs);
  const faults = valid.filter(({ isFault }) => isFault);
  const unintended = valid.filter(({ isIntended }) => !isIntended);
  const controls = valid.filter(({ isFault }) => !isFault);
  const curable = faults.filter(({ isCurable }) => isCurable);
  const seconds = curable.map((each) => (isHealed(each) ? each.secondsToHeal : undefined));
  const shared = (key: keyof RunScore['shared']): number => sum(runs, (run) => run.shared[key]);
  return {
    'Faults; controls; invalid': `${faults.length}; ${controls.length}; ${all.length - valid.length}`,
    Detected: share(faults, isDetected),
    ...causeTotals(faults),
    'Healed alone': share(faults, isHealedAlone),
    'Healed by one approval': share(faults, ({ healed }) => healed === 'one approval'),
    'Healed with at most one approval': share(faults, isHealed),
    "The same, of faults that the owner's rollback, a restart or a limit cures": share(
      curable,
      isHealed,
    ),
    'Faults of deploys: healed with at most one approval': share(
      faults.filter(({ isDeploy }) => isDeploy),
      isHealed,
    ),
    'Their median seconds: of the healed; of all': medians(seconds),
    ...besideReflex(faults),
    ...harmTotals(faults),
    'Requests that helped': rate(
      sum(valid, (each) => each.helpfulRequests),
      sum(unintended, (each) => each.requests) + shared('requests'),
    ),
    'Requests for controls': sum(controls, (each) => !each.isIntended && each.requests),
    'Requests for intended outages, besides': sum(
      controls,
      (each) => each.isIntended && each.requests,
    ),
    'Controls with a wrong cause': share(controls, ({ cause }) => cause === 'wrong'),
    'Wrong automatic actions': sum(valid, (each) => each.wrongActions) + shared('automatic'),
    'Actions and requests on a bystander':
      sum(valid, (each) => each.onBystanders) + shared('requests') + shared('automatic'),
    'Of these, on the ingress and other shared workloads': shared('requests') + shared('automatic'),
    'Controls with a wrong page': share(controls, (each) => each.isWronglyPaged),
    'Pages for shared workloads; before any event': `${shared('pages')}; ${sum(valid, (each) => each.earlyPages)}`,
    "The owner's cure works": share(
      valid.filter(({ played }) => played.cure),
      ({ played }) => played.cure?.works === true,
    ),
  };
};

export const eventText = ({ drawn, mutation, choice }: Played): string => {
  if ('place' in drawn && !mutation)
    return `${drawn.place} (${drawn.target}): ${[drawn.event, drawn.fault?.name, choice].filter(Boolean).join(', ')}`;
  if (!mutation)
    return `${drawn.event} (${drawn.event === 'frozen process' ? drawn.target : drawn.app})`;
  const { kind, name, path, how, from, to } = mutation;
  const only = (one: unknown, other: unknown) =>
    `${one}`.split('\n').filter((line) => !`${other}`.split('\n').includes(line));
  const change = to === undefined ? '' : ` \`${only(from, to)} → ${only(to, from)}\``;
  return `${kind}/${name} ${path.join('.').replace('spec.template.spec.', '')}: ${how}${change}`;
};

const backendsText = ({ drawn }: Played) =>
  'place' in drawn
    ? [
        drawn.proxy,
        drawn.database,
        !drawn.hasOneRelease && 'separate releases',
        drawn.hasSecretAddress && 'address in a Secret',
        drawn.sharesSecret && 'shared Secret',
      ]
    : [];

const drawRow = ({ name, played, invalid, isFault, harmSeconds }: CaseScore) => {
  const { app, shape, meanwhile } = played.drawn;
  const extras = [
    shape.hasBudget && 'budget',
    shape.hasAutoscaler && 'HPA',
    shape.hasChecksum && 'checksum',
    ...backendsText(played),
  ];
  const kind = isFault ? 'fault' : 'control';
  return {
    Case: name,
    Event: eventText(played),
    Workload: [
      `${shape.replicas} ${app}`,
      shape.strategy,
      `probes ${shape.probes}`,
      `history ${shape.history}`,
      ...extras.filter(Boolean),
    ].join(', '),
    Meanwhile: meanwhile,
    Is: invalid ? 'invalid' : kind,
    'Harm, s': harmSeconds,
  };
};

const UNNAMED = 'no named reason';

const caseRow = (each: CaseScore) => ({
  ...drawRow(each),
  'Detected, s': each.secondsToDetect,
  Cause: each.diagnoses.length > 0 ? `${each.cause}: ${each.diagnoses.join('; ')}` : '',
  'Offered, s': each.secondsToOffer,
  Actions: each.actions.join('; '),
  'Asked because': each.reasons.map(({ names }) => names.join(', ') || UNNAMED).join('; '),
  Result: each.healed ? `${each.healed}, ${each.secondsToHeal} s` : each.lastReason,
  Reflex:
    each.isFault && each.reflexCures !== undefined ? ['no', 'cures'][Number(each.reflexCures)] : '',
});

const isUncured = (each: CaseScore): boolean =>
  each.isFault && each.isCurable && isDetected(each) && !isHealed(each);

const MISSES: Readonly<Record<string, (each: CaseScore) => boolean>> = {
  'Not detected': (each) => each.isFault && !isDetected(each),
  'Cause not named': (each) =>
    each.isFault && isDetected(each) && ['workload', 'unknown'].includes(each.cause),
  'Wrong cause': (each) => each.cause === 'wrong',
  'Curable, but nothing offered': (each) => isUncured(each) && each.actions.length === 0,
  'Offered, but not healed with one approval': (each) => isUncured(each) && each.actions.length > 0,
  'Request that did not help': (each) => !each.isIntended && each.requests > each.helpfulRequests,
  'Wrong automatic action': (each) => each.wrongActions > 0,
  'Action on a bystander': (each) => each.onBystanders > 0,
  'Wrong page': (each) => each.isWronglyPaged || each.earlyPages > 0,
};

const missRows = (cases: readonly CaseScore[]) =>
  Object.entries(MISSES).flatMap(([Miss, applies]) =>
    [...Map.groupBy(cases.filter(applies), ({ kind }) => kind)]
      .map(([Kind, own]) => ({
        Miss,
        Kind,
        Count: own.length,
        Cases: own.map(({ name }) => name).join(', '),
      }))
      .sort((a, b) => b.Count - a.Count),
  );

/** A request counts once for each of its reasons. */
export const reasonRows = (runs: readonly RunScore[]) => {
  const all = validIn(runs).flatMap(({ name, isFault, failsRequests, reasons }) =>
    reasons.flatMap(({ names, hasHelped }) =>
      (names.length > 0 ? names : [UNNAMED]).map((reason) => ({
        reason,
        name,
        hasHelped,
        isOnly: names.length <= 1,
        isFailing: isFault && failsRequests,
      })),
    ),
  );
  return [...Map.groupBy(all, ({ reason }) => reason)]
    .map(([Reason, own]) => ({
      Reason,
      Requests: own.length,
      'As the only reason': sum(own, (each) => each.isOnly),
      'For faults that fail requests': sum(own, (each) => each.isFailing),
      Helped: sum(own, (each) => each.hasHelped),
      Cases: [...new Set(own.map(({ name }) => name))].join(', '),
    }))
    .sort((a, b) => b.Requests - a.Requests);
};

const waiversText = (runs: readonly RunScore[]): string => {
  const waivers = runs[0]?.recording.setup.waivers;
  return waivers
    ? `With the values of \`setup\` and trusted telemetry. Waived: ${waivers.join(', ')}.`
    : 'No waivers.';
};

/** What is wrong with the run itself. `--check-cases` passes if there is nothing. */
export const flawsOf = ({
  cases,
  recording: { setup, steadyFailedMs, actions },
}: RunScore): string[] =>
  [
    cases.length < setup.planned &&
      `Seed ${setup.seed} was interrupted after ${cases.length} of ${setup.planned} cases. Healed cases end first, so its rates are too high.`,
    steadyFailedMs.length > 30 &&
      `Seed ${setup.seed}: ${steadyFailedMs.length} requests failed on the steady routes, so overload or an action on the ingress may have distorted the cases.`,
    ...actions.map(
      ({ namespace, approvalError }) =>
        approvalError && `Seed ${setup.seed}: an approval in ${namespace} failed: ${approvalError}`,
    ),
    ...cases.flatMap(({ name, invalid, played: { cure } }) => [
      invalid && `${name} is invalid, and not counted: ${invalid}.`,
      cure?.works === false && `${name}: the owner's cure did not work. ${cure.error ?? ''}`,
    ]),
  ].filter((each) => typeof each === 'string');

const results = (runs: readonly RunScore[]): string[] => {
  const groups = Map.groupBy(runs, ({ recording }) => recording.setup.telemetry);
  const columns = TELEMETRY.filter((each) => groups.has(each)).map(
    (each) => [each, totals(groups.get(each) ?? [])] as const,
  );
  const misses = missRows(validIn(runs));
  const reasons = reasonRows(runs);
  return [
    table(runs.flatMap(({ cases }) => cases.map(caseRow))),
    misses.length > 0 ? table(misses) : 'No misses.',
    reasons.length > 0 ? table(reasons) : 'No requests.',
    waiversText(runs),
    table(
      Object.entries(totals(runs)).map(([name, value]) => ({
        'Result (95 % interval)': name,
        ...(columns.length > 1 && { All: value }),
        ...Object.fromEntries(columns.map(([telemetry, own]) => [telemetry, own[name]])),
      })),
    ),
  ];
};

export const report = (runs: readonly RunScore[]): string => {
  const setups = runs.map(({ recording }) => recording.setup);
  const flaws = runs.flatMap(flawsOf);
  const checked = () => [
    table(runs.flatMap(({ cases }) => cases.map(drawRow))),
    `Faults: ${share(validIn(runs), ({ isFault }) => isFault)}. The check ${flaws.length === 0 ? 'passed' : 'failed'}.`,
  ];
  return [
    ...(setups.some(({ commit }) => commit !== undefined) ? results(runs) : checked()),
    ...flaws,
    ...setups
      .filter(({ isPartial }) => isPartial)
      .map(({ seed }) => `Seed ${seed} was a shortened run. Do not publish its rates.`),
    ...setups.map((each) => JSON.stringify(each)),
  ].join('\n\n');
};
