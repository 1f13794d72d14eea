// SPDX-License-Identifier: Apache-2.0
/** Properties of the autoscalers: under constant load the replicas settle, and follow nothing but the load. */
import { findLasso } from '../../../theory/checking/lasso.ts';
import { shortestTrace } from '../../../theory/checking/search.ts';
import { replicasForLoad } from '../model/horizontal.ts';
import { controllerOf } from '../model/state.ts';
import { sharedResource } from '../model/vertical.ts';
import { type Property, storyOf, workloadText } from './violation.ts';

/** The controllers have no cycle of their own. */
export const replicasSettle: Property = ({ model, graph }) => {
  const lasso = findLasso(graph, {
    isWithin: ({ problem, outage }) => problem === null && outage === null,
    actorOf: controllerOf,
    countsDeadEnds: false,
  });
  if (lasso === null) return [];
  const loop = lasso.moves.slice(lasso.loopStart);
  const actors = [...new Set(loop.map(({ label }) => label.actor))];
  const counts = loop.map(({ to }) => to.replicas);
  const { git, workload } = model.world.inventory;
  const scaler = model.scalers.at(-1);
  return [
    {
      rule: 'Oscillation',
      key: 'oscillation',
      level: 'warning',
      ...(git.revertedBy !== null || scaler === undefined
        ? { object: workload.id, path: ['spec', 'replicas'] }
        : { object: scaler.id, path: ['spec', scaler.fields.min] }),
      message: `${workloadText(model)} oscillates between ${Math.min(...counts)} and ${Math.max(...counts)} replicas under constant load, driven by ${actors.join(' and ')}`,
      levers: ['git', 'autoscalers', 'maximum'],
      causes: model.scalers.length + Number(git.revertedBy !== null),
      counterexample: storyOf(model, lasso),
    },
  ];
};

/** An autoscaler that should follow the load is not stopped by another one. */
export const autoscalersFollowLoad: Property = ({ model, graph }) => {
  const { scalers, isAmbiguous, world } = model;
  const scaler = scalers.at(-1);
  if (!isAmbiguous || scaler === undefined) return [];
  const trace = findLasso(graph, {
    isWithin: (state) =>
      state.problem === null &&
      state.outage === null &&
      scalers.some((each) => replicasForLoad(each, state) > state.replicas),
    actorOf: controllerOf,
    countsDeadEnds: true,
  });
  // A cycle is reported as an oscillation.
  if (trace === null || trace.loopStart !== undefined) return [];
  const names = [
    ...scalers.map(({ owner }) => owner.text),
    ...world.inventory.overlapping.map(
      ({ autoscaler, workload }) => `the autoscaler ${autoscaler.id.name} of ${workload.id.name}`,
    ),
  ].join(' and ');
  const event = 'does not scale (AmbiguousSelector): another HPA selects the same pods';
  return [
    {
      rule: 'Conflict',
      key: 'ambiguous',
      level: 'warning',
      levers: ['autoscalers'],
      object: scaler.id,
      path: ['spec', 'scaleTargetRef'],
      causes: scalers.length + world.inventory.overlapping.length,
      message: `${workloadText(model)} does not follow its load: ${names} select the same pods, which stops them all`,
      counterexample: storyOf(model, trace, { actor: scaler.owner.text, event }),
    },
  ];
};

/** No autoscaler reacts to a VPA, and no VPA undoes another VPA. */
export const resourcesHaveOneOwner: Property = ({ model, graph }) => {
  const { verticals, scalers } = model;
  const [scaler] = scalers;
  const conflicts = [
    {
      resources: 'Followed',
      vertical: verticals.find((each) => scaler && sharedResource(each, scaler)),
      what: `sets the requests by which ${scaler?.owner.text} measures utilization. Each scale-up lowers the usage per pod and so the requests again, until the maximum is reached`,
    },
    {
      resources: 'Reclaimed',
      vertical: verticals[1],
      what: `sets the same requests as ${verticals[0]?.actor}, and which of them wins is not defined`,
    },
  ];
  return conflicts.flatMap(({ resources, vertical, what }) => {
    const trace = vertical && shortestTrace(graph, (state) => state.resources === resources);
    if (!trace || !vertical) return [];
    return {
      rule: 'Conflict',
      key: resources,
      level: 'warning',
      levers: ['verticalResources'],
      object: vertical.id,
      path: ['spec', 'updatePolicy'],
      message: `${workloadText(model)}: ${vertical.actor} ${what}`,
      counterexample: storyOf(model, trace),
    } as const;
  });
};
