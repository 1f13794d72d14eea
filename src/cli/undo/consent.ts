// SPDX-License-Identifier: Apache-2.0
/** Shows the preview of a rollback, and gets the approver's consent to it and to each of its risks. */
import { present } from '../../base/domain/actions/approval-case.ts';
import { rowOf } from '../../control/healing/actions/undo/revert/difference.ts';
import { accessWarnings } from '../../control/healing/actions/undo/revert/exposure.ts';
import type { Part } from '../../kubernetes/objects/parts.ts';
import { textsAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';
import { isSecret, objectText, type Previewed } from './preview.ts';

const namesOf = (objects: readonly Previewed[]): string => objects.map(objectText).join(', ');

export const hooksIn = (preview: readonly Previewed[]) =>
  preview.filter(({ effect }) => effect === 'hook');
export const untouchedIn = (preview: readonly Previewed[]) =>
  preview.filter(({ effect, isOutOfBounds }) => isOutOfBounds && effect === 'none');

const differenceText = (part: Part, object: Previewed): string => {
  const { now, after } = rowOf(part);
  return isSecret(object) || now === undefined
    ? `${part.path} changes`
    : `${part.path}: ${JSON.stringify(now)} -> ${JSON.stringify(after)}`;
};

/** A dry run removes no field that was set on the client side, so the manifests are compared too. */
const accessLines = ({ type, name, live, after = null, current, manifest, effect }: Previewed) =>
  present([
    ...accessWarnings(type.kind, name, {
      now: live ?? null,
      after: effect === 'hook' ? manifest : after,
    }),
    ...(effect === 'change' && current
      ? accessWarnings(type.kind, name, { now: current, after: manifest })
      : []),
  ]).map(({ text }) => `Warning: ${text}.`);

export const previewLines = (preview: readonly Previewed[]): readonly string[] => {
  const written = preview.filter(({ effect }) => effect !== 'none');
  const untouched = untouchedIn(preview);
  const secrets = written.filter((each) => isSecret(each) && each.effect === 'change');
  return [
    ...new Set(written.flatMap(accessLines)),
    ...written.flatMap((object) => [
      `${object.effect} ${objectText(object)}`,
      ...(object.differences ?? []).map((each) => `- ${differenceText(each, object)}`),
    ]),
    written.length === 0 && 'No object differs from that revision.',
    untouched.length > 0 && `The same in both revisions, and not written: ${namesOf(untouched)}.`,
    secrets.length > 0 &&
      `The old values of ${namesOf(secrets)} return. If a password was rotated, the old one may no longer work, or may be one that has leaked.`,
  ].filter((line) => line !== false);
};

const UNESCAPED = /[^\s"\\<>&]{6,}/g;

/** Masks the values of the release's Secrets, which an error from Helm may quote. */
export const withoutSecrets = (text: string, preview: readonly Previewed[]): string =>
  preview
    .filter(isSecret)
    .flatMap(({ manifest, live }) => [manifest, live])
    .flatMap((secret) => [
      ...Object.values(textsAt(secret, 'data')).map((each) => Buffer.from(each, 'base64')),
      ...Object.values(textsAt(secret, 'stringData')).map((each) => Buffer.from(each)),
    ])
    .filter(({ length }) => length > 0)
    // In a quoted patch, the line breaks and quotes of a value are escaped.
    .flatMap((value) => [
      value.toString('base64'),
      `${value}`,
      ...(`${value}`.match(UNESCAPED) ?? []),
    ])
    .toSorted((a, b) => b.length - a.length)
    .reduce((masked, value) => masked.replaceAll(value, '*'), text);

/** `--yes` answers only the last question. @throws Failure unless every answer is yes */
export const expectConsent = async (
  { options, confirm }: Pick<Asked, 'options' | 'confirm'>,
  preview: readonly Previewed[],
  summary: string,
): Promise<void> => {
  const hooks = hooksIn(preview);
  // A Job that the old revision ran once, such as a migration, runs again when Helm creates it.
  const jobs = preview.filter(({ effect, type }) => effect === 'create' && type.kind === 'Job');
  const conflicts = preview.flatMap((object) => {
    // What Helm has patched from the client conflicts with Helm itself.
    const others = object.conflicts?.filter((each) => each !== 'helm') ?? [];
    return others.length > 0 ? `${others.join(' and ')} set in ${objectText(object)}` : [];
  });
  const questions = [
    hooks.length > 0 &&
      options['hooks'] !== 'run' && {
        text: `Run the hooks ${namesOf(hooks)}, whose effect no preview shows?`,
        flag: '--hooks run or --hooks skip',
      },
    jobs.length > 0 &&
      options['hooks'] !== 'run' && {
        text: `Run ${namesOf(jobs)} again, whose effect no preview shows?`,
        flag: '--hooks run',
      },
    conflicts.length > 0 &&
      options['forceConflicts'] !== true && {
        text: `Overwrite what ${conflicts.join(', and what ')}?`,
        flag: '--force-conflicts',
      },
    options['yes'] !== true && { text: `${summary}?`, flag: '--yes' },
  ].filter((each) => each !== false);
  for (const { text, flag } of questions) {
    if (confirm === undefined)
      throw new Failure(EXIT.usage, `nothing was approved. ${text} To answer, add ${flag}`);
    if (!(await confirm(text))) throw new Failure(EXIT.finding, 'nothing was approved');
  }
};
