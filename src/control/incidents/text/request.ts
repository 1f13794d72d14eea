// SPDX-License-Identifier: Apache-2.0
/** What an approval does, and what to check first. Of the values, it has only images and limits, which every reader may see. */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { WrittenField } from '../../../api/revert.ts';
import { parseJson } from '../../../base/domain/runtime/json.ts';
import { actedOn, wordsOf } from '../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { objectText } from './action.ts';
import { isMinorField, shortField, shortImage } from './release.ts';
import { listText, sentence } from './words.ts';

const MAX_LISTED = 4;

/** The operations of a rollback's JSON Patch that change the workload. */
export const rollbackEdits = ({ spec }: HealingAction): readonly unknown[] =>
  spec.intents
    .flatMap(({ verb, body = '' }) => (verb === 'revert' ? listAt(parseJson(body)) : []))
    .filter((each) => at(each, 'op') !== 'test' && textAt(each, 'path').startsWith('/spec/'));

const revertText = (fields: readonly WrittenField[]): string => {
  const objectOf = ({ kind, name }: WrittenField): string => `${kind} ${name}`;
  if (fields.length > 0 && fields.every(({ path }) => path === 'spec.replicas'))
    return `scales ${listText(fields.map(objectOf), MAX_LISTED, ' and ')} back to the earlier number of replicas`;
  const created = fields.filter(({ path }) => path === '*');
  const edited = fields.filter((each) => !created.includes(each));
  const isImage = ({ path }: WrittenField): number => Number(path.endsWith('.image'));
  const main = Map.groupBy(
    edited.filter(({ path }) => !isMinorField(path)).sort((a, b) => isImage(b) - isImage(a)),
    objectOf,
  );
  const minor = [...new Set(edited.map(objectOf))].filter((each) => !main.has(each));
  const restored = [...main].map(([object, own]) => {
    const paths = new Set(own.map(({ path }) => shortField(path)));
    return `${object} (${listText([...paths], MAX_LISTED, ', ')})`;
  });
  return [
    restored.length > 0 && `undoes the change to ${listText(restored, MAX_LISTED, ' and ')}`,
    minor.length > 0 && `restores checksums or labels of ${listText(minor, MAX_LISTED, ' and ')}`,
    created.length > 0 && `creates ${listText(created.map(objectOf), MAX_LISTED, ' and ')} again`,
  ]
    .filter(Boolean)
    .join(', and ');
};

const changeOf = (action: HealingAction): string | undefined => {
  const { revert, approvalCase } = action.spec;
  if (revert?.helm) return `rolls ${objectText(action)} back, with your own helm`;
  if (revert)
    return revertText(revert.fields ?? []) || `undoes the change to ${objectText(action)}`;
  const object = `${actedOn(action).kind} ${actedOn(action).name}`;
  const images = rollbackEdits(action)
    .filter((each) => /ontainers\/\d+\/image$/.test(textAt(each, 'path')))
    .map((each) => shortImage(textAt(each, 'value')));
  if (images.length > 0)
    return `rolls ${object} back to the revision with image ${listText([...new Set(images)], MAX_LISTED, ' and ')}`;
  return approvalCase?.effect ?? wordsOf(action).will?.(object);
};

/** Such as `Homeostat replaces pod web-1.` */
export const effectOf = (action: HealingAction): string | undefined => {
  const change = changeOf(action);
  return change && `${action.spec.rule ? 'By a rule of the policy, ' : ''}Homeostat ${change}.`;
};

/** The reasons for asking, without what {@link effectOf} says. */
export const warningsOf = ({ spec }: HealingAction): readonly string[] =>
  (spec.approvalCase?.clauses ?? [])
    .flatMap(({ text, isPlan }) => (isPlan || text === '' ? [] : text))
    // Any other first word may be the name of a workload.
    .map((each) =>
      /^(?:the|an?|no|its?|if|this|that|run|check|restart|revision|container|pod|anyone) /.test(
        each,
      )
        ? sentence(each).replace(/\.$/, '')
        : each,
    );
