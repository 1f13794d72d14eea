// SPDX-License-Identifier: Apache-2.0
/** Reports the broken routes whose workload the operator knows only from their history. Pure. */
import { routeFinding } from '../../control/healing/detect/availability/routes.ts';
import type { Evaluated, Timing } from './evaluate.ts';
import { type Inventory, keyOf } from './inventory.ts';
import { kubectl } from './remedy.ts';
import type { ScanProblem } from './report.ts';

/** Charts have paths for components that are turned off, so only a route without any other backend is a problem. */
export const strayRoutes = (
  { state, namespaces, changedMs }: Inventory,
  all: readonly Evaluated[],
  { nowMs, afterMs }: Timing,
) => {
  const reported = new Set(
    all.map(({ workload, finding }) => `${workload.ref.namespace}: ${finding?.message}`),
  );
  const problems: ScanProblem[] = [];
  const others: string[] = [];
  const backends = [...namespaces].flatMap((namespace) =>
    state.routes.brokenIn(namespace).map((each) => ({ ...each, namespace })),
  );
  for (const backend of backends) {
    const { kind, namespace, name, service, isOnly, found } = backend;
    const sinceMs = changedMs.get(keyOf(backend)) ?? nowMs;
    const { reason, message, fix, command, doubt } = routeFinding(backend, sinceMs);
    const text = `${namespace}: ${message}`;
    if (reported.has(text)) continue;
    if (!isOnly || found || nowMs - sinceMs < afterMs) {
      others.push(doubt ? `${text}; ${doubt}` : text);
      continue;
    }
    problems.push({
      workload: { kind, namespace, name },
      reason,
      title: `Missing Service of ${kind} ${namespace}/${name}`,
      cause: message,
      doubt: 'the route may no longer be in use',
      impact: { level: 'Unknown', ready: 0, desired: 0, text: 'its requests reach no pod' },
      // Nothing dates the deletion of a Service.
      since: new Date(nowMs).toISOString(),
      pods: [],
      nodes: [],
      service,
      events: [],
      log: [],
      fix: { text: fix, commands: [] },
      inspect: { command: kubectl(command.split(' '), namespace) },
      ifInstalled: { action: 'report', text: 'open an Incident if it had seen the route work' },
    });
  }
  return { problems, others };
};
