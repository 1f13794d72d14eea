// SPDX-License-Identifier: Apache-2.0
import {
  compactKey,
  isKubernetesName,
  podKeyOf,
  type Source,
  vouchedBy,
} from '../identity-claim.ts';
import type { Quantity } from './names/quantity.ts';

/**
 * Labels with which the kubelet and cAdvisor, read in the Prometheus format, name the container of each
 * point. The resource is then the kubelet, which speaks for all containers of its node.
 */
const LABELS = ['namespace', 'pod', 'container'] as const;
/** Change with every start of a container, and tell nothing else apart. */
const RUNTIME_LABELS = ['id', 'name', 'image'] as const;
/** The container that only holds a pod's network. */
const SANDBOX = 'POD';

/** A source that a point itself names, and the attributes that are left of it. */
export interface Labelled {
  /** Its control group, another one in each life; empty: not said. */
  readonly life: string;
  readonly source: Source;
  readonly attributes: ReadonlyMap<string, string>;
}

/**
 * Finds the container that the labels of a point name; `undefined`: they name none, or one that the
 * sender may not speak for. Then the resource says whose the figures are.
 */
export const labelledContainer = (
  source: Source,
  quantity: Quantity,
  attributes: ReadonlyMap<string, string>,
): Labelled | undefined => {
  if (source.isUnmatched || !quantity.name.startsWith('container.')) return undefined;
  const [namespace = '', podName = '', container = ''] = LABELS.map((key) => attributes.get(key));
  const isNamed = [namespace, podName, container].every(isKubernetesName);
  if (!isNamed || container === SANDBOX) return undefined;
  const { speaksFor, polled, cluster } = source.claim;
  if (speaksFor !== undefined && !speaksFor.includes(namespace)) return undefined;
  const claim = {
    namespace,
    podName,
    container,
    ...vouchedBy(source.claim),
    ...(polled !== undefined && { polled }),
    ...(cluster !== undefined && { cluster }),
  };
  const rest = new Map(attributes);
  for (const label of [...LABELS, ...RUNTIME_LABELS]) rest.delete(label);
  return {
    life: attributes.get('id') ?? '',
    source: {
      ...source,
      claim,
      isIdentified: true,
      key: compactKey(JSON.stringify([claim, source.instance])),
      podKeys: [podKeyOf(claim)],
    },
    attributes: rest,
  };
};
