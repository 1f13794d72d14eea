// SPDX-License-Identifier: Apache-2.0
/** Which fields an Argo CD Application leaves to others. */
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';

const selects = (rule: unknown, object: unknown): boolean => {
  const group = textAt(object, 'apiVersion').split('/').at(-2) ?? '';
  return (
    [group, '*'].includes(textAt(rule, 'group')) &&
    [textAt(object, 'kind'), '*'].includes(textAt(rule, 'kind')) &&
    ['name', 'namespace'].every((key) =>
      [textAt(object, 'metadata', key), ''].includes(textAt(rule, key)),
    )
  );
};

/** @param field a path below `spec`, such as `syncPolicy/automated` */
export const ignoresField = (rule: unknown, field: string): boolean =>
  listAt(rule, 'jsonPointers').includes(`/spec/${field}`) ||
  listAt(rule, 'jqPathExpressions').includes(`.spec.${field.replaceAll('/', '.')}`);

/**
 * Returns whether the Application neither reverts a field of `spec` nor resets it in a sync: `ignoreDifferences` does
 * the first, and only `RespectIgnoreDifferences` the second. A rule counts if it names the field as a plain path;
 * `managedFieldsManagers` does not, because we do not stay the field's manager.
 */
export const leavesFieldAlone = (application: unknown, object: unknown, field: string): boolean =>
  listAt(application, 'spec', 'syncPolicy', 'syncOptions').includes(
    'RespectIgnoreDifferences=true',
  ) &&
  listAt(application, 'spec', 'ignoreDifferences').some(
    (rule) => selects(rule, object) && ignoresField(rule, field),
  );
