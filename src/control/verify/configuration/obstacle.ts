// SPDX-License-Identifier: Apache-2.0
/** The contract of a check for configuration that defeats healing, and what the checks share. */
import { actionOf, detectorOf } from '../../../api/healing-policy.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import type { Edit, Field, Finding } from '../finding.ts';
import { type Inventory, podLabelsOf } from '../inventory.ts';

/** A field that prevents a healing. */
export interface Obstacle extends Pick<Finding, 'rule' | 'level' | 'message'> {
  readonly field: Field;
  /** Empty if only the workload's authors can know the remedy; the message then names it. */
  readonly edits: readonly Edit[];
}

/** Checks a workload that is in the input and that a policy selects. */
export type Check = (inventory: Inventory) => readonly Obstacle[];

/** A container of the pod template. */
export interface Container {
  readonly name: string;
  readonly raw: unknown;
  /** Locates one of its fields. */
  readonly field: (...path: Field['path']) => Field;
}

/** Reads the spec of the pod template. */
export const podSpecOf = ({ workload }: Inventory): unknown =>
  at(workload.raw, 'spec', 'template', 'spec');

/** Locates a field of the pod template's spec. */
export const podField = ({ workload }: Inventory, ...path: Field['path']): Field => ({
  object: workload.id,
  path: ['spec', 'template', 'spec', ...path],
});

/** Lists the containers that keep running: the regular ones, then the sidecars among the init containers. */
export const containersOf = (inventory: Inventory): readonly Container[] =>
  ['containers', 'initContainers'].flatMap((list) =>
    listAt(podSpecOf(inventory), list).flatMap((raw, index) =>
      list === 'containers' || textAt(raw, 'restartPolicy') === 'Always'
        ? {
            name: textAt(raw, 'name'),
            raw,
            field: (...path) => podField(inventory, list, index, ...path),
          }
        : [],
    ),
  );

/** Guesses which container is the application, as opposed to its sidecars, which injectors may put first. */
export const mainContainerOf = (inventory: Inventory): Container | undefined => {
  const { workload } = inventory;
  const annotations = at(workload.raw, 'spec', 'template', 'metadata', 'annotations');
  const labels = podLabelsOf(workload);
  const containers = containersOf(inventory);
  const named = [
    textAt(annotations, 'kubectl.kubernetes.io/default-container'),
    workload.id.name,
    labels['app.kubernetes.io/name'],
    labels['app'],
    'app',
    'main',
  ].flatMap((name) => containers.filter((each) => each.name === name));
  return named[0] ?? containers[0];
};

/** Returns whether a field has a value. A template that leaves one empty renders null, which the API server drops. */
export const isSet = (raw: unknown, ...path: readonly string[]): boolean =>
  (at(raw, ...path) ?? null) !== null;

/** Returns whether a LimitRange of the namespace fills in a field (`default` or `defaultRequest`) for a resource. */
export const hasDefault = ({ limitRanges }: Inventory, field: string, resource: string): boolean =>
  limitRanges
    .flatMap(({ raw }) => listAt(raw, 'spec', 'limits'))
    .filter((each) => textAt(each, 'type') === 'Container')
    // The API server takes the maximum for a missing default.
    .some((each) => isSet(each, field, resource) || isSet(each, 'max', resource));

/** Returns whether a policy of the workload has a trigger or a step of one of these types. */
export const uses = ({ policies }: Inventory, ...types: readonly string[]): boolean =>
  policies
    .flatMap(({ value: { spec } }) => [
      ...spec.triggers.map(detectorOf),
      ...spec.actions.map(actionOf),
    ])
    .some(({ type }) => types.includes(type));

/** Writes `Deployment web`. */
export const nameOf = ({ workload: { id } }: Inventory): string => `${id.kind} ${id.name}`;
