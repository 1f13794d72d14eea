// SPDX-License-Identifier: Apache-2.0
/**
 * A resize in place changes pods and not their template, so the next deploy brings the low limit back. Its pods then do
 * worse than the previous ones, and so would those that an undo starts. Pure.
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

const limitIn = (template: unknown, name: string, resource: Resource): number => {
  const container = ['initContainers', 'containers']
    .flatMap((field) => listAt(template, 'spec', field))
    .find((each) => textAt(each, 'name') === name);
  return parseQuantity(textAt(container, 'resources', 'limits', resource)) ?? Infinity;
};

/** A later template may need less. */
const raisesOf = ({ deploy, previousMs }: Undo): readonly Raise[] =>
  deploy?.raises?.filter(({ atMs }) => atMs >= previousMs - REVISION_MS) ?? [];

const isShort = ({ release }: Undo, { lastTermination }: Container, resource: Resource): boolean =>
  resource === 'memory'
    ? lastTermination?.reason === 'OOMKilled'
    : release?.fault === 'latency' || lastTermination?.isStopped === true;

/** The limit of the previous pods, which shows a resize after its HealingAction has been deleted; 0: not known. */
const previousLimit = ({ peers, isNew, release }: Undo, name: string, resource: Resource) => {
  const running = peers
    .filter((pod) => pod.ready && !isNew(pod))
    .flatMap(({ containers }) => containers);
  const limits = (running.length > 0 ? running : (release?.previousLimits ?? []))
    .filter((each) => each.name === name)
    .map((each) => (resource === 'cpu' ? each.cpuLimitCores : each.memoryLimitBytes) ?? 0);
  return limits.length === 0 ? 0 : Math.min(...limits);
};

/** Returns the higher limit whose loss explains the fault of a new container. */
const lostBy = (undo: Undo, container: Container, resource: Resource): number | undefined => {
  const { name } = container;
  const stated = limitIn(undo.from, name, resource);
  const raises = raisesOf(undo).filter(
    (each) => each.container === name && each.resource === resource,
  );
  const failsAsBefore = undo.release?.fault === 'errors' && raises.some((each) => each.isForErrors);
  if (!failsAsBefore && !isShort(undo, container, resource)) return undefined;
  const raise = raises.find(({ from, to }) => from <= stated && stated < to);
  if (raise !== undefined) return raise.to;
  const previous = previousLimit(undo, name, resource);
  const hadMore = previous > (limitOf(resource, container) || Infinity);
  return hadMore && limitIn(undo.to, name, resource) <= stated ? previous : undefined;
};

/** Says why the fault of the new pods is not that of their deploy; `null`: it may be. */
export const lostLimit = (undo: Undo): string | null => {
  const containers = undo.peers.filter(undo.isNew).flatMap((pod) => pod.containers);
  for (const resource of ['memory', 'cpu'] as const)
    for (const container of containers) {
      const limit = lostBy(undo, container, resource);
      if (limit !== undefined)
        return `container ${container.name} of the previous pods had a raised ${RESOURCES[resource].noun} limit of ${amountText(resource, limit)}, which the new pods lack: set it in the manifest`;
    }
  return null;
};

/** Says why pods of the previous template would be OOM-killed, where the deploy has adopted a raised limit. */
export const outgrownLimit = (undo: Undo): string | null => {
  const { peers, fromMs, workload } = undo;
  const staying = peers.filter((pod) => serves(pod) && !undo.isNew(pod));
  const raise = raisesOf(undo).find(
    ({ container, resource, from, atMs }) =>
      resource === 'memory' &&
      atMs < fromMs &&
      limitIn(undo.to, container, resource) <= from &&
      limitIn(undo.from, container, resource) > from,
  );
  return raise === undefined || staying.length >= workload.desiredReplicas
    ? null
    : `container ${raise.container} has outgrown the memory limit of the previous template: deploy the previous version with a limit of ${amountText('memory', raise.to)}`;
};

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
