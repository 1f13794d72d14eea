// SPDX-License-Identifier: Apache-2.0
/**
 * Finds resource limits that make an undo pointless or harmful.
 *
 * - `lostLimit`: an in-place resize changes pods but not their template, so the next deploy brings the low limit back.
 *   Its pods then do worse than the previous ones, and so would the pods that an undo starts.
 * - `outgrownLimit`: the deploy has adopted a raised limit, and an undo would bring the low limit back.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { hasHelped } from '../../../../base/domain/actions/action-result.ts';
import { type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { summarise } from '../../../../kubernetes/objects/healing-action.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { amountText, limitOf, RESOURCES, type Resource } from '../limits/resources.ts';
import type { Raise, Undo } from './undo.ts';

type Container = PodFacts['containers'][number];

/** A raise in the template creates its revision within this time. */
const REVISION_MS = 10_000;

/** Returns the limit of a container in a pod template, or Infinity if it has none. */
const limitIn = (template: unknown, name: string, resource: Resource): number => {
  const container = ['initContainers', 'containers']
    .flatMap((field) => listAt(template, 'spec', field))
    .find((each) => textAt(each, 'name') === name);
  return parseQuantity(textAt(container, 'resources', 'limits', resource)) ?? Infinity;
};

/**
 * Returns the raises since the previous template was deployed. An older raise was for an older version of the program,
 * and does not show that the previous one needs the higher limit.
 */
const recentRaises = ({ deploy, previousMs }: Undo): readonly Raise[] =>
  deploy?.raises?.filter(({ atMs }) => atMs >= previousMs - REVISION_MS) ?? [];

/** Returns whether a new container behaves as if it lacked the resource. */
const showsShortage = (
  { release: comparison }: Undo,
  { lastTermination }: Container,
  resource: Resource,
): boolean => {
  if (resource === 'memory') return lastTermination?.reason === 'OOMKilled';
  // Too little CPU makes requests slow, or makes a liveness probe fail, so that the kubelet stops the container.
  return comparison?.fault === 'latency' || lastTermination?.isStopped === true;
};

/**
 * Returns the lowest limit of the previous pods, or 0 if it is unknown. It reads the Ready ones or, if none is left,
 * what the analysis has remembered of them.
 */
const previousLimit = (
  { peers, isNew, release: comparison }: Undo,
  name: string,
  resource: Resource,
) => {
  const running = peers
    .filter((pod) => pod.ready && !isNew(pod))
    .flatMap(({ containers }) => containers);
  const containers = running.length > 0 ? running : (comparison?.previousLimits ?? []);
  const limits = containers
    .filter((each) => each.name === name)
    .map((each) => (resource === 'cpu' ? each.cpuLimitCores : each.memoryLimitBytes) ?? 0);
  return limits.length === 0 ? 0 : Math.min(...limits);
};

/** Returns the higher limit whose loss explains the fault of a new container. */
const limitLostBy = (undo: Undo, container: Container, resource: Resource): number | undefined => {
  const { name } = container;
  const deployedLimit = limitIn(undo.from, name, resource);
  const raises = recentRaises(undo).filter(
    (each) => each.container === name && each.resource === resource,
  );
  // If a raise once ended failing requests, their return is a sign of the same shortage.
  const failsAsBefore = undo.release?.fault === 'errors' && raises.some((each) => each.isForErrors);
  if (!failsAsBefore && !showsShortage(undo, container, resource)) return undefined;

  // The deploy's template has the limit from before a recorded raise, or at least a lower one than the raise set.
  const lostRaise = raises.find(
    ({ from: lowLimit, to: raisedLimit }) =>
      lowLimit <= deployedLimit && deployedLimit < raisedLimit,
  );
  if (lostRaise !== undefined) return lostRaise.to;

  // The HealingAction of a raise may have been deleted. The raise still shows if the previous pods had a higher limit
  // than the new one. A new container without a limit has 0 here, and lacks nothing.
  const previous = previousLimit(undo, name, resource);
  const previousPodsHadMore = previous > (limitOf(resource, container) || Infinity);
  // If the deploy itself has lowered the limit, an undo does help.
  const deployKeptLimit = limitIn(undo.to, name, resource) <= deployedLimit;
  return previousPodsHadMore && deployKeptLimit ? previous : undefined;
};

/** Says which lost limit explains the fault of the new pods, and so clears their deploy; `null` if none does. */
export const lostLimit = (undo: Undo): string | null => {
  const containers = undo.peers.filter(undo.isNew).flatMap((pod) => pod.containers);
  for (const resource of ['memory', 'cpu'] as const)
    for (const container of containers) {
      const limit = limitLostBy(undo, container, resource);
      if (limit !== undefined)
        return `container ${container.name} of the previous pods had a raised ${RESOURCES[resource].noun} limit of ${amountText(resource, limit)}, which the new pods lack: set it in the manifest`;
    }
  return null;
};

/** Says why pods of the previous template would be OOM-killed, where the deploy has adopted a raised limit. */
export const outgrownLimit = (undo: Undo): string | null => {
  const { peers, fromMs, workload } = undo;
  const adoptedRaise = recentRaises(undo).find(({ container, resource, from: lowLimit, atMs }) => {
    const isBeforeDeploy = atMs < fromMs;
    if (resource !== 'memory' || !isBeforeDeploy) return false;
    const previousHasLowLimit = limitIn(undo.to, container, resource) <= lowLimit;
    return previousHasLowLimit && limitIn(undo.from, container, resource) > lowLimit;
  });
  // If enough previous pods still serve, an undo starts no pod with the low limit.
  const previousPods = peers.filter((pod) => serves(pod) && !undo.isNew(pod));
  if (adoptedRaise === undefined || previousPods.length >= workload.desiredReplicas) return null;
  return `container ${adoptedRaise.container} has outgrown the memory limit of the previous template: deploy the previous version with a limit of ${amountText('memory', adoptedRaise.to)}`;
};

/** Returns the limits that Homeostat has raised in a workload, and that have helped or are still being tried. */
export const raisesOn = (uid: string, records: readonly HealingAction[]): readonly Raise[] =>
  records.flatMap((record) => {
    const { raisedLimit, workload, target, trial } = record.spec;
    if (raisedLimit === undefined || workload.uid !== uid) return [];
    const summary = summarise(record);
    if (summary.actedAtMs === null || !(summary.open || hasHelped(summary))) return [];
    return {
      container: target.container,
      resource: raisedLimit.type === 'Cpu' ? 'cpu' : 'memory',
      from: parseQuantity(raisedLimit.current) ?? 0,
      to: parseQuantity(raisedLimit.proposed) ?? 0,
      atMs: summary.actedAtMs,
      isForErrors: trial?.measure === 'Errors',
    };
  });
