// SPDX-License-Identifier: Apache-2.0
import type { ActionFacts } from '../action.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** Reads the logged changes of a workload, and of the workloads that its release may call. */
export const changesAround = (
  log: ExecutionPorts['changes'],
  { workload, release }: Pick<ActionFacts, 'workload' | 'release'>,
): ActionFacts['changes'] =>
  log && {
    own: log.of(workload.ref, 0),
    ofDependencies: release?.hasUnknownCallees
      ? log.in(workload.ref.namespace, 0).map((each) => ({ ...each, effectiveMs: each.atMs }))
      : (release?.dependencies ?? []).flatMap((each) => log.of(each, 0)),
  };
