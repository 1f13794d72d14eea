// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident for a reader with ten seconds: one figure, one suspect and one error. The summary has the doubts and
 * statistics that this leaves out; only a contradiction is kept. Notifications, `status`, the console and MCP all take it from here. Pure.
 *
 * ```
 * Impact  web has been failing for 2 minutes (since 14:35); at worst, 64 % of requests fail.
 * Cause   Possibly the Helm upgrade of shop: web went from 1.1.0 to 1.2.0, and ConfigMap web-config changed.
 * Error   GET /items fails with "HTTP 500"
 * ```
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { ErrorClass } from '../../../base/domain/diagnosis/fault.ts';
import { ERROR_TRAITS } from '../../../base/domain/telemetry/logs/error-traits.ts';
import { briefly, type CauseLine, causeOf, outageSentence } from './cause.ts';
import { type EvidenceRow, isLeftOver } from './diagnosis.ts';
import { asShown, causingOutage, type IncidentFacts, isCountedCrash, isLeak } from './facts.ts';
import { mainImpactText } from './problem.ts';
import { suspectsRestart } from './release.ts';
import { type Summary, summaryOf, withSenderDoubt } from './summary.ts';
import { blamedChange, changeBehindOwnError } from './suspect.ts';
import { type Reading, withClockTimes } from './time.ts';
import { afterTrial, limitName } from './trial.ts';
import { listText, sentence, sentences } from './words.ts';

export interface ShortForm extends Summary {
  /** What the workload or Kubernetes says, unless the cause has it. */
  readonly error?: string | undefined;
}

/** In characters: about 25 words. */
const MAX_CAUSE = 170;

const MAX_CHECKED = 3;

/** Picks the evidence for the line "Error". @param isReplaced the cause no longer says what was observed */
const errorRow = (
  { outage, diagnosis }: IncidentStatus,
  isReplaced: boolean,
): EvidenceRow | undefined => {
  const { cause, impact, evidence = [] } = diagnosis ?? {};
  const own = evidence.filter(({ subject = cause?.name }) => subject === cause?.name);
  // A status code alone says least.
  const quoting =
    own.find(({ type }) => type === 'Error') ?? own.find(({ type }) => type === 'Status');
  if (!isReplaced) return quoting;
  // The impact has the one figure.
  const idle = ['Change', 'Measurement', ...(impact ? ['Comparison'] : [])];
  return outage ? undefined : (quoting ?? own.find(({ type = '' }) => !idle.includes(type)));
};

/** The limit of a container, as it was before any raise. */
const limitCause = ({ status, actions }: IncidentFacts): string | undefined => {
  const raised = actions.flatMap(({ spec, status: own }) =>
    own?.reason === 'Ineffective' ? [] : (spec.raisedLimit ?? []),
  );
  const { kind = '', name } = status.diagnosis?.cause ?? {};
  const limit = [...raised.slice(-1), ...(status.reachedLimits ?? [])].find(
    (each) => each.name === name && each.type === (kind === 'Crash' ? 'Memory' : kind),
  );
  if (limit?.container === undefined || limit.type === 'Volume') return undefined;
  const fact = `container ${[...new Set([limit.container, limit.name])].join(' of ')} reached its ${limitName(limit)} of ${limit.current}`;
  return status.diagnosis?.doubt === undefined ? sentence(fact) : `Possibly a limit: ${fact}.`;
};

const checkedText = ({ investigation }: IncidentStatus): string => {
  const read = (investigation?.checked ?? []).filter(
    ({ what, result }) => what === 'Logs' && result === 'Read',
  );
  const names = listText(
    read.map(({ workload }) => workload),
    MAX_CHECKED,
    ' and ',
  );
  return names && `the logs of ${names} do not explain it`;
};

/** Where nothing but the symptom was seen, that is not passed off as a cause. */
const unknownCause = (status: IncidentStatus): string | undefined => {
  const { cause, doubt, check, evidence: [first] = [], others = [] } = status.diagnosis ?? {};
  if (!cause || status.outage?.causedBy) return undefined;
  if (suspectsRestart(status))
    return `Not known. It began after a restart of ${cause.name} that changed nothing else in its pod template.`;
  if (!isLeftOver(cause.kind) && cause.kind !== 'Silent') return undefined;
  if (first?.type === 'Alert') return sentences(first.fact, 'the reason is not known');
  if (first?.type !== 'Measurement' && check !== 'NotKnown') return undefined;
  if (cause.kind === 'Silent')
    return `Not known. ${cause.name} does not respond: it may hang, or wait for something that it depends on.`;
  if (doubt === undefined) return `The fault is in ${cause.name}; the reason is not known.`;
  const next = others.find(({ name, kind }) => name !== cause.name && kind === 'Database');
  return sentences(
    `Not known. The fault may be in ${cause.name}, or in ${next?.name ?? 'something that it depends on'}`,
    checkedText(status),
  );
};

const loggedError = ({ errorClass }: { readonly errorClass?: string | undefined } = {}): string =>
  `The workload logs ${ERROR_TRAITS[errorClass as ErrorClass]?.description ?? 'a new error'}`;

/**
 * Words the cause from a trial, a change or a limit, where one of them says more than the evidence of the diagnosis.
 * This is wording only: it reads the stored status, and no decision reads its result.
 */
const specificCauseLine = (facts: IncidentFacts): CauseLine | undefined => {
  const { status, actions } = facts;
  const { cause, evidence = [] } = status.diagnosis ?? {};
  const tried = afterTrial(facts)?.cause ?? (actions.at(-1)?.spec.raisedLimit && limitCause(facts));
  const change = !tried && changeBehindOwnError(status);
  if (change) return { text: sentences(change, loggedError(cause)), shown: [] };
  if (!tried && (cause?.errorClass || cause?.pod)) return undefined;
  const known = tried ?? blamedChange(status) ?? limitCause(facts);
  if (known) return { text: known, shown: [] };
  const text = unknownCause(status);
  return text
    ? { text, shown: evidence.slice(0, 1).filter(({ type }) => type === 'Alert') }
    : undefined;
};

/** The message of Kubernetes can be of any length, so it may get a line of its own. */
const withOutage = (line: CauseLine, facts: IncidentFacts): Pick<ShortForm, 'cause' | 'error'> => {
  const [{ status }, { text: cause, hasOutage }] = [facts, line];
  if (!hasOutage) return { cause, ...(status.outage && { error: status.outage.message }) };
  const { parts } = causingOutage(status) ?? {};
  return parts?.quote && cause.length > MAX_CAUSE && !isCountedCrash(facts)
    ? { cause: outageSentence(facts, parts.fact), error: parts.quote }
    : { cause };
};

/** The reason for an approval is shown with its request. */
const withoutReason = (action: HealingAction): HealingAction =>
  action.spec.approvalCase?.waived
    ? action
    : { ...action, spec: { ...action.spec, approvalReason: '', approvalCase: undefined } };

/** @param program how the reader calls the plugin */
export const shortFormOf = (
  stored: IncidentFacts,
  reading: Reading,
  program?: string,
): ShortForm => {
  const facts = asShown(stored);
  const { status, actions } = facts;
  const summary = summaryOf({ ...facts, actions: actions.map(withoutReason) }, reading, program);
  const { diagnosis } = status;
  if (status.platform?.fact)
    return { ...summary, cause: sentence(status.platform.fact), error: status.platform.example };
  if (diagnosis === undefined || status.quorum || isLeak(facts)) return summary;
  const specific = specificCauseLine(facts);
  const line = specific ?? causeOf(facts, reading, true);
  const row = errorRow(status, specific !== undefined);
  const { cause, error } =
    row && !line.shown.includes(row)
      ? { cause: line.text, error: briefly(diagnosis.cause?.name, row) }
      : withOutage(line, facts);
  return {
    ...summary,
    cause: withSenderDoubt(
      withClockTimes(cause, reading) +
        (diagnosis.contradiction ? ` But ${diagnosis.contradiction}.` : ''),
      facts,
    ),
    impact: mainImpactText(facts, line.shown.concat(row ?? []), reading) || summary.impact,
    ...(error && { error: withClockTimes(error, reading) }),
  };
};
