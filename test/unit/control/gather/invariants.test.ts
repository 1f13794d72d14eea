// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type Fact, known, unknown } from '../../../../src/base/domain/actions/fact.ts';
import type { WorkloadFacts } from '../../../../src/base/domain/actions/healing.ts';
import type { ApiReply, ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { gatherInvariantInputs } from '../../../../src/control/gather/invariants.ts';
import type { ExecutionPorts } from '../../../../src/control/healing/execute/executor-ports.ts';
import type { InvariantInputs } from '../../../../src/control/safety/gathered-facts.ts';
import { invariantOf, served } from '../safety/invariant-of.ts';
import { NOW, pod, type SpecPatch, workload } from '../safety/valid-input.ts';

const FORBIDDEN: ApiReply = {
  kind: 'refused',
  status: 403,
  reason: 'Forbidden',
  message: 'no',
  retryAfterMs: null,
};
const ok = (...items: readonly unknown[]): ApiReply => ({
  kind: 'ok',
  status: 200,
  body: { items },
});

/** What is gathered where the API server has these InvariantSpecs, and what it was asked. */
const gates = async (
  invariants: ApiReply,
  ports: Partial<ExecutionPorts> = {},
  read: Fact<WorkloadFacts | null> = known(workload, NOW, 'test'),
): Promise<{ readonly fact: Fact<InvariantInputs>; readonly asked: readonly string[] }> => {
  const asked: string[] = [];
  const send = async ({ verb, resource }: ApiRequest): Promise<ApiReply> => {
    asked.push(`${verb} ${resource}`);
    return resource === 'invariantspecs' ? invariants : ok({ metadata: { name: 'n1' } });
  };
  const query = async ({ podUids = [], besides = null }) => {
    asked.push(`served by ${podUids} besides ${besides}`);
    return { kind: 'served', all: served(9), others: served(6) };
  };
  const all = {
    cluster: { send },
    clock: { wallMs: () => NOW },
    analysis: { query },
    ...ports,
  } as unknown as ExecutionPorts;
  const owned = known([{ facts: pod, workloadUid: workload.ref.uid }], NOW, 'test');
  const fact = await gatherInvariantInputs(all, 'shop', {
    podUid: pod.uid,
    workload: Promise.resolve(read),
    owned: Promise.resolve(owned),
  });
  return { fact, asked };
};
const having = (...specs: readonly SpecPatch[]): ApiReply =>
  ok(...specs.map((each) => invariantOf(each)));
const namesOf = (fact: Fact<InvariantInputs>) =>
  fact.kind === 'known' ? fact.value.specs.length : fact;

describe('gatherInvariantInputs', () => {
  it('asks one question where there are none', async () => {
    const { fact, asked } = await gates(ok());
    expect([namesOf(fact), asked]).toEqual([0, ['list invariantspecs']]);
  });

  it('reads what the invariants look at, and nothing else', async () => {
    const ready = await gates(having({ minReady: { replicas: 1 } }));
    expect([namesOf(ready.fact), ready.asked]).toEqual([1, ['list invariantspecs']]);
    const spread = await gates(having({ noSingleZone: {} }));
    expect(spread.asked).toEqual(['list invariantspecs', 'list nodes']);
    const { fact, asked } = await gates(having({ maxErrorRate: { rate: '1%' } }));
    expect(asked).toEqual(['list invariantspecs', 'served by pod-1 besides pod-1']);
    expect(fact).toMatchObject({
      value: { requests: { value: { all: served(9), others: { besides: 'pod-1' } } } },
    });
  });

  it('reads each object that a rule is bound to once', async () => {
    const bindings = [
      { name: 'a', kind: 'StatefulSet', resourceName: 'db' },
      { name: 'b', kind: 'StatefulSet', resourceName: 'db' },
      { name: 'c', kind: 'Service', selector: { matchLabels: { app: 'web' } } },
    ];
    const { fact, asked } = await gates(having({ cel: { expression: 'true', bindings } }));
    expect(asked.slice(2)).toEqual(['get statefulsets', 'list services']);
    const objects = fact.kind === 'known' ? [...fact.value.objects.values()] : [];
    expect(objects).toMatchObject([{ value: [{}] }, { value: [] }]);
  });

  it('reads nothing more, and knows nothing, where more than 100 gate the workload', async () => {
    const one = invariantOf({ noSingleZone: {} });
    const so = (length: number) => gates(ok(...Array.from({ length }, () => one)));
    expect(namesOf((await so(100)).fact)).toBe(100);
    expect(await so(101)).toMatchObject({
      fact: { kind: 'unknown' },
      asked: ['list invariantspecs'],
    });
  });

  it('knows nothing where they may not be read', async () => {
    expect((await gates(FORBIDDEN)).fact).toMatchObject({
      kind: 'unknown',
      missing: expect.stringContaining('LIST invariantspecs/shop: 403 Forbidden'),
    });
  });

  it('knows nothing where one cannot be read by this version', async () => {
    const faulty = { ...invariantOf({ minReady: { replicas: 1 } }), spec: { target: {} } };
    expect((await gates(ok(faulty))).fact).toMatchObject({
      missing: expect.stringContaining('InvariantSpec kept cannot be read by this version'),
    });
  });

  it('does not need the workload where there are none', async () => {
    expect(namesOf((await gates(ok(), {}, unknown('lost'))).fact)).toBe(0);
    const one = having({ minReady: { replicas: 1 } });
    expect((await gates(one, {}, unknown('lost'))).fact).toEqual(unknown('lost'));
    expect(namesOf((await gates(one, {}, known(null, NOW, 'test'))).fact)).toBe(0);
  });
});
