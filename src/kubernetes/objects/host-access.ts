// SPDX-License-Identifier: Apache-2.0
import { at, listAt, textAt } from './raw-json.ts';

const isPrivileged = (container: unknown): boolean =>
  at(container, 'securityContext', 'privileged') === true ||
  listAt(container, 'securityContext', 'capabilities', 'add').some((each) =>
    /^ALL$|_ADMIN$/i.test(String(each)),
  );

const containersOf = (podSpec: unknown): readonly unknown[] =>
  ['containers', 'initContainers'].flatMap((field) => listAt(podSpec, field));

export const hasHostAccess = (podSpec: unknown): boolean =>
  at(podSpec, 'hostNetwork') === true || containersOf(podSpec).some(isPrivileged);

/** Returns whether a pod has a host port or a critical priority, which only the two built-in classes can give. */
export const isCritical = (podSpec: unknown): boolean =>
  /^system-(node|cluster)-critical$/.test(textAt(podSpec, 'priorityClassName')) ||
  containersOf(podSpec).some((container) =>
    listAt(container, 'ports').some((port) => Number(at(port, 'hostPort')) > 0),
  );

/** Reads a workload's template, or the results that the cache keeps in its place. */
export const hostAccessOf = (
  workload: unknown,
): { readonly hasHostAccess?: true; readonly isCritical?: true } => {
  const spec = at(workload, 'spec', 'template', 'spec');
  return {
    ...((at(workload, 'hasHostAccess') === true || hasHostAccess(spec)) && { hasHostAccess: true }),
    ...((at(workload, 'isCritical') === true || isCritical(spec)) && { isCritical: true }),
  };
};
