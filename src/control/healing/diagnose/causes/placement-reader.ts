// SPDX-License-Identifier: Apache-2.0
/**
 * Reads on which nodes and in which zones the pods of a namespace run. pass.ts hands the result to `checkPlaces`. Nodes
 * are not watched, so they are listed only when a zone is in question.
 */

import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { ReadCache } from '../../../../base/domain/runtime/read-cache.ts';
import { readNodes } from '../../../gather/invariants.ts';
import { ZONE } from '../../../safety/invariants/no-single-zone.ts';
import type { HealingPorts } from '../../ports.ts';
import { isNodeLoss } from '../faults/outages.ts';
import type { PlacedWorkload, Placements } from './shared-places.ts';

/** Nodes seldom change their zone, and the list may be long. */
const ZONES_CACHE_MS = 300_000;

type Zones = ReadonlyMap<string, string | undefined>;

const namespaceOf = ({ suspects: [{ party }] }: Disturbance): string | undefined =>
  party.workload?.namespace ?? party.namespace;

/** A zone is a suspect only with two lost nodes, or two workloads with faulty pods. */
const mayBlameZone = (
  faults: readonly Disturbance[],
  workloads: readonly PlacedWorkload[],
): boolean => {
  const podsOnLostNodes = workloads
    .flatMap(({ pods }) => pods)
    .filter(({ trouble }) => trouble?.state === 'NodeLost');
  const suspectsWithFaultyPods = faults
    .flatMap(({ suspects }) => suspects)
    .filter(({ pods }) => pods !== undefined);
  return (
    new Set(podsOnLostNodes.map(({ facts }) => facts.nodeName)).size > 1 ||
    suspectsWithFaultyPods.length > 1
  );
};

/** The ranked faults of one namespace, and where its pods run. */
export interface PlacedFaults {
  readonly faults: readonly Disturbance[];
  readonly placements: Placements;
}

export class PlacementReader {
  readonly #ports: HealingPorts;
  readonly #zones: ReadCache<Zones>;

  constructor(ports: HealingPorts) {
    this.#ports = ports;
    this.#zones = new ReadCache(ports.clock);
  }

  async read(
    ranked: readonly Disturbance[],
    symptoms: readonly Evidence[],
  ): Promise<readonly PlacedFaults[]> {
    const { state } = this.#ports;
    const byNamespace = Map.groupBy(ranked, (each) => namespaceOf(each) ?? '');
    // A lost node is a fault even if no telemetry shows one.
    const withLostNode = new Set(
      symptoms.filter(isNodeLoss).map(({ subject }) => subject.pod.namespace),
    );
    const placed: PlacedFaults[] = [];
    for (const namespace of new Set([...byNamespace.keys(), ...withLostNode])) {
      const faults = byNamespace.get(namespace) ?? [];
      const workloads = state
        .workloads(namespace)
        .map(({ ref }) => ({ workload: ref, pods: state.podsOf(ref.uid) }));
      const zones = mayBlameZone(faults, workloads) ? await this.#readZones() : undefined;
      const placements = {
        namespace,
        hasOutage: withLostNode.has(namespace),
        workloads,
        zoneOf: (node: string) => zones?.get(node),
      };
      placed.push({ faults, placements });
    }
    return placed;
  }

  /**
   * Returns the zone of each node. Without the permission to list nodes the map is empty, and a fault is then blamed on
   * the nodes instead of their zone.
   */
  #readZones(): Promise<Zones> {
    return this.#zones.throttle('', ZONES_CACHE_MS, async () => {
      const nodes = await readNodes(this.#ports);
      return new Map(
        nodes.kind === 'known' ? nodes.value.map(({ name, labels }) => [name, labels[ZONE]]) : [],
      );
    });
  }
}
