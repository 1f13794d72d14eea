// SPDX-License-Identifier: Apache-2.0
import { at, listAt } from './raw-json.ts';

const isPrivileged = (container: unknown): boolean =>
  at(container, 'securityContext', 'privileged') === true ||
  listAt(container, 'securityContext', 'capabilities', 'add').some((each) =>
    /^ALL$|_ADMIN$/i.test(String(each)),
  );

export const hasHostAccess = (podSpec: unknown): boolean =>
  at(podSpec, 'hostNetwork') === true ||
  ['containers', 'initContainers'].some((field) => listAt(podSpec, field).some(isPrivileged));

/** Reads a workload's template, or the result that the cache keeps in its place. */
export const hostAccessOf = (workload: unknown): { readonly hasHostAccess?: true } =>
  at(workload, 'hasHostAccess') === true || hasHostAccess(at(workload, 'spec', 'template', 'spec'))
    ? { hasHostAccess: true }
    : {};
