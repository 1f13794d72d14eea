// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Violation } from '../../../../../../src/api/incident.ts';
import { explain } from '../../../../../../src/control/healing/diagnose/grouping/explain.ts';
import type { IncidentCase } from '../../../../../../src/control/healing/diagnose/model.ts';

const NOW_MS = Date.parse('2026-03-01T12:00:00Z');

it.each([
  ['NoPrimary', 'cache', true],
  ['TwoPrimaries', 'cache-node-0.cache-headless.db.svc', true],
  ['NotReplicating', 'cache-haproxy', true],
  ['NoPrimary', 'cache-of-others', false],
  ['NoPrimary', 'cache.other.svc', false],
  ['CannotFailOver', 'cache', false],
  ['Lagging', 'cache', false],
])('%s of cache-node explains failing calls to %s: %s', (verdict, name, explains) => {
  const incident = {
    metadata: { namespace: 'db' },
    spec: {
      groupRef: {},
      detector: 'ReplicationFailure',
      subject: { workload: { name: 'cache-node' } },
    },
    status: {
      openedAt: new Date(NOW_MS).toISOString(),
      quorum: { verdict, members: [{ replication: {} }] },
    },
  } as unknown as Violation;
  const symptom = {
    subject: { pod: { namespace: 'db' } },
    window: { fromMs: NOW_MS },
    measures: {},
  };
  const found = {
    symptoms: [symptom],
    disturbance: { doubt: null, suspects: [{ probability: 1, party: { name, workload: null } }] },
  } as unknown as IncidentCase;
  const { rule } = explain(
    found,
    { groups: [incident], findings: [], ofIncidents: [] },
    {} as never,
  );
  expect(rule === 'Group').toBe(explains);
});
