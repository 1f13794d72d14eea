// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident for a reader with ten seconds: one figure, one suspect and one error. The summary has the doubts and
 * statistics that this leaves out. Notifications, `status`, the console and MCP all take it from here. Pure.
 *
 * ```
 * Impact  web has been failing for 2 minutes (since 14:35); at worst, 64 % of requests fail.
 * Cause   Possibly the Helm upgrade of shop: web went from 1.1.0 to 1.2.0, and ConfigMap web-config changed.
 * Error   GET /items fails with "HTTP 500"
 * ```
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import { isLeftOver, withoutSubject } from './diagnosis.ts';
import { type IncidentFacts, isLeak } from './facts.ts';
import { confidenceText, doubtText, mainImpactText } from './problem.ts';
import { suspectsRestart } from './release.ts';
import { type Summary, summaryOf } from './summary.ts';
import { blamedChange } from './suspect.ts';
import { type Reading, withClockTimes } from './time.ts';
import { afterTrial, limitName } from './trial.ts';
import { clausesOf, covers, sentence } from './words.ts';

export interface ShortForm extends Summary {
  /** What the workload or Kubernetes says, unless the cause has it. */
  readonly error?: string | undefined;
}

/** In characters: about 25 words. */
const MAX_CAUSE = 170;

/** The evidence has the words of a workload only inside these sentences. */
const QUOTED_ERRORS = [
  /: (.* fails? with ".*") \d+ % of the time/,
  /: it has begun to log the \w+ "(.*)"/,
];
const RATE = / \d+ % of the time instead of \d+ %(?:, though none of its calls does)?/g;
const COMPARISON = /; up to [\d.]+ % would be normal/;
/** A refusal ends with why a gentler method was not planned. */
const OTHER_METHOD =
  /\.?; the (?:replacement cannot start first|pods are not resized in place): .*?\.(?= [A-Z]|$)/;
/** A symptom that is only a figure explains nothing, and the impact has one. */
const FIGURE = /^[\d.]+ % of |^p\d+ is /;

/** @param isReplaced the cause no longer says what was observed */
const errorOf = (
  { outage, diagnosis }: IncidentStatus,
  isReplaced: boolean,
): string | undefined => {
  const own = (diagnosis?.evidence ?? []).filter(({ text }) =>
    text.startsWith(`${diagnosis?.cause?.name}: `),
  );
  const quoted = QUOTED_ERRORS.flatMap((pattern) =>
    own.flatMap(({ text }) => pattern.exec(text)?.[1] ?? []),
  );
  // A status code alone says least.
  const telling = quoted.find((each) => !/"HTTP \d+"$/.test(each)) ?? quoted[0];
  if (!isReplaced) return telling ?? outage?.message;
  // Evidence of a change has its distance from "the fault". The impact has the one figure.
  const [observed] = own
    .map(({ text }) => withoutSubject(diagnosis?.cause?.name ?? '', text).replaceAll(RATE, ''))
    .map((text) => text.replace(COMPARISON, ''))
    .filter((text) => !text.includes(' the fault') && !FIGURE.test(text))
    .filter((text) => !(diagnosis?.impact && text.includes('%')));
  return outage?.message ?? telling ?? observed;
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

/** Where nothing but the symptom was seen, that is not passed off as a cause. */
const unknownCause = (status: IncidentStatus): string | undefined => {
  const { cause, doubt, evidence = [], others = [] } = status.diagnosis ?? {};
  if (!cause || status.outage?.causedBy) return undefined;
  const fact = withoutSubject(cause.name, evidence[0]?.text ?? '');
  if (suspectsRestart(status))
    return `Not known. It began after a restart of ${cause.name} that changed nothing else in its pod template.`;
  if (!isLeftOver(cause.kind) && cause.kind !== 'Silent') return undefined;
  if (fact.startsWith('the alert ')) return `${sentence(fact)} The reason is not known.`;
  if (!FIGURE.test(fact)) return undefined;
  if (cause.kind === 'Silent')
    return `Not known. ${cause.name} does not respond: it may hang, or wait for something that it depends on.`;
  if (doubt === undefined) return `The fault is in ${cause.name}; the reason is not known.`;
  const next = others.find(({ name, kind }) => name !== cause.name && kind === 'Database');
  return `Not known. The fault may be in ${cause.name}, or in ${next?.name ?? 'something that it depends on'}.`;
};

/** Takes the doubt, the statistics and a second sentence of Kubernetes out of the cause. */
const diagnosedCause = (
  whole: string,
  { diagnosis, outage }: IncidentStatus,
  reading: Reading,
): string => {
  const second = outage ? ` ${sentence(outage.message)}` : '';
  return whole
    .replace(withClockTimes(doubtText(diagnosis?.doubt ?? ''), reading), '')
    .replace(diagnosis ? confidenceText(diagnosis) : '', '')
    .replaceAll(RATE, '')
    .replace(COMPARISON, '')
    .replaceAll(/ {2,}/g, ' ')
    .replace(`.${second}`, '.')
    .replace(/^(\S+): ((?:calls|container|pod) .*)/, (all, name, fact) =>
      fact.includes(name) ? sentence(fact.trim()) : all,
    )
    .trim();
};

/** Kubernetes' own message follows its reason in parentheses, and can be of any length. */
const withQuoteApart = (cause: string): Pick<ShortForm, 'cause' | 'error'> => {
  const [, fact, error] = /^([^(]* [A-Z]\w+) \((.{30,})\)\.$/s.exec(cause) ?? [];
  return fact && cause.length > MAX_CAUSE
    ? { cause: `${fact.replace(/: Unhealthy$/, '')}.`, error }
    : { cause };
};

/** A finding of the platform is a fact, followed by clauses with examples and doubts. */
const platformCause = (cause: string): Pick<ShortForm, 'cause' | 'error'> => {
  const [fact = cause, ...rest] = clausesOf(cause.replace(/\.$/, ''));
  const isDoubt = (clause: string): boolean => clause.startsWith('not certain, ');
  return {
    cause: `${fact}${rest.some(isDoubt) ? ' (not certain)' : ''}.`,
    error:
      rest
        .filter((each) => !isDoubt(each))
        .join('; ')
        .replace(/^for example, /, '') || undefined,
  };
};

/** The reason for an approval is shown with its request. */
const withoutReason = (action: HealingAction): HealingAction => ({
  ...action,
  spec: { ...action.spec, approvalReason: '' },
});

/** @param program how the reader calls the plugin */
export const shortFormOf = (
  facts: IncidentFacts,
  reading: Reading,
  program?: string,
): ShortForm => {
  const { status, actions } = facts;
  const summary = summaryOf({ ...facts, actions: actions.map(withoutReason) }, reading, program);
  const { diagnosis } = status;
  if (status.platform) return { ...summary, ...platformCause(summary.cause) };
  if (diagnosis === undefined || status.quorum || isLeak(facts)) return summary;
  const better =
    afterTrial(facts)?.cause ??
    (actions.at(-1)?.spec.raisedLimit && limitCause(facts)) ??
    blamedChange(status) ??
    limitCause(facts) ??
    unknownCause(status);
  const cause = better ?? diagnosedCause(summary.cause, status, reading);
  const error = withClockTimes(errorOf(status, better !== undefined) ?? '', reading);
  const isSaid = covers(cause.replace(' kept ', ' keeps '), error);
  return {
    ...summary,
    cause,
    response: summary.response.replace(OTHER_METHOD, '.'),
    impact: mainImpactText(facts, `${cause} ${error}`, reading) || summary.impact,
    ...(isSaid ? withQuoteApart(cause) : { error }),
  };
};
