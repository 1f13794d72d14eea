// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type Binding, bindingKey } from '../../../../src/api/binding.ts';
import { known, unknown } from '../../../../src/base/domain/actions/fact.ts';
import type { AnalysisQuery } from '../../../../src/base/domain/messages/analysis.ts';
import { readTelemetry } from '../../../../src/control/gather/bound-telemetry.ts';
import type { ExecutionPorts } from '../../../../src/control/healing/execute/executor-ports.ts';
import { served } from '../safety/invariant-of.ts';
import { NOW } from '../safety/valid-input.ts';

const metric = { name: 'container.memory.working_set' };
const web = { namespace: 'shop', podUids: ['a', 'b'], besides: 'a' };

/** What is read of a binding where the analysis gives this answer, and what it was asked. */
const read = async (binding: Omit<Binding, 'name'>, answer: object) => {
  const asked: AnalysisQuery[] = [];
  const query = async (question: AnalysisQuery): Promise<object> => {
    asked.push(question);
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const ports = { analysis: { query }, clock: { wallMs: () => NOW } } as unknown as ExecutionPorts;
  const named = { name: 'it', ...binding };
  const all = await readTelemetry(ports, [named, { ...named, name: 'again' }], web);
  return { fact: all.get(bindingKey(named)), asked };
};

describe('readTelemetry', () => {
  it('asks what a metric says, of all pods and without the one that is replaced', async () => {
    const [all, others] = [{ max: 9 }, { max: 1 }].map((each) => known(each, NOW, 'telemetry'));
    const { fact, asked } = await read({ metric }, { all, others });
    expect(fact).toMatchObject({
      value: { all: { max: 9 }, others: { besides: 'a', figures: { max: 1 } } },
    });
    expect(asked).toEqual([
      {
        kind: 'measured',
        metric: metric.name,
        attributes: {},
        podUids: web.podUids,
        besides: 'a',
        sinceMs: NOW - 300_000,
        untilMs: NOW,
      },
    ]);
  });

  it('asks for requests of another workload, in another window', async () => {
    const binding = { kind: 'Deployment', resourceName: 'bank' } as const;
    const requests = { route: '/', window: '1m' };
    const all = { ...served(30), observedMs: 60_000, perSecond: 0.5 };
    const { fact, asked } = await read({ ...binding, requests }, { all, others: null });
    expect(fact).toMatchObject({ value: { all: { count: 30, perSecond: 0.5 }, others: null } });
    expect(asked).toMatchObject([
      {
        kind: 'served',
        route: '/',
        sinceMs: NOW - 60_000,
        workload: { namespace: 'shop', kind: 'Deployment', name: 'bank' },
      },
    ]);
    const missing = 'no telemetry reports the requests of Deployment bank, or it does not exist';
    const unheard = await read({ ...binding, requests }, { all: null, others: null });
    expect(unheard.fact).toEqual(unknown(missing));
  });

  it('knows nothing while the analysis does not answer', async () => {
    const { fact } = await read({ metric }, new Error('the analysis is starting'));
    expect(fact).toEqual(unknown('the analysis is starting'));
  });
});
