// SPDX-License-Identifier: Apache-2.0
/** What a request would write, field by field. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus } from '../../api/incident.ts';
import { isUndo } from '../../base/domain/actions/action-traits.ts';
import type { FieldDifference, ObjectDifference } from '../../base/domain/actions/revert.ts';
import { isFieldOfReason } from '../../base/domain/diagnosis/changes/outage-fit.ts';
import { MASK } from '../../base/domain/text/redaction/rule.ts';
import { logLineOf } from '../../control/incidents/text/log-line.ts';
import { isMinorField, replacedImages, shortField } from '../../control/incidents/text/release.ts';
import { rollbackEdits } from '../../control/incidents/text/request.ts';
import { actionIdOf } from '../../kubernetes/objects/healing-action.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ChangedField } from '../model/approvals.ts';
import type { PendingRequest } from './approvals.ts';

type Field = FieldDifference & Pick<ChangedField, 'object'>;

/** The HealingAction names the fields to everyone. The values come only for the objects that the user may read. */
const ofRevert = ({ spec }: HealingAction, values: readonly ObjectDifference[]): readonly Field[] =>
  (spec.revert?.fields ?? []).map(({ kind, name, path }) => {
    const object = `${kind} ${name}`;
    if (path === '*')
      return { object, path: 'the whole object', now: 'deleted', after: 'created again' };
    const read = values.find((each) => each.kind === kind && each.name === name);
    return { object, path, ...read?.fields?.find((each) => each.path === path) };
  });

const pathOf = (pointer: string): string =>
  pointer
    .slice(1)
    .replaceAll(/\/(\d+)(?=\/|$)/g, '[$1]')
    .replaceAll('/', '.')
    .replaceAll('~1', '/')
    .replaceAll('~0', '~');

/** A patch has only the values that it writes. The Incident has the present image, and `watch` has all values. */
const ofRollback = (
  action: HealingAction,
  [read]: readonly ObjectDifference[],
  changes: IncidentStatus['changes'] = [],
): readonly Field[] => {
  const { kind, name } = action.spec.workload;
  const object = `${kind} ${name}`;
  if (read?.fields && !action.spec.revert) return read.fields.map((each) => ({ object, ...each }));
  const images = changes
    .filter((each) => each.type === 'Template' && each.kind === kind && each.name === name)
    .sort((a, b) => (b.time ?? '').localeCompare(a.time ?? ''))
    .slice(0, 1)
    .flatMap(replacedImages);
  return rollbackEdits(action).map((each) => {
    const [path, value] = [pathOf(textAt(each, 'path')), at(each, 'value')];
    if (value === undefined) return { object, path, after: null };
    const after = typeof value === 'string' ? value : JSON.stringify(value);
    const [image, another] = images.filter(({ from }) => path.endsWith('.image') && from === after);
    if (image && !another) return { object, path: image.path, now: image.to, after };
    return { object, path, ...(!after.includes(MASK) && { after }) };
  });
};

const ofLimit = ({ spec: { raisedLimit } }: HealingAction): readonly Field[] => {
  if (raisedLimit === undefined) return [];
  const { kind, name, field, current, proposed } = raisedLimit;
  return [{ object: `${kind} ${name}`, path: field, now: current, after: proposed }];
};

interface Known {
  readonly values?: readonly ObjectDifference[] | undefined;
  readonly status?: IncidentStatus | undefined;
}

/** Kubernetes' reason points at the field, or an error names its variable or key. This only orders the rows. */
const explains = (path: string, status: IncidentStatus | undefined): boolean => {
  const key = /^(?:env|data)\.(.{3,})$/.exec(shortField(path))?.[1];
  const lines = [
    logLineOf(status),
    ...(status?.investigation?.errors ?? []).map(({ line }) => line),
    ...(status?.investigation?.workers ?? []).map(({ line }) => line),
  ];
  return (
    isFieldOfReason(path, status?.outage?.reason) ||
    (key !== undefined && lines.some((line) => line?.split(/[^\w.-]+/).includes(key)))
  );
};

const rankOf = (field: Field, status: IncidentStatus | undefined): number => {
  if (isMinorField(field.path)) return 4;
  if (explains(field.path, status)) return 0;
  if (field.path.endsWith('.image')) return 1;
  return 'now' in field || 'after' in field ? 2 : 3;
};

/** What an action writes: first what explains the error, and last what has no value to show. */
export const changedFields = (
  action: HealingAction,
  { values = [], status }: Known,
): readonly ChangedField[] =>
  [...ofRevert(action, values), ...ofRollback(action, values, status?.changes), ...ofLimit(action)]
    .map((field) => ({ field, rank: rankOf(field, status) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ field, rank }) => ({
      ...field,
      path: field.path.replace(/^spec\.template\.spec\./, ''),
      isMinor: isMinorField(field.path),
      ...(rank === 0 && { explainsError: true }),
    }));

/** Adds the fields to a request, and takes out of its steps what they show. */
export const withFields = (
  request: PendingRequest,
  action: HealingAction,
  known: Known,
): PendingRequest => {
  const [fields, reverted] = [changedFields(action, known), action.spec.revert?.fields ?? []];
  const { trial, rule, raisedLimit, intents } = action.spec;
  // The API requests of these are only their beginning. Of the others, the table and the steps say more than a sentence.
  const effect = trial || rule || raisedLimit ? request.effect : undefined;
  const isSaid = (verb = ''): boolean =>
    verb === 'restore' ? reverted.length > 0 : effect !== undefined && !isUndo(actionIdOf(action));
  return {
    ...request,
    effect,
    ...(fields.length > 0 && { fields }),
    steps: request.steps.map((step, index) =>
      isSaid(intents[index]?.verb) ? { ...step, isBookkeeping: true } : step,
    ),
  };
};
