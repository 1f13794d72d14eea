// SPDX-License-Identifier: Apache-2.0
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { GROUP, VERSION } from '../../api/scalars.ts';
import { FREEZE, MAX_MODE } from '../../domain/marks.ts';
import { readList, readObject } from '../../execute/gather/reads.ts';
import { at, textsAt } from '../../objects/raw-json.ts';
import type { LoopPorts } from '../ports.ts';

/**
 * Tells by live reads whether a policy, and the freezes and caps over it, are still what the watches said: who has
 * just paused must be obeyed. What cannot be read is not.
 */
export const isStillWanted = async (
  ports: LoopPorts,
  { metadata, cluster }: HealingPolicy,
  operatorNamespace: string,
): Promise<boolean> => {
  const { namespace, generation } = metadata;
  const isUnchanged = async (name: string): Promise<boolean> => {
    const seen = ports.state.namespaceAnnotations(name);
    const read = await readObject(ports, {
      group: '',
      version: 'v1',
      resource: 'namespaces',
      name,
    });
    return (
      read.kind === 'known' &&
      [FREEZE, MAX_MODE].every(
        (mark) => textsAt(read.value, 'metadata', 'annotations')[mark] === seen?.[mark],
      )
    );
  };
  const place =
    cluster === undefined
      ? { resource: 'healingpolicies', namespace }
      : { resource: 'clusterhealingpolicies' };
  const [policies, ...marks] = await Promise.all([
    readList(ports, { group: GROUP, version: VERSION, ...place }),
    isUnchanged(namespace),
    isUnchanged(operatorNamespace),
  ]);
  const { uid } = cluster ?? metadata;
  return (
    marks.every(Boolean) &&
    policies.kind === 'known' &&
    policies.value.some(
      (raw) =>
        at(raw, 'metadata', 'uid') === uid && at(raw, 'metadata', 'generation') === generation,
    )
  );
};
