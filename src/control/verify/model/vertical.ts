// SPDX-License-Identifier: Apache-2.0
/**
 * Model of a VerticalPodAutoscaler that updates running pods. It may change the requests at any time, and evicts as
 * many pods at once as its updater's default tolerance, half of the replicas, and the PodDisruptionBudget allow.
 */
import { readyReplicasIn } from '../../../base/domain/actions/healing.ts';
import { at, countAt, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import type { Manifest } from '../manifest.ts';
import { evictionsAllowed } from './disruption-budget.ts';
import { type Autoscaler, scalingStep } from './horizontal.ts';
import type { Snapshots } from './snapshots.ts';
import type { Actor, State, Step } from './state.ts';
import type { World } from './world.ts';

/** A VPA that updates running pods. */
export interface Vertical extends Manifest {
  readonly actor: string;
  readonly evicts: boolean;
  /** Whether it sets a resource of a container; an empty name stands for any container. */
  controls(resource: string, container: string): boolean;
}

const EVICTING: readonly unknown[] = ['Auto', 'Recreate'];
const UPDATING: readonly unknown[] = [...EVICTING, 'InPlaceOrRecreate', 'InPlace'];

/** Lists the VPAs of a workload that update running pods. */
export const verticalsOf = ({ inventory, rawPod }: World): readonly Vertical[] =>
  inventory.verticalAutoscalers.flatMap((manifest) => {
    const mode = at(manifest.raw, 'spec', 'updatePolicy', 'updateMode') ?? 'Auto';
    const policies = listAt(manifest.raw, 'spec', 'resourcePolicy', 'containerPolicies');
    const named = (name: string) => policies.find((x) => textAt(x, 'containerName') === name);
    // The containers of a workload that is not in the input are known only from the VPA.
    const containers = inventory.isAssumed
      ? policies.map((each) => textAt(each, 'containerName'))
      : listAt(rawPod, 'spec', 'containers').map((each) => textAt(each, 'name'));
    const controlsOne = (resource: string, container: string): boolean => {
      const policy = named(container) ?? named('*');
      const resources = at(policy, 'controlledResources');
      const isOn = (at(policy, 'mode') ?? 'Auto') === 'Auto';
      return isOn && (!Array.isArray(resources) || resources.includes(resource));
    };
    const controls = (resource: string, container: string): boolean =>
      container === '' && containers.length > 0
        ? containers.some((each) => controlsOne(resource, each))
        : controlsOne(resource, container);
    const evicts = EVICTING.includes(mode) && (controls('cpu', '') || controls('memory', ''));
    const actor = `VPA ${manifest.id.name}`;
    return UPDATING.includes(mode) ? [{ ...manifest, actor, evicts, controls }] : [];
  });

/** Finds a resource that a VPA sets and whose utilization an autoscaler measures. */
export const sharedResource = (vertical: Vertical, { utilizations }: Autoscaler) =>
  utilizations.find(({ resource, container }) => vertical.controls(resource, container))?.resource;

const evictions = (snapshots: Snapshots, vertical: Vertical, state: State): Step[] => {
  const { replicas, outage } = state;
  const { inventory } = snapshots.world;
  const least = countAt(vertical.raw, 2, 'spec', 'updatePolicy', 'minReplicas');
  if (!vertical.evicts || inventory.isAssumed || outage !== null || replicas < least) return [];
  const ready = readyReplicasIn(snapshots.podsIn(state));
  const tolerated = Math.max(1, Math.floor(replicas / 2)) - Math.max(0, replicas - ready);
  const extent = Math.min(tolerated, evictionsAllowed(inventory, replicas, ready));
  if (extent <= 0) return [];
  const event = () => `evicts ${extent} of ${replicas} pods at once to apply new requests`;
  const to: State = { ...state, outage: { kind: 'eviction', extent } };
  return [{ to, label: { actor: vertical.actor, event, isOptional: true } }];
};

/** The evictions of a VPA. They matter only where an invariant or a quorum counts pods. */
export const evictingActor =
  (snapshots: Snapshots, vertical: Vertical): Actor =>
  (state) =>
    evictions(snapshots, vertical, state);

const move = (
  { actor }: Vertical,
  state: State,
  resources: State['resources'],
  text: string,
): Step[] => [
  { to: { ...state, resources }, label: { actor, event: () => text, isOptional: true } },
];

/** Two VPAs that update the same pods. Which of them wins is not defined. */
export const rivalryActor =
  ([first, second]: readonly Vertical[]): Actor =>
  (state) => {
    const isShared = (resource: string) =>
      first?.controls(resource, '') && second?.controls(resource, '');
    if (!first || !second || state.problem !== null || !['cpu', 'memory'].some(isShared)) return [];
    if (state.resources === 'Declared')
      return move(first, state, 'Claimed', 'sets the requests of the pods to its recommendation');
    return state.resources === 'Claimed'
      ? move(second, state, 'Reclaimed', 'sets the same requests to its own recommendation')
      : [];
  };

/** The VPA's changes of the requests, and what an autoscaler makes of them. */
export const resizingActor = (
  world: World,
  vertical: Vertical,
  scaler: Autoscaler | undefined,
): Actor => {
  const resource = scaler && sharedResource(vertical, scaler);
  return (state) => {
    const { resources, replicas, problem } = state;
    if (scaler === undefined || resource === undefined || problem !== null) return [];
    const { up, all } = scaler.owner.pauses;
    if (replicas === 0 || replicas >= scaler.max || (up ?? all) !== null) return [];
    if (resources === 'Declared') {
      const text = `lowers the ${resource} requests to what the pods use, which raises their utilization`;
      return move(vertical, state, 'Shrunk', text);
    }
    if (resources !== 'Shrunk') return [];
    const why = `${resource} utilization is above its target, although the load has not changed`;
    const wish = { replicas: replicas + 1, why };
    return scalingStep(world, { ...state, resources: 'Followed' }, scaler.owner.text, wish);
  };
};
