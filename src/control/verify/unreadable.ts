// SPDX-License-Identifier: Apache-2.0
/**
 * Finds values that the model needs and cannot read, such as a placeholder that was not substituted. The operator's
 * readers trust the API server and would take a default instead, so the result would be about another workload.
 */

import { hasReplicas } from '../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../kubernetes/objects/replica-owner.ts';
import { type Field, pathText, type Unchecked } from './finding.ts';
import type { Manifest } from './manifest.ts';

interface Expectation {
  readonly what: string;
  readonly accepts: (value: unknown) => boolean;
}

const isScalar = (value: unknown): boolean => ['string', 'number'].includes(typeof value);

const COUNT: Expectation = { what: 'a whole number', accepts: (value) => countAt(value, -1) >= 0 };
const AMOUNT: Expectation = {
  what: 'a whole number or a percentage',
  accepts: (value) => isScalar(value) && /^[0-9]+%?$/.test(String(value)),
};
const QUANTITY: Expectation = {
  what: 'a quantity',
  accepts: (value) => isScalar(value) && parseQuantity(String(value)) !== null,
};
const oneOf = (...words: readonly unknown[]): Expectation => ({
  what: `one of ${words.join(', ')}`,
  accepts: (value) => words.includes(value),
});
const LABELS: Expectation = {
  what: 'a map of label values',
  accepts: (value) =>
    typeof value === 'object' &&
    Object.values(value ?? {}).every((each) => isScalar(each) && /^[\w.-]*$/.test(String(each))),
};

/** By the path below `spec`. */
type Expected = Readonly<Record<string, Expectation>>;

const WORKLOAD: Expected = {
  replicas: COUNT,
  'strategy.type': oneOf('RollingUpdate', 'Recreate'),
  'strategy.rollingUpdate.maxSurge': AMOUNT,
  'strategy.rollingUpdate.maxUnavailable': AMOUNT,
  'strategy.canary.maxSurge': AMOUNT,
  'strategy.canary.maxUnavailable': AMOUNT,
  'strategy.blueGreen.maxUnavailable': AMOUNT,
  paused: oneOf(true, false),
  revisionHistoryLimit: COUNT,
  'updateStrategy.type': oneOf('RollingUpdate', 'OnDelete', 'Recreate'),
  'updateStrategy.rollingUpdate.maxUnavailable': AMOUNT,
  'updateStrategy.rollingUpdate.partition': COUNT,
  'selector.matchLabels': LABELS,
  'template.spec.terminationGracePeriodSeconds': COUNT,
};

const OTHERS: Readonly<Record<string, Expected>> = {
  ...Object.fromEntries(
    SCALERS.map(({ apiKind, min, max }) => [
      apiKind,
      { [min.field]: COUNT, [max.field]: COUNT, idleReplicaCount: COUNT },
    ]),
  ),
  PodDisruptionBudget: {
    minAvailable: AMOUNT,
    maxUnavailable: AMOUNT,
    'selector.matchLabels': LABELS,
  },
  VerticalPodAutoscaler: {
    'updatePolicy.updateMode': oneOf(
      'Off',
      'Initial',
      'Auto',
      'Recreate',
      'InPlaceOrRecreate',
      'InPlace',
    ),
    'updatePolicy.minReplicas': COUNT,
  },
};

const CONTAINERS = ['spec', 'template', 'spec', 'containers'];
const MEMORY_LIMIT = ['resources', 'limits', 'memory'];

type Value = readonly [path: Field['path'], value: unknown, expectation: Expectation];

const valuesOf = ({ id: { kind }, raw }: Manifest): readonly Value[] => [
  ...Object.entries(hasReplicas(kind) ? WORKLOAD : (OTHERS[kind] ?? {})).map(
    ([field, expectation]): Value => {
      const path = ['spec', ...field.split('.')];
      return [path, at(raw, ...path), expectation];
    },
  ),
  ...listAt(raw, ...CONTAINERS).map(
    (each, index): Value => [
      [...CONTAINERS, index, ...MEMORY_LIMIT],
      at(each, ...MEMORY_LIMIT),
      QUANTITY,
    ],
  ),
];

/** Lists the unreadable values of an object. One that is left out has its default, unless there is none. */
export const unreadableIn = (manifest: Manifest): readonly Unchecked[] => {
  const isRequired = (path: Field['path']): boolean =>
    manifest.id.kind === 'HorizontalPodAutoscaler' && path.at(-1) === 'maxReplicas';
  return valuesOf(manifest)
    .filter(([path, value, { accepts }]) =>
      value === undefined || value === null ? isRequired(path) : !accepts(value),
    )
    .map(([path, , { what }]) => ({
      cause: 'Unreadable',
      object: manifest.id,
      path,
      message: `\`${pathText(path)}\` is not ${what}: correct it, or render the manifest first`,
    }));
};

/** Lists the values of an object that a patch or a second copy sets differently. Only one of each is explored. */
export const contradictedIn = (manifest: Manifest, copies: readonly Manifest[]) => {
  const isRule = textAt(manifest.raw, 'apiVersion').startsWith('homeostat.dev/');
  const paths = isRule ? [['spec']] : valuesOf(manifest).map(([path]) => path);
  const valueAt = ({ raw }: Manifest, path: Field['path']) =>
    JSON.stringify(at(raw, ...path.map(String)));
  return paths
    .filter((path) =>
      copies.some((each) => ![undefined, valueAt(manifest, path)].includes(valueAt(each, path))),
    )
    .map((path) => ({
      object: manifest.id,
      reason: `with the \`${pathText(path)}\` of a patch or a second copy (render and verify each environment by itself)`,
    }));
};
