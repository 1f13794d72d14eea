// SPDX-License-Identifier: Apache-2.0
/** Turns changed signals and new log templates into findings, with their text. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { ObservationType } from '../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { lookupOf } from '../../base/domain/telemetry/logs/lookup-errors.ts';
import { logQuote, textQuote } from '../../base/domain/telemetry/quotation.ts';
import { significant, wholePercent } from '../../base/domain/text/format.ts';
import { hasCeased, SLOT_MS } from '../../theory/inference/shift.ts';
import {
  evidenceOfRun,
  isRunOngoing,
  quoteOfPattern,
  type ServiceLogs,
} from '../signals/logs/log-patterns.ts';
import { mayImplicate } from '../signals/services.ts';
import {
  HARMLESS_ADOPT_MS,
  type Measure,
  type ObservationSource,
  type ShiftedSignal,
  traceIdsOf,
} from '../signals/signals.ts';
import { errorFieldsOf } from './error-fields.ts';
import type { Family, Finding } from './finding.ts';

/** Programs have about this many times more kinds of warnings than of errors. */
const WARNINGS = 10;

const level = ({ value, usualValue }: ShiftedSignal, unit: string, per = 1): string =>
  `${significant(value / per, 2)} ${unit} instead of ${significant(usualValue / per, 2)} ${unit}`;
const ms = (s: ShiftedSignal): string =>
  `${level(s, 'ms')}${s.share < 0.9 ? `, ${wholePercent(s.share)} of the time` : ''}`;
const often = ({ share, usualShare }: ShiftedSignal): string =>
  `${wholePercent(share)} of the time instead of ${wholePercent(usualShare)}`;
const calls = ({ party, callee }: ShiftedSignal): string =>
  `calls from ${party.name}${callee === undefined ? '' : ` to ${callee.name}`}`;

/** The most frequent error text or statement among the observations. */
const detailOf = ({ witnesses }: ShiftedSignal): string | undefined =>
  [
    ...Map.groupBy(
      witnesses.flatMap(({ detail }) => detail ?? []),
      (text) => text,
    ).values(),
  ].sort((a, b) => b.length - a.length)[0]?.[0];

/** The error code that most of the failed requests got from a call. */
const rejectedOf = ({ measure, witnesses }: ShiftedSignal): ObservationSource['rejected'] => {
  const all = measure === 'ownErrors' ? witnesses.flatMap(({ rejected }) => rejected ?? []) : [];
  return [...Map.groupBy(all, ({ by }) => by).values()].find(
    ({ length }) => 2 * length > witnesses.length,
  )?.[0];
};

/** A status code alone has no text of the program. */
const STATUS_ALONE = /^HTTP \d+$/;

const quoted = (error: string): string =>
  STATUS_ALONE.test(error) ? `"${error}"` : textQuote(error);

const failing = (subject: string, s: ShiftedSignal): string => {
  const error = detailOf(s);
  return error === undefined ? subject : `${subject} with ${quoted(error)}`;
};

const afterCalls = (s: ShiftedSignal): string => {
  const rejected = rejectedOf(s);
  if (rejected !== undefined)
    return `, after ${rejected.by?.name ?? 'a call'} answered ${quoted(rejected.code)}`;
  return s.witnesses.some((each) => each.rejected) ? '' : ', though none of its calls does';
};

type Clause = (signal: ShiftedSignal) => string;
type Description = readonly [Family, brief: Clause, statistics?: Clause];

const DESCRIPTIONS: Readonly<Record<Measure, Description>> = {
  latency: ['slow', (s) => `${s.operation} takes ${ms(s)}`],
  errors: ['failing', (s) => failing(`${s.operation} fails`, s), often],
  meanLatency: ['slow', (s) => `${s.step || 'a request'} takes ${ms(s)}`],
  countedErrors: ['failing', () => 'requests fail', often],
  self: ['selfTime', (s) => `its own work in ${s.operation} takes ${ms(s)}`],
  ownErrors: [
    'ownErrors',
    (s) => failing(`${s.operation} fails`, s),
    (s) => often(s) + afterCalls(s),
  ],
  wait: ['waiting', (s) => `${s.operation} waits for ${s.callee?.name} for ${ms(s)}`],
  failedCalls: ['failedCalls', (s) => failing(`${calls(s)} fail`, s), often],
  meanWait: ['waiting', (s) => `${calls(s)} take ${ms(s)}`],
  countedCalls: ['failedCalls', (s) => `${calls(s)} fail`, often],
  gap: ['network', (s) => `${calls(s)} are in transit for ${ms(s)}`],
  unanswered: ['silence', (s) => failing(`${calls(s)} in ${s.operation} fail`, s), often],
  lastCall: [
    'lastCall',
    (s) => `${s.operation} in ${s.party.name} stops after its call to ${s.callee?.name}`,
    often,
  ],
  query: [
    'query',
    (s) => `${detailOf(s) ?? s.step} from ${s.party.name} in ${s.callee?.name} takes ${ms(s)}`,
  ],
  connect: [
    'pool',
    (s) => `${s.party.name} waits for a connection to ${s.callee?.name} for ${ms(s)}`,
  ],
  remote: ['remote', (s) => `${calls(s)} take ${ms(s)}`],
  missing: ['form', (s) => `${s.operation} lacks ${s.step}`, often],
  unexpected: ['form', (s) => `${s.operation} has ${s.step}`, often],
  repeated: ['repetition', (s) => `${s.operation} repeats ${s.step} in a row (N+1)`, often],
  fanned: ['repetition', (s) => `${s.operation} fans out into many of ${s.step}`, often],
  load: ['surge', (s) => `requests arrive at ${level(s, 'per second')}`],
  cpu: ['cpu', (s) => `it uses ${level(s, 'cores')}`],
  throttled: ['throttled', () => 'it is at its CPU limit', often],
  memory: ['memory', (s) => `it uses ${level(s, 'MiB', 2 ** 20)}`],
  pool: ['pool', (s) => `its pool keeps ${level(s, 'requests')} waiting`],
};

/** These measures are attributed to the callee, until an attribution rule moves them. */
const CALLEE_MEASURES: readonly Measure[] = ['gap', 'unanswered', 'remote', 'query', 'lastCall'];
const COUNTED: readonly Measure[] = ['meanLatency', 'countedErrors', 'meanWait', 'countedCalls'];
const IN_MS: readonly Measure[] = [
  'latency',
  'meanLatency',
  'self',
  'wait',
  'meanWait',
  'gap',
  'query',
  'connect',
  'remote',
];

const podsOf = (witnesses: readonly ObservationSource[]): readonly string[] =>
  witnesses.flatMap(({ podUid }) => podUid ?? []);

const familyOf = ({ measure, callee }: ShiftedSignal, isLookup: boolean): Family => {
  if (measure !== 'unanswered') return DESCRIPTIONS[measure][0];
  if (callee === undefined) return 'unreachable';
  if (isLookup) return 'lookup';
  return callee.isDatabase ? 'refused' : 'silence';
};

/** The detail of any other measure is a statement. */
const ERROR_MEASURES: readonly Measure[] = ['errors', 'ownErrors', 'failedCalls', 'unanswered'];

const hostOf = ({ party, callee }: ShiftedSignal): string | undefined => {
  const { namespace } = callee?.workload ?? callee?.standsFor ?? {};
  return namespace && namespace !== party.workload?.namespace
    ? `${callee?.name}.${namespace}`
    : callee?.name;
};

/** Returns whether a signal blames a workload that its reporter may not report on. */
export const isHearsay = ({ party, callee }: ShiftedSignal): boolean =>
  callee?.workload != null && !mayImplicate(party, callee.workload.namespace);

const typeOf = (signal: ShiftedSignal): ObservationType => {
  const error = ERROR_MEASURES.includes(signal.measure) ? detailOf(signal) : undefined;
  if (error !== undefined) return STATUS_ALONE.test(error) ? 'Status' : 'Error';
  return signal.measure === 'countedErrors' ? 'Measurement' : 'Other';
};

const worded = (signal: ShiftedSignal): Pick<Finding, 'text' | 'wording'> => {
  const { measure, party, callee, operation, step } = signal;
  const [, clause, statistics] = DESCRIPTIONS[measure];
  const [brief, type] = [clause(signal), typeOf(signal)];
  if (statistics)
    return { text: `${brief} ${statistics(signal)}`, wording: { type, brief, topic: brief } };
  const topic = [measure, party.name, callee?.name, operation, step].filter(Boolean).join(' ');
  return { text: brief, wording: { type, topic } };
};

export const signalFinding = (signal: ShiftedSignal): Finding => {
  const { measure, party, callee, evidence, among, onsetMs, witnesses, size } = signal;
  const { share, usualShare, isFading, goodStart } = signal;
  const rejectedBy = rejectedOf(signal)?.by;
  const lookup = measure === 'unanswered' ? lookupOf(detailOf(signal)) : undefined;
  const family = familyOf(signal, lookup !== undefined);
  return {
    ...errorFieldsOf(
      ERROR_MEASURES.includes(measure) ? detailOf(signal) : '',
      hostOf(signal),
      family === 'refused' && !signal.isFromStart,
    ),
    ...(lookup && { lookup }),
    ...(rejectedBy && { rejectedBy }),
    evidence,
    among,
    onsetMs,
    size,
    share,
    usualShare,
    isFading,
    goodStart,
    at: party,
    ...(CALLEE_MEASURES.includes(measure) && { at: callee ?? party, isHearsay: isHearsay(signal) }),
    family,
    ...worded(signal),
    namespace: party.workload?.namespace,
    traceIds: traceIdsOf(witnesses),
    podUids: podsOf(witnesses),
    perSecond: signal.perSecond * (witnesses.at(-1)?.requests ?? 1),
    ...(IN_MS.includes(measure) && { excessMs: signal.value - signal.usualValue }),
    ...(family === 'throttled' && { isFromStart: signal.isFromStart }),
    isCounted: COUNTED.includes(measure),
    ...(family === 'failing' && {
      isAbandoned: 2 * witnesses.filter((each) => each.isAbandoned).length > witnesses.length,
    }),
    ...((measure === 'latency' || measure === 'errors') &&
      2 * witnesses.filter((each) => each.hasOpenCall).length > witnesses.length && {
        hasOpenCall: true,
      }),
    ...(callee !== undefined && callee !== party && { call: { caller: party, callee } }),
  };
};

/** Returns the warnings and errors that a service has begun to log. */
export const logFindings = (at: Party, logs: ServiceLogs, nowMs: UnixMs): readonly Finding[] =>
  logs.patterns.flatMap((pattern) => {
    const { level, name, run } = pattern;
    const { fromMs, lines, witnesses } = run;
    const { onsetMs = fromMs } = run;
    if (level === 'info' || nowMs - onsetMs > HARMLESS_ADOPT_MS || hasCeased(run, nowMs)) return [];
    if (!isRunOngoing(run, logs)) return [];
    const quote = quoteOfPattern(pattern);
    return {
      at,
      family: 'logs',
      ...run.error?.fields,
      evidence: evidenceOfRun(run),
      isFading: nowMs - run.toMs > 2 * SLOT_MS + (run.toMs - fromMs) / run.times,
      among: level === 'error' ? 1 : WARNINGS,
      onsetMs,
      text: `it has begun to log the ${level} ${quote}, ${lines} so far`,
      wording: { type: 'Error', brief: quote, topic: `log ${logQuote(name)}` },
      namespace: at.workload?.namespace,
      traceIds: traceIdsOf(witnesses),
      podUids: podsOf(witnesses),
    };
  });
