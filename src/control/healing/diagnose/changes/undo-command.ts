// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the kubectl command that undoes the change of a NetworkPolicy, a quota, a route or a node. Such a change may
 * be a deliberate restriction, so Homeostat only shows the command, and never runs it.
 */

import type { ChangedField, ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { hasCredential } from '../../../../base/domain/text/redact.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';

/** Returns the fields without the prefix of their paths, or none if any field lies elsewhere. */
const fieldsBelow = (prefix: string, fields: readonly ChangedField[]): readonly ChangedField[] =>
  fields.every(({ path }) => path.startsWith(prefix))
    ? fields.map((each) => ({ ...each, path: each.path.slice(prefix.length) }))
    : [];

const isAdded = ({ how }: ChangedField): boolean => how === 'added';

/** Returns the arguments that remove new taints or a cordon, or none if the change was anything else. */
const nodeArguments = ({
  object: { name },
  fields,
  isControlPlane,
}: ObservedChange): readonly string[] => {
  // Workloads are kept off a control plane on purpose.
  if (isControlPlane || !fields.every(isAdded)) return [];
  // `kubectl taint` removes a taint that is followed by a minus sign.
  const taints = fieldsBelow('spec.taints.', fields).map(({ path }) => `${path}-`);
  if (taints.length > 0) return ['taint', 'nodes', name, ...taints];
  return fieldsBelow('spec.unschedulable', fields).length > 0 ? ['uncordon', name] : [];
};

/**
 * Returns the arguments that delete a new object, restore the limits of a quota, or else restore the whole `spec`.
 * Returns none if the previous state is not known.
 */
const namespacedArguments = (change: ObservedChange): readonly string[] => {
  const { kind, object, operation, fields, previousSpec } = change;
  const target = [`${object.kind.toLowerCase()}/${object.name}`, '-n', object.namespace];
  if (operation === 'Created') return kind === 'Route' ? [] : ['delete', ...target];

  const limits = fieldsBelow('spec.hard.', fields);
  const knowsPreviousLimits =
    limits.length > 0 && limits.every((each) => isAdded(each) || each.from);
  if (knowsPreviousLimits) {
    // A limit that was added has no `from`, so it gets the default `null`. In a merge patch, `null` removes the field.
    const hard = Object.fromEntries(limits.map(({ path, from = null }) => [path, from]));
    return ['patch', ...target, '--type=merge', '-p', JSON.stringify({ spec: { hard } })];
  }

  if (previousSpec === undefined || fieldsBelow('spec.', fields).length === 0) return [];
  const patch = `[{"op":"replace","path":"/spec","value":${previousSpec}}]`;
  return ['patch', ...target, '--type=json', '-p', patch];
};

/** Returns `undefined` if the log does not have the whole previous state. */
export const undoCommandOf = (change: ObservedChange): string | undefined => {
  if (!['NetworkPolicy', 'Quota', 'Route', 'Node'].includes(change.kind)) return undefined;
  const { kind, object, operation, previousSpec } = change;
  // A route can have a credential in a header. The status would show the command with that credential redacted, and
  // running it would write the placeholder into the route.
  if (kind === 'Route' && hasCredential(previousSpec ?? '')) return undefined;
  // Only a NetworkPolicy can be created again. A route also needs its annotations, which are not kept.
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
  const args = change.kind === 'Node' ? nodeArguments(change) : namespacedArguments(change);
  return args.length === 0 ? undefined : `kubectl ${args.map(shellQuoted).join(' ')}`;
};
