// SPDX-License-Identifier: Apache-2.0
/** The memory of nodes and pods, in MiB. */
import { parseQuantity } from '../../../src/base/domain/text/quantity-text.ts';
import type { Json } from './objects.ts';

/** A node, and the pods on it that are not simulated. They never use more than they request. */
export interface NodeMemory {
  readonly allocatableMiB: number;
  readonly requestedMiB: number;
  /** Their working set at its highest, and by how much it falls between two peaks. */
  readonly peakMiB: number;
  readonly swingMiB: number;
}

/** A node of an episode that says nothing about their memory. */
export const ROOMY: NodeMemory = {
  allocatableMiB: 65_536,
  requestedMiB: 8_192,
  peakMiB: 8_192,
  swingMiB: 0,
};

/** Stands for all pods of a node that are not simulated. */
export const othersOn = (nodeName: string, { requestedMiB }: NodeMemory) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: `on-${nodeName}`, namespace: 'other-teams' },
  spec: {
    nodeName,
    containers: [
      {
        name: 'app',
        image: 'registry.example.com/other:1.0.0',
        resources: { requests: { memory: `${requestedMiB}Mi` } },
      },
    ],
  },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
});

const parsed = new Map<string, number>();

export const mibOf = (quantity = '0'): number => {
  if (!parsed.has(quantity)) parsed.set(quantity, (parseQuantity(quantity) ?? 0) / 2 ** 20);
  return parsed.get(quantity)!;
};

export const containersOf = ({ containers, initContainers = [] }: Json): readonly Json[] => [
  ...containers,
  ...initContainers.filter(({ restartPolicy }: Json) => restartPolicy === 'Always'),
];

/** The total of a pod's spec. A missing request defaults to the limit. */
export const podMiB = (spec: Json, of: 'requests' | 'limits'): number =>
  containersOf(spec).reduce(
    (sum, { resources }) => sum + mibOf(resources?.[of]?.memory ?? resources?.limits?.memory),
    0,
  );
