// SPDX-License-Identifier: Apache-2.0
import { KUBERNETES_FIELDS } from './kubernetes-fields.ts';
import type { ScalarKind, Schema, Structure } from './schema.ts';

/** Far above what objects hold; a longer list is a fault when it is read. */
const MAX_ITEMS = 128;

const LENGTHS = new Map([
  ['name', 253],
  ['string', 1024],
  ['text', 32_768],
]);

const SCALARS = new Map<string, ScalarKind>(
  (['bool', 'int', 'double', 'timestamp', 'quantity', 'intOrString', 'json'] as const).map(
    (kind) => [kind, kind],
  ),
);

const KEY: Schema = { kind: 'string', maxLength: 317 };

const rows = new Map(
  KUBERNETES_FIELDS.trim()
    .split('\n')
    .map((line) => [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)]),
);

const made = new Map<string, Structure>();

const schemaOf = (type: string): Schema => {
  if (type.startsWith('[]')) {
    return { kind: 'list', element: schemaOf(type.slice(2)), maxItems: MAX_ITEMS };
  }
  if (type.startsWith('{}')) {
    return { kind: 'map', key: KEY, value: schemaOf(type.slice(2)), maxItems: MAX_ITEMS };
  }
  const [name = '', zero] = type.split('=');
  const maxLength = LENGTHS.get(name);
  if (maxLength !== undefined) return { kind: 'string', maxLength };
  const kind = SCALARS.get(name);
  if (kind === undefined) return structure(name);
  return zero === undefined ? { kind } : { kind, isOmittedWhenZero: true };
};

const structure = (name: string): Structure => {
  const known = made.get(name);
  if (known !== undefined) return known;
  const fields: Record<string, Schema> = {};
  const schema: Structure = { kind: 'object', name, fields, others: 'indexed' };
  made.set(name, schema);
  for (const field of (rows.get(name) ?? '').split(' ')) {
    const colon = field.indexOf(':');
    fields[field.slice(0, colon)] = schemaOf(field.slice(colon + 1));
  }
  return schema;
};

/** Kinds whose fields are known, of the newest versions of their groups. */
export type KubernetesKind =
  | 'DaemonSet'
  | 'Deployment'
  | 'HorizontalPodAutoscaler'
  | 'Node'
  | 'Pod'
  | 'PodDisruptionBudget'
  | 'ReplicaSet'
  | 'Service'
  | 'StatefulSet';

/**
 * What an expression may read of an object of a kind. All fields are known that `@kubernetes/client-node`
 * knows, so another name is a typo; one of a newer Kubernetes can be read as `pod.spec['newField']`.
 */
export const kubernetesKind = (kind: KubernetesKind): Schema => structure(kind);
