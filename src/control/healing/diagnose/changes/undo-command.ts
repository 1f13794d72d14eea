// SPDX-License-Identifier: Apache-2.0
/** The command with which a user can undo the change of a control, which Homeostat never loosens itself. Pure. */

import type { ChangedField, ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { hasCredential } from '../../../../base/domain/text/redact.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';

const below = (prefix: string, fields: readonly ChangedField[]): readonly ChangedField[] =>
  fields.every(({ path }) => path.startsWith(prefix))
    ? fields.map((each) => ({ ...each, path: each.path.slice(prefix.length) }))
    : [];

const isAdded = ({ how }: ChangedField): boolean => how === 'added';

const ofNode = ({
  object: { name },
  fields,
  isControlPlane,
}: ObservedChange): readonly string[] => {
  // Workloads are kept off a control plane on purpose.
  if (isControlPlane || !fields.every(isAdded)) return [];
  const taints = below('spec.taints.', fields).map(({ path }) => `${path}-`);
  if (taints.length > 0) return ['taint', 'nodes', name, ...taints];
  return below('spec.unschedulable', fields).length > 0 ? ['uncordon', name] : [];
};

const ofNamespaced = ({
  kind,
  object,
  operation,
  fields,
  previousSpec,
}: ObservedChange): readonly string[] => {
  const target = [`${object.kind.toLowerCase()}/${object.name}`, '-n', object.namespace];
  if (operation === 'Created') return kind === 'Route' ? [] : ['delete', ...target];
  const limits = below('spec.hard.', fields);
  if (limits.length === 0 || !limits.every((each) => isAdded(each) || each.from))
    return previousSpec === undefined || below('spec.', fields).length === 0
      ? []
      : [
          'patch',
          ...target,
          '--type=json',
          '-p',
          `[{"op":"replace","path":"/spec","value":${previousSpec}}]`,
        ];
  const hard = Object.fromEntries(limits.map(({ path, from = null }) => [path, from]));
  return ['patch', ...target, '--type=merge', '-p', JSON.stringify({ spec: { hard } })];
};

/** Returns `undefined` if the log does not have the whole previous state. */
export const undoCommandOf = (change: ObservedChange): string | undefined => {
  if (!['NetworkPolicy', 'Quota', 'Route', 'Node'].includes(change.kind)) return undefined;
  const { kind, object, operation, previousSpec } = change;
  // A route can set or match a header, and a masked command would write the mask.
  if (kind === 'Route' && hasCredential(previousSpec ?? '')) return undefined;
  // A route also needs its annotations, which are not kept.
  if (kind === 'NetworkPolicy' && operation === 'Deleted' && previousSpec !== undefined) {
    const metadata = { name: object.name, namespace: object.namespace };
    const manifest = {
      apiVersion: 'networking.k8s.io/v1',
      kind,
      metadata,
      spec: JSON.parse(previousSpec),
    };
    return `kubectl create -f - <<< ${shellQuoted(JSON.stringify(manifest))}`;
  }
  const words = change.kind === 'Node' ? ofNode(change) : ofNamespaced(change);
  return words.length === 0 ? undefined : `kubectl ${words.map(shellQuoted).join(' ')}`;
};
