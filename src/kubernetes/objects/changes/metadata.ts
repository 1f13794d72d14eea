// SPDX-License-Identifier: Apache-2.0
/** Which labels and annotations of an object are settings, as opposed to the notes of tools and controllers. */

import { originKindOf } from '../origin.ts';
import { at, listAt, textAt } from '../raw-json.ts';
import { type Group, groupOf } from './fields.ts';

/** Every release changes these on all its objects. */
export const VERSION_LABELS: readonly string[] = [
  'helm.sh/chart',
  'chart',
  'app.kubernetes.io/version',
];

const NOTES = new RegExp(
  `^(${[
    'homeostat.dev/',
    'kubectl.kubernetes.io/last-applied-configuration$',
    'kubernetes.io/change-cause$',
    'deployment.kubernetes.io/',
    'deprecated.daemonset.template.generation$',
    'rollout.argoproj.io/',
    'control-plane.alpha.kubernetes.io/leader$',
    'meta.helm.sh/',
    'argocd.argoproj.io/tracking-id$',
  ]
    .join('|')
    .replaceAll('.', '\\.')})`,
);

/** Returns whether a label or annotation is bookkeeping, whoever writes it. */
export const isNoise = (key: string): boolean => VERSION_LABELS.includes(key) || NOTES.test(key);

/** Returns whether an entry of `managedFields` is that of kubectl, Helm or a GitOps tool. */
export const isByTool = (entry: unknown): boolean => {
  const manager = textAt(entry, 'manager');
  return manager.startsWith('kubectl') || originKindOf(manager) !== undefined;
};

/** Any other tool shows by writing the object's contents. A controller that only annotates or scales it does not. */
export const isByAuthor = (entry: unknown): boolean =>
  isByTool(entry) ||
  ['f:spec', 'f:data', 'f:binaryData'].some((part) => {
    const fields = at(entry, 'fieldsV1', part);
    return fields !== undefined && Object.keys(Object(fields)).join() !== 'f:replicas';
  });

/** Leaves out the noise, and what only managers that do not count have written. */
export const metadataGroup = (
  raw: object,
  part: 'labels' | 'annotations',
  counts: (entry: unknown) => boolean,
): Group => {
  const [values, entries] = [at(raw, 'metadata', part), listAt(raw, 'metadata', 'managedFields')];
  const isLeftOut = (key: string): boolean => {
    if (isNoise(key)) return true;
    const managers = entries.filter(
      (each) => at(each, 'fieldsV1', 'f:metadata', `f:${part}`, `f:${key}`) !== undefined,
    );
    return managers.length > 0 && !managers.some(counts);
  };
  return groupOf(values, undefined, Object.keys(Object(values)).filter(isLeftOut));
};
