// SPDX-License-Identifier: Apache-2.0
/**
 * Models of what else writes `spec.replicas`: the HPA, KEDA, and a GitOps tool that reverts drift. An autoscaler goes
 * to the replicas that the load needs in one move, within its bounds.
 *
 * Source: kubernetes, pkg/controller/podautoscaler/horizontal.go. An HPA enforces its bounds before it reads a metric,
 * and reads none while another HPA selects the same pods (`validateAndParseSelector`).
 */

import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { SCALERS, scalerAsOwner } from '../../../kubernetes/objects/replica-owner.ts';
import type { Manifest } from '../manifest.ts';
import type { Actor, State, Step } from './state.ts';
import type { World } from './world.ts';

/** An HPA or a ScaledObject. */
export interface Autoscaler extends Manifest {
  /** As `autoscale` reads it. */
  readonly owner: ReplicaOwner;
  /** Its bounds, without a floor of ours. */
  readonly min: number;
  readonly max: number;
  /** The names of the fields of its bounds. */
  readonly fields: { readonly min: string; readonly max: string };
  /** The resources that it measures as a share of the requests. */
  readonly utilizations: readonly { readonly resource: string; readonly container: string }[];
  /** CPU and memory cannot wake a workload that has no pods. */
  readonly hasEventTrigger: boolean;
}

const isResource = (name: string): boolean => name === 'cpu' || name === 'memory';

const hpaUtilizations = (raw: unknown): Autoscaler['utilizations'] => {
  const metrics = listAt(raw, 'spec', 'metrics');
  if (metrics.length === 0) return [{ resource: 'cpu', container: '' }];
  return metrics
    .map((each) => at(each, 'resource') ?? at(each, 'containerResource'))
    .filter(
      (each) => at(each, 'target', 'averageUtilization') ?? at(each, 'targetAverageUtilization'),
    )
    .map((each) => ({ resource: textAt(each, 'name'), container: textAt(each, 'container') }));
};

const kedaUtilizations = (raw: unknown): Autoscaler['utilizations'] =>
  listAt(raw, 'spec', 'triggers')
    .filter((each) => isResource(textAt(each, 'type')))
    .filter((each) => (at(each, 'metricType') ?? at(each, 'metadata', 'type')) === 'Utilization')
    .map((each) => ({
      resource: textAt(each, 'type'),
      container: textAt(each, 'metadata', 'containerName'),
    }));

/** Reads an HPA or a ScaledObject. */
export const autoscalerOf = (manifest: Manifest): Autoscaler => {
  const { id, raw } = manifest;
  const isKeda = id.kind === 'ScaledObject';
  const type = SCALERS[isKeda ? 1 : 0];
  const owner = scalerAsOwner({ type, raw });
  const triggers = listAt(raw, 'spec', 'triggers');
  return {
    ...manifest,
    ...(owner.bounds as NonNullable<ReplicaOwner['bounds']>),
    owner,
    fields: { min: type.min.field, max: type.max.field },
    utilizations: isKeda ? kedaUtilizations(raw) : hpaUtilizations(raw),
    hasEventTrigger: !isKeda || triggers.some((each) => !isResource(textAt(each, 'type'))),
  };
};

/** Sets the replicas. A problem ends with its pod, and a ReplicaSet first removes the pod that is being replaced. */
export const scaled = ({ workload }: World, state: State, replicas: number): State => {
  const { problem, action } = state;
  const dropsAction = action !== null && workload.ref.kind !== 'StatefulSet';
  const isGone = replicas < state.replicas && (dropsAction || (problem?.pod ?? 0) >= replicas);
  return isGone
    ? { ...state, replicas, problem: null, action: null, outage: null }
    : { ...state, replicas };
};

/** A number of replicas, and why. */
interface Wish {
  readonly replicas: number;
  readonly why: string;
}

const boundsWish = (scaler: Autoscaler, { replicas, load, floor }: State): Wish | null => {
  const { owner, fields, max } = scaler;
  const min = Math.max(scaler.min, floor);
  const mayIdle = scaler.hasEventTrigger && (min === 0 || owner.idlesAtZero);
  if (mayIdle && load === 0 && owner.pauses.down === null)
    return { replicas: 0, why: 'the workload is idle' };
  // An HPA leaves a workload alone that somebody has scaled to zero.
  if (replicas === 0 && !mayIdle && scaler.id.kind !== 'ScaledObject') return { replicas, why: '' };
  if (replicas > max) return { replicas: max, why: `\`${fields.max}\` is ${max}` };
  const least = Math.max(1, min);
  return replicas < least ? { replicas: least, why: `its minimum is ${least}` } : null;
};

/** Returns the replicas that the load asks of an autoscaler. */
export const replicasForLoad = (scaler: Autoscaler, { replicas, load, floor }: State): number => {
  const { up, down, all } = scaler.owner.pauses;
  const wanted = Math.min(scaler.max, Math.max(1, scaler.min, floor, load));
  return (all ?? (wanted > replicas ? up : down)) === null ? wanted : replicas;
};

const wishOf = (scaler: Autoscaler, state: State, isAmbiguous: boolean): Wish | null => {
  if (scaler.owner.pauses.all !== null) return null;
  const wish = boundsWish(scaler, state);
  if (wish !== null || isAmbiguous) return wish;
  const replicas = replicasForLoad(scaler, state);
  const need = state.load === 0 ? 'there is no load' : `the load needs ${state.load}`;
  const field = replicas < state.load ? scaler.fields.max : scaler.fields.min;
  const bound = replicas === state.load ? '' : `, and \`${field}\` is ${replicas}`;
  return { replicas, why: `${need}${bound}` };
};

/** Builds the move in which somebody sets the replicas. */
export const scalingStep = (world: World, state: State, actor: string, wish: Wish): Step[] => {
  const replicas = Math.min(wish.replicas, world.maxReplicas);
  if (replicas === state.replicas) return [];
  const event = () =>
    `scales from ${state.replicas} to ${counted(replicas, 'replica')}: ${wish.why}`;
  return [{ to: scaled(world, state, replicas), label: { actor, event } }];
};

/** The HPA or KEDA. @param isAmbiguous whether another HPA selects the same pods */
export const horizontalActor =
  (world: World, scaler: Autoscaler, isAmbiguous: boolean): Actor =>
  (state) => {
    const wish = wishOf(scaler, state, isAmbiguous);
    return wish === null ? [] : scalingStep(world, state, scaler.owner.text, wish);
  };

/** Argo CD with self-heal, or Flux. */
export const gitActor = (world: World): Actor => {
  const { replicas, revertedBy } = world.inventory.git;
  const why = `the manifest in Git has \`replicas: ${replicas}\``;
  return (state) =>
    revertedBy === null || replicas === null
      ? []
      : scalingStep(world, state, revertedBy, { replicas, why });
};
