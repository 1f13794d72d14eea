// SPDX-License-Identifier: Apache-2.0
/** What a request would write, field by field, and its warnings as a list. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus } from '../../api/incident.ts';
import { checksumOf } from '../../base/domain/deploy.ts';
import { parseJson } from '../../base/domain/json.ts';
import { MASK } from '../../base/domain/redaction/rule.ts';
import type { FieldDifference, ObjectDifference } from '../../base/domain/revert.ts';
import { replacedImages } from '../../control/incidents/text/release.ts';
import { clausesOf, sentence } from '../../control/incidents/text/words.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ChangedField } from '../model/approvals.ts';
import type { PendingRequest } from './approvals.ts';

type Field = FieldDifference & Pick<ChangedField, 'object'>;

const METADATA = /^(?:spec\.template\.)?metadata\.(?:labels|annotations)\.(.+)$/;
const OF_EVERY_DEPLOY =
  /^(?:(?:helm\.sh\/)?chart|app\.kubernetes\.io\/version|kubectl\.kubernetes\.io\/(?:restartedAt|last-applied-configuration))$/;

const isMinor = (path: string): boolean => {
  const [, key] = METADATA.exec(path) ?? [];
  return key !== undefined && (OF_EVERY_DEPLOY.test(key) || checksumOf(key) !== undefined);
};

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
  { spec }: HealingAction,
  changes: IncidentStatus['changes'] = [],
): readonly Field[] => {
  const { kind, name } = spec.workload;
  const object = `${kind} ${name}`;
  const images = changes
    .filter((each) => each.type === 'Template' && each.kind === kind && each.name === name)
    .sort((a, b) => (b.time ?? '').localeCompare(a.time ?? ''))
    .slice(0, 1)
    .flatMap(replacedImages);
  return spec.intents
    .flatMap(({ verb, body = '' }) => (verb === 'revert' ? listAt(parseJson(body)) : []))
    .filter((each) => at(each, 'op') !== 'test' && textAt(each, 'path').startsWith('/spec/'))
    .map((each) => {
      const [path, value] = [pathOf(textAt(each, 'path')), at(each, 'value')];
      if (value === undefined) return { object, path, after: null };
      const after = typeof value === 'string' ? value : JSON.stringify(value);
      const [image, another] = images.filter(
        ({ from }) => path.endsWith('.image') && from === after,
      );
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

/** Adds the fields to a request, and takes out of its steps and warnings what they show. */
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
      isMinor: isMinor(each.path),
    }))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const isListed = reverted.length > 0;
  return {
    ...request,
    ...(fields.length > 0 && { fields }),
    steps: request.steps.map((step, index) =>
      isListed && action.spec.intents[index]?.verb === 'restore'
        ? { ...step, isBookkeeping: true }
        : step,
    ),
    warnings: request.warnings
      .flatMap((each, index) =>
        index === 0 && action.spec.approvalReason ? clausesOf(each) : each,
      )
      .filter((each) => !(isListed && /^the revert restores \w+ \S+ \(/i.test(each)))
      // Any other first word may be the name of a workload.
      .map((each) =>
        (/^(?:the|an?|no|its?|if|this|that|run|check|restart) /.test(each)
          ? sentence(each)
          : each
        ).replace(/\.$/, ''),
      ),
  };
};
