// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident for a reader with ten seconds: one figure, one suspect and one error. The summary has the doubts and
 * statistics that this leaves out. Pure.
 *
 * ```
 * Impact  web has been failing for 2 minutes (since 14:35); at worst, 64 % of requests fail.
 * Cause   Possibly the Helm upgrade of shop: web 1.1.0 to 1.2.0, and ConfigMap web-config.
 * Error   GET /items fails with "HTTP 500"
 * ```
 */

import type { IncidentStatus } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import { deployName } from '../../../base/domain/deploy.ts';
import { isOfChange } from '../../../base/domain/disturbance.ts';
import { phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { withoutSubject } from './diagnosis.ts';
import { type IncidentFacts, isLeak } from './facts.ts';
import { confidenceText, doubtText, harmsOf } from './problem.ts';
import { replacedImages, shortImage } from './release.ts';
import { type Summary, summaryOf } from './summary.ts';
import { type Reading, withClockTimes } from './time.ts';
import { PROGRAM } from './todo.ts';
import { clausesOf } from './words.ts';

export interface ShortForm extends Summary {
  /** What the workload or Kubernetes says, unless the cause has it. */
  readonly error?: string | undefined;
  /** What a crashed container logged, or how to read that. */
  readonly log?: string | undefined;
}

const MAX_PARTS = 3;

/** The evidence has the words of a workload only inside these sentences. */
const QUOTED_ERRORS = [
  /: (.* fails? with ".*") \d+ % of the time/,
  /: it has begun to log the \w+ "(.*)"/,
];
const RATE = / \d+ % of the time instead of \d+ %(?:, though none of its calls does)?/g;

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
  if (!isReplaced) return telling;
  // Evidence of a change has its distance from "the fault". The impact has the one figure.
  const [observed] = own
    .map(({ text }) => withoutSubject(diagnosis?.cause?.name ?? '', text).replaceAll(RATE, ''))
    .filter((text) => !text.includes(' the fault') && !(diagnosis?.impact && text.includes('%')));
  return outage?.message ?? telling ?? observed;
};

/** Such as `web 1.1.0 to 1.2.0`. */
const versionsOf = (change: IncidentChange): readonly string[] =>
  replacedImages(change).map(({ from, to }) => {
    const [before, after] = [shortImage(from), shortImage(to)];
    if (before === after) return `another image of ${change.name}`;
    const name = /^[^:]+:/.exec(before)?.[0] ?? '';
    return name === `${change.name}:` && after.startsWith(name)
      ? `${change.name} ${before.slice(name.length)} to ${after.slice(name.length)}`
      : `${change.name} from ${before} to ${after}`;
  });

const listed = (parts: readonly string[]): string => {
  const shown = parts.slice(0, MAX_PARTS).concat(parts.length > MAX_PARTS ? 'more' : []);
  return [shown.slice(0, -1).join(', '), shown.at(-1)].filter(Boolean).join(', and ');
};

export const isPartOf = (
  deploy: IncidentStatus['deploy'],
  { manager, time = '' }: IncidentChange,
): boolean =>
  deploy !== undefined &&
  manager === deploy.manager &&
  time >= deploy.time &&
  time <= deploy.lastTime;

/** The parts of one deploy are one suspect. */
const suspectOf = ({ changes = [], deploy }: IncidentStatus): string | undefined => {
  const suspects = changes.filter(({ suspect, type }) => suspect && type !== 'Secret');
  const [first] = suspects;
  if (first === undefined) return undefined;
  const isOfDeploy = (change: IncidentChange): boolean => isPartOf(deploy, change);
  const versions = changes.filter((each) => each.suspect || isOfDeploy(each)).flatMap(versionsOf);
  const others = suspects
    .filter((each) => versionsOf(each).length === 0)
    .map(
      ({ kind, name, operation = 'Updated' }) =>
        `${kind} ${name}${operation === 'Updated' ? '' : ` was ${operation.toLowerCase()}`}`,
    );
  const parts = [...new Set([...versions, ...others])];
  const fields =
    first.fields.length > 0
      ? ` (${first.fields[0]}${first.fields.length > 1 ? ' and more' : ''})`
      : '';
  const what = `${listed(parts)}${versions.length === 0 && parts.length === 1 ? fields : ''}`;
  if (deploy?.origin === undefined || !suspects.every(isOfDeploy)) {
    const { manager } = first;
    const by =
      manager &&
      suspects.every((each) => each.manager === manager) &&
      ` by ${deployName({ manager })}`;
    return `${others.length === 0 ? 'release' : 'change'}${by || ''}: ${what}`;
  }
  const { kind, name } = deploy.origin;
  return `${kind === 'Helm' ? `Helm upgrade of ${name}` : `deploy of ${deployName(deploy)}`}: ${what}`;
};

/** A trial is an experiment, so its result counts for more than the diagnosis. */
const afterTrial = ({ actions }: IncidentFacts): Pick<Summary, 'title' | 'cause'> | undefined => {
  const last = actions.at(-1);
  if (
    last?.status?.trial?.verdict !== 'Better' ||
    !['Verifying', 'Succeeded'].includes(phaseOf(last))
  )
    return undefined;
  const { raisedLimit, workload, rule } = last.spec;
  if (rule) return undefined;
  return raisedLimit
    ? {
        title: `Limit too low in ${workload.name}`,
        cause: `The ${raisedLimit.field} of ${workload.name} was too low: in a trial, a pod did clearly better with ${raisedLimit.proposed} than with ${raisedLimit.current}.`,
      }
    : {
        title: `Bad state in the pods of ${workload.name}`,
        cause: `Something that the running pods of ${workload.name} held: in a trial, a new pod did clearly better.`,
      };
};

const blamedChange = (status: IncidentStatus): string | undefined => {
  const { cause, doubt } = status.diagnosis ?? {};
  const isBlamed = isOfChange(cause?.kind);
  // Kubernetes says what is down, and a change before that is only a suspect.
  const suspect = (isBlamed || status.outage) && !status.outage?.causedBy && suspectOf(status);
  if (!suspect) return undefined;
  return `${isBlamed && doubt === undefined ? 'The' : 'Possibly the'} ${suspect}.`;
};

/**
 * A diagnosis names a release or a setting. If one deploy gave a workload both, no pod has run one without the other,
 * and the probability is that of the deploy. Returns the lines of the summary that then differ.
 */
export const wholeDeployLines = (
  { status }: IncidentFacts,
  summary: Pick<Summary, 'cause'>,
): Pick<Summary, 'title' | 'cause'> | undefined => {
  const { diagnosis, deploy, changes = [] } = status;
  const blamed = blamedChange(status);
  if (!blamed || !diagnosis?.cause || !isOfChange(diagnosis.cause.kind)) return undefined;
  const { name } = diagnosis.cause;
  const suspects = changes.filter(({ suspect, type }) => suspect && type !== 'Secret');
  const isMixed =
    suspects.every((each) => isPartOf(deploy, each)) &&
    suspects.some(({ type }) => type === 'ConfigMap') &&
    changes.some(
      (each) => each.name === name && isPartOf(deploy, each) && versionsOf(each).length > 0,
    );
  if (!isMixed) return undefined;
  const detail = summary.cause.replace(confidenceText(diagnosis), '').trim();
  return {
    title: `Bad deploy of ${name}${diagnosis.doubt === undefined ? '' : ' (suspected)'}`,
    cause: `${blamed} The image and the settings changed together, so either may be at fault. ${detail}`,
  };
};

/** `kubectl rollout` does not know Helm's revisions. This only reads too: a rollback may have been refused for good reason. */
const ownersCommand = (command: string, { deploy }: IncidentStatus): string => {
  const { origin, objects = [] } = deploy ?? {};
  const isOfDeploy = objects.some(({ kind, name }) =>
    command.startsWith(`kubectl rollout history ${kind.toLowerCase()}/${name} `),
  );
  return isOfDeploy && origin?.kind === 'Helm'
    ? `helm history ${origin.name} -n ${origin.namespace}`
    : command;
};

const screenSummary = (facts: IncidentFacts, reading: Reading, program = PROGRAM): ShortForm => {
  const { commands, ...lines } = summaryOf(facts, reading, program);
  const summary = { ...lines, commands: commands.map((each) => ownersCommand(each, facts.status)) };
  const { crashLog, state, harm, outage, occurrences } = facts.status;
  if (crashLog) return { ...summary, log: crashLog.line };
  const isCrashing =
    state !== 'Resolved' &&
    !harm?.recoveredAt &&
    (outage?.reason === 'Crashing' || !!occurrences?.crashes);
  return isCrashing && !summary.commands.some((each) => each.startsWith('kubectl logs --previous'))
    ? { ...summary, log: `To see why it crashes: ${program} scan -n ${facts.metadata.namespace}` }
    : summary;
};

/** The summary with all doubts and statistics, for `explain` and its like. */
export const longFormOf = (facts: IncidentFacts, reading: Reading, program?: string): ShortForm => {
  const summary = screenSummary(facts, reading, program);
  return { ...summary, ...wholeDeployLines(facts, summary) };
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

/** @param program how the reader calls the plugin */
export const shortFormOf = (
  facts: IncidentFacts,
  reading: Reading,
  program?: string,
): ShortForm => {
  const summary = screenSummary(facts, reading, program);
  const { status } = facts;
  const { diagnosis } = status;
  if (status.platform) return { ...summary, ...platformCause(summary.cause) };
  if (diagnosis === undefined || status.quorum || isLeak(facts)) return summary;
  const diagnosed = summary.cause
    .replace(withClockTimes(doubtText(diagnosis.doubt ?? ''), reading), '')
    .replace(confidenceText(diagnosis), '')
    .replaceAll(RATE, '')
    .replaceAll(/ {2,}/g, ' ')
    .trim();
  const lines = afterTrial(facts) ?? { cause: blamedChange(status) ?? diagnosed };
  const error = withClockTimes(errorOf(status, lines.cause !== diagnosed) ?? '', reading);
  return {
    ...summary,
    ...wholeDeployLines(facts, summary),
    ...lines,
    impact: harmsOf(facts, summary.cause, reading)[0]?.text ?? summary.impact,
    error: lines.cause.toLowerCase().includes(error.toLowerCase()) ? undefined : error,
  };
};
