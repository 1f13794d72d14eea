// SPDX-License-Identifier: Apache-2.0
/** What a request would write, field by field. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus } from '../../api/incident.ts';
import { isUndo } from '../../base/domain/action-traits.ts';
import { MASK } from '../../base/domain/redaction/rule.ts';
import type { FieldDifference, ObjectDifference } from '../../base/domain/revert.ts';
import { isMinorField, replacedImages } from '../../control/incidents/text/release.ts';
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

/** A patch has only the values that it writes. The Incident has the present image. */
const ofRollback = (
  action: HealingAction,
  changes: IncidentStatus['changes'] = [],
): readonly Field[] => {
  const { kind, name } = action.spec.workload;
  const object = `${kind} ${name}`;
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

const rankOf = ({ path, isMinor }: ChangedField): number =>
  isMinor ? 2 : Number(!path.endsWith('.image'));

/** Adds the fields to a request, and takes out of its steps what they show. */
export const withFields = (
  request: PendingRequest,
  action: HealingAction,
  known: {
    readonly values?: readonly ObjectDifference[] | undefined;
    readonly changes?: IncidentStatus['changes'];
  },
): PendingRequest => {
  const reverted = ofRevert(action, known.values ?? []);
  const fields = [...reverted, ...ofRollback(action, known.changes), ...ofLimit(action)]
    .map((each) => ({
      ...each,
      path: each.path.replace(/^spec\.template\.spec\./, ''),
      isMinor: isMinorField(each.path),
    }))
    .sort((a, b) => rankOf(a) - rankOf(b));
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
