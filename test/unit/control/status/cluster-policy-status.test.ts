// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  clusterPolicySpecSchema,
  clusterPolicyStatusSchema,
  MAX_STORMS,
} from '../../../../src/api/cluster-healing-policy.ts';
import type { HealingPolicyStatus } from '../../../../src/api/healing-policy.ts';
import { registered } from '../../../../src/control/registered.ts';
import {
  clusterPolicyStatus,
  type NamespaceStatus,
} from '../../../../src/control/status/cluster-policy-status.ts';
import { MINUTE, NOW, policy, policySpec } from '../safety/valid-input.ts';

const wide = {
  metadata: { ...policy().metadata, namespace: '' },
  spec: clusterPolicySpecSchema(registered).parse({ ...policySpec(), namespaceSelector: {} }),
};
const iso = (ms: number): string => new Date(ms).toISOString();
const namespaceStatus = (namespace: string, status: HealingPolicyStatus): NamespaceStatus => ({
  namespace,
  status,
  overridden: [],
});
const statusOf = (namespaceStatuses: readonly NamespaceStatus[]) =>
  clusterPolicyStatus({ policy: wide, effectiveMode: 'Auto', namespaceStatuses, nowMs: NOW });

describe('clusterPolicyStatus', () => {
  it('stays small and valid, whatever the number of namespaces and the length of their sentences', () => {
    const namespaceStatuses = Array.from({ length: 2_000 }, (_, index): NamespaceStatus => {
      const namespace = `namespace-${index}`;
      const said = `${namespace} ${'says much '.repeat(90)}`;
      const condition = (type: string, status: 'True' | 'False') => {
        return {
          type,
          status,
          reason: 'Paused' as const,
          message: said,
          lastTransitionTime: iso(NOW),
        };
      };
      const conditions = [condition('Ready', 'False'), condition('HealingRefused', 'True')];
      const triggers = [{ name: 'leak', state: 'Firing' as const, message: said }];
      const storm = { since: iso(NOW - index) };
      const overridden = Array.from({ length: 50 }, (__, each) => `Deployment ${each} (own)`);
      return { namespace, overridden, status: { conditions, triggers, storm } };
    });
    const status = statusOf(namespaceStatuses);
    expect(clusterPolicyStatusSchema.parse(status)).toEqual(status);
    expect(JSON.stringify(status).length).toBeLessThan(64 * 1024);
    expect(status).toMatchObject({ namespaces: 2_000, triggers: [{ state: 'Firing' }] });
  });

  it('shows a condition that only some namespaces have', () => {
    const exceeded = { type: 'SpanRateExceeded', status: 'True', reason: 'PairingFull' } as const;
    const conditions = [{ ...exceeded, message: 'too fast', lastTransitionTime: iso(NOW) }];
    const status = statusOf([namespaceStatus('bank', {}), namespaceStatus('shop', { conditions })]);
    expect(status.conditions).toContainEqual(
      expect.objectContaining({ ...exceeded, message: 'shop: too fast' }),
    );
  });

  it('gives the command that sends the memory, however many namespaces lack only logs', () => {
    const gap = (
      namespace: string,
      message: string,
      resources: 'Absent' | 'Present' = 'Present',
    ): NamespaceStatus => {
      const found = { type: 'TelemetryCovered', status: 'False', reason: 'Gaps' } as const;
      return namespaceStatus(namespace, {
        telemetry: [
          {
            workload: 'Deployment/web',
            resources,
            traces: 'Absent',
            red: 'Absent',
            logs: 'Absent',
          },
        ],
        conditions: [{ ...found, message, lastTransitionTime: iso(NOW) }],
      });
    };
    const logless = Array.from({ length: 100 }, (_, n) =>
      gap(`a${n}`, `Deployment/w${n}: no logs`),
    );
    const { conditions, namespacesMissingMemory } = statusOf([
      ...logless,
      gap('shop', 'any words', 'Absent'),
    ]);
    const { message } = conditions?.find(({ type }) => type === 'TelemetryCovered') ?? {};
    expect(message).toMatch(/^shop: any words/);
    expect(namespacesMissingMemory).toBe(1);
  });

  it('remembers the storm of each namespace until its cooldown is over, the present ones first', () => {
    const ended = (ago: number) => ({ since: iso(NOW - 60 * MINUTE), until: iso(NOW - ago) });
    const { storms } = statusOf([
      namespaceStatus('a', { storm: ended(4 * MINUTE) }),
      namespaceStatus('b', { storm: ended(5 * MINUTE) }),
      namespaceStatus('c', { storm: { since: iso(NOW) } }),
      namespaceStatus('d', {}),
      namespaceStatus('e', { storm: ended(MINUTE) }),
    ]);
    expect(storms?.map(({ namespace }) => namespace)).toEqual(['c', 'e', 'a']);
    const many = Array.from({ length: MAX_STORMS + 9 }, (_, index) =>
      namespaceStatus(`n${index}`, { storm: ended(MINUTE) }),
    );
    expect(
      statusOf([...many, namespaceStatus('now', { storm: { since: iso(NOW) } })]).storms,
    ).toHaveLength(MAX_STORMS);
  });
});
