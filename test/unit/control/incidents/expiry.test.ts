// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import type { Violation } from '../../../../src/api/incident.ts';
import type { ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { HistoryCleaner } from '../../../../src/control/incidents/expiry.ts';
import { expiredViolations, MAX_VIOLATIONS } from '../../../../src/control/incidents/retention.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../src/operator/manager/ports.ts';
import { record } from '../healing/execute/protocol/records.ts';

/** A record that ended years ago. */
const old = (namespace: string, kind?: 'ClusterHealingPolicy'): HealingAction => {
  const { metadata, spec, ...rest } = record({
    phase: 'Succeeded',
    finishedAt: '2020-01-01T00:00:00Z',
  });
  const policyRef = { ...spec.policyRef, ...(kind === undefined ? {} : { kind }) };
  const name = kind ?? 'HealingPolicy';
  return { ...rest, metadata: { ...metadata, namespace, name }, spec: { ...spec, policyRef } };
};

describe('HistoryCleaner', () => {
  /** Names what is deleted while the policies of a namespace cannot be read; empty: those of the cluster. */
  const deleted = async (records: readonly HealingAction[], unreadable: string) => {
    const sent: ApiRequest[] = [];
    const ports = {
      clock: new VirtualClock(),
      state: {
        actions: (namespace?: string) =>
          records.filter(
            ({ metadata }) => (namespace ?? metadata.namespace) === metadata.namespace,
          ),
        incidents: () => [],
        approvals: () => [],
        violations: () => [],
        policies: () => [],
        invalidPolicies: () => [{ metadata: { namespace: unreadable } }],
      },
      cluster: {
        send: async (request: ApiRequest) => {
          sent.push(request);
          return { kind: 'ok', status: 200, body: {} };
        },
      },
      log: { debug: () => undefined, info: () => undefined },
    } as unknown as LoopPorts;
    for (const { run } of new HistoryCleaner(ports).tasks()) await run();
    return sent.map(({ namespace, name }) => `${namespace}/${name}`);
  };

  it('keeps what a policy that cannot be read may count, and goes on in other namespaces', async () => {
    expect(await deleted([old('broken'), old('shop')], 'broken')).toEqual(['shop/HealingPolicy']);
  });

  it('gets to a namespace behind the backlog of another', async () => {
    const backlog = Array.from({ length: 300 }, () => old('other'));
    expect(await deleted([...backlog, old('shop')], 'none')).toContain('shop/HealingPolicy');
  });

  it('keeps what a ClusterHealingPolicy that cannot be read may count, in every namespace', async () => {
    const records = [old('bank', 'ClusterHealingPolicy'), old('shop')];
    expect(await deleted(records, '')).toEqual(['shop/HealingPolicy']);
    expect(await deleted(records, 'other')).toHaveLength(2);
  });
});

it('deletes the oldest resolved Incidents of a rule that flaps, long before a week is over', () => {
  const violation = (closedMs: number, state: string, ref = 'invariantRef') =>
    ({
      metadata: { name: `${state}-${closedMs}` },
      spec: { [ref]: {} },
      status: { state, closedAt: new Date(closedMs).toISOString() },
    }) as unknown as Violation;
  const flaps = Array.from({ length: MAX_VIOLATIONS / 2 + 1 }, (_, index) =>
    violation(2_000 - index, 'Resolved'),
  );
  const others = [violation(0, 'Open'), violation(0, 'Resolved', 'groupRef')];
  expect(
    expiredViolations([...others, ...flaps], 3_000)
      .map(({ name }) => name)
      .sort(),
  ).toEqual(
    flaps
      .slice(-2)
      .map(({ metadata }) => metadata.name)
      .sort(),
  );
});
