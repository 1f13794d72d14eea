// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  CONCURRENCY_LIMITS,
  incidentConcurrencySchema,
} from '../../../../src/api/incident-concurrency.ts';
import type {
  ConcurrencyFinding,
  WaitNode,
} from '../../../../src/base/domain/evidence/concurrency.ts';
import { updateConcurrency } from '../../../../src/control/incidents/concurrency.ts';

const pod = (name: string, more: Partial<WaitNode> = {}): WaitNode => ({
  id: name,
  type: 'Pod',
  name,
  ...more,
});

const heldBy = (holder: string, waiters: readonly WaitNode[] = []): ConcurrencyFinding => ({
  kind: 'LockHolder',
  subject: 'orders',
  summary: `${waiters.length} pods wait`,
  certainty: 'Suspected',
  remedies: [],
  waitFor: {
    nodes: [
      ...waiters,
      { id: 't', type: 'Table', name: 'orders' },
      pod(holder, { isBlocker: true }),
    ],
    edges: [
      ...waiters.map(({ id }) => ({ from: id, to: 't', label: `${id} waits for a row of` })),
      { from: 't', to: holder, label: 'is locked by' },
    ],
  },
});

const store = (finding: ConcurrencyFinding) => updateConcurrency('shop', [], [finding], false);

describe('the concurrency findings of an Incident', () => {
  it('fit the schema, and keep the blocker and the harmful step when they are cut short', () => {
    const long = 'x'.repeat(2_000);
    const lane = { route: long, traceId: long, pod: long };
    const waiters = Array.from({ length: 50 }, (_, at) => pod(`${at}${long}`));
    const findings = waiters.map(({ name }) => ({
      ...heldBy('a', waiters),
      subject: name,
      summary: long,
      caveat: long,
      remedies: waiters.map(() => long),
      interleaving: {
        lanes: [lane, lane] as const,
        steps: waiters.map((_, at) => ({
          lane: 0 as const,
          offsetMs: at,
          text: long,
          isConflict: at === 49,
        })),
      },
    }));
    const [first] = incidentConcurrencySchema.parse(updateConcurrency('shop', [], findings, false));
    expect(first?.waitFor?.nodes[0]).toEqual({ type: 'Pod', name: 'a', isBlocker: true });
    expect(first?.waitFor?.edges).toContainEqual({ from: 1, to: 0, label: 'is locked by' });
    expect(first?.waitFor?.omittedNodes).toBe(52 - CONCURRENCY_LIMITS.nodes);
    expect(first?.interleaving?.steps.at(-1)).toMatchObject({ offsetMs: 49, isConflict: true });
  });

  it('contain no name from another namespace', () => {
    const text = JSON.stringify(store(heldBy('a', [pod('secret', { namespace: 'bank' })])));
    expect(text).not.toContain('secret');
  });

  it('change for a new blocker or a proof, not for new numbers, and not after an action', () => {
    const before = store(heldBy('a'));
    const updated = (finding: ConcurrencyFinding, isSettled = false) =>
      updateConcurrency('shop', before, [finding], isSettled);
    expect(updated(heldBy('a', [pod('b')]))).toEqual(before);
    expect(updated(heldBy('b'))).toEqual(store(heldBy('b')));
    expect(updated({ ...heldBy('a'), certainty: 'Proven' })?.[0]?.certainty).toBe('Proven');
    expect(updated(heldBy('b'), true)).toEqual(before);
    expect(updateConcurrency('shop', before, [], false)).toEqual(before);
    expect(updateConcurrency('shop', undefined, [], false)).toBeUndefined();
  });
});
