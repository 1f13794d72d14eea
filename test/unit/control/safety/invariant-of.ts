// SPDX-License-Identifier: Apache-2.0
/** InvariantSpecs as the API server would give them back, and states to judge them on. */

import { type InvariantSpec, invariantSpecSchema } from '../../../../src/api/invariant-spec.ts';
import { known, unknown } from '../../../../src/base/domain/actions/fact.ts';
import type { NodeFacts, PodFacts } from '../../../../src/base/domain/actions/healing.ts';
import type { ServedRequests } from '../../../../src/base/domain/telemetry/measured.ts';
import { evaluateInvariant } from '../../../../src/control/safety/evaluate-invariants.ts';
import type { InvariantFacts } from '../../../../src/control/safety/gathered-facts.ts';
import type { InvariantResult, InvariantState } from '../../../../src/control/safety/invariant.ts';
import { invariants } from '../../../../src/control/safety/invariants/index.ts';
import { NOW, pod, type SpecPatch, workload } from './valid-input.ts';

/** An InvariantSpec about the Deployment `web` that says this. */
export const invariantOf = (spec: SpecPatch, name = 'kept'): InvariantSpec => ({
  metadata: {
    name,
    namespace: 'shop',
    uid: `uid-${name}`,
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: '2026-05-01T00:00:00Z',
  },
  spec: invariantSpecSchema(invariants).parse({
    target: { kind: 'Deployment', resourceName: 'web' },
    ...spec,
  }) as InvariantSpec['spec'],
});

/** A node of a zone that pods may go to; `null`: it does not say its zone. */
export const node = (
  name: string,
  zone: string | null,
  patch: Partial<NodeFacts> = {},
): NodeFacts => ({
  name,
  labels: zone === null ? {} : { 'topology.kubernetes.io/zone': zone },
  isOpen: true,
  taints: [],
  ...patch,
});

/** Ready pods on these nodes; `null`: it has none yet. */
export const podsOn = (...nodes: readonly (string | null)[]): readonly PodFacts[] =>
  nodes.map((nodeName, index) => ({ ...pod, name: `web-${index}`, uid: `pod-${index}`, nodeName }));

/** The facts that invariants may want; those that are left out were not read. */
export const factsOf = (facts: Partial<InvariantFacts> = {}): InvariantFacts => ({
  nodes: unknown('nodes could not be read'),
  requests: unknown('requests could not be read'),
  requestMinutes: unknown('requestMinutes could not be read'),
  workload: known(workload, NOW, 'test'),
  objects: new Map(),
  telemetry: new Map(),
  ...facts,
});

/** Requests as telemetry tells them. */
export const served = (
  requests: number,
  errors: number | null = 0,
  p99: number | null = null,
): ServedRequests => ({
  requests,
  errors,
  duration: { p50: null, p95: null, p99 },
  observedMs: 300_000,
  perSecond: requests / 300,
});

/** What an invariant says of one state. */
export const say = (
  spec: SpecPatch,
  state: Partial<InvariantState>,
  facts: Partial<InvariantFacts> = {},
): InvariantResult =>
  evaluateInvariant(
    invariantOf(spec),
    { pods: [], desiredReplicas: 3, isPresent: true, ...state },
    factsOf(facts),
  );

/** A rule that is true after about so many thousand steps. */
export const costly = (thousands: number): string => {
  const list = (length: number): string => `[${Array.from({ length }, () => 1).join()}]`;
  return `${list(thousands)}.all(x, ${list(20)}.all(y, ${list(24)}.all(z, true)))`;
};
