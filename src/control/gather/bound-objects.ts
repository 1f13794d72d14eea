// SPDX-License-Identifier: Apache-2.0
import {
  type Binding,
  BOUND_KINDS,
  type BoundKind,
  type BoundObjects,
  bindingKey,
  isTelemetry,
} from '../../api/binding.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { textsAt } from '../../kubernetes/objects/raw-json.ts';
import { mapFact, type ReadPorts, readList, readObject } from './reads.ts';

/** Returns what was read by this key before, or reads it. */
export type ReadOnce = (
  key: string,
  read: () => Promise<Fact<readonly unknown[]>>,
) => Promise<Fact<readonly unknown[]>>;

const forOneDecision = (): ReadOnce => {
  const kept = new Map<string, ReturnType<ReadOnce>>();
  return (key, read) => kept.getOrInsertComputed(key, read);
};

const readKind = async (
  ports: ReadPorts,
  namespace: string,
  kind: BoundKind,
  name: string | undefined,
): Promise<Fact<readonly unknown[]>> => {
  const place = { ...BOUND_KINDS[kind], namespace };
  if (name === undefined) return readList(ports, place);
  return mapFact(await readObject(ports, { ...place, name }), (object) =>
    object === null ? [] : [object],
  );
};

/**
 * Reads the objects that rules are bound to, always in the namespace of the rules. Each kind is listed once for all
 * selectors, and one request follows the other, so that many bindings do not take the connections of other namespaces.
 */
export const readBound = async (
  ports: ReadPorts,
  namespace: string,
  bindings: readonly Binding[],
  once: ReadOnce = forOneDecision(),
): Promise<BoundObjects> => {
  const objects = new Map<string, Fact<readonly unknown[]>>();
  for (const binding of bindings) {
    const { kind, resourceName, selector = {} } = binding;
    if (kind === undefined || isTelemetry(binding)) continue;
    const all = await once(`${namespace}/${kind}/${resourceName ?? ''}`, () =>
      readKind(ports, namespace, kind, resourceName),
    );
    const selected = mapFact(all, (items) =>
      items.filter((each) => selectorMatches(selector, textsAt(each, 'metadata', 'labels'))),
    );
    objects.set(bindingKey(binding), selected);
  }
  return objects;
};
