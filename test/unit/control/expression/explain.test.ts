// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { explain } from '../../../../src/control/expression/explain.ts';
import { compile } from '../../../../src/control/expression/expression.ts';
import { kubernetesKind } from '../../../../src/control/expression/kubernetes-kinds.ts';
import { Missing } from '../../../../src/control/expression/outcome.ts';

const pod = (name: string, ready: boolean) => ({
  metadata: { name, creationTimestamp: '2026-01-01T11:00:00Z' },
  status: { containerStatuses: [{ name: 'web', ready }] },
});

const values = {
  object: { spec: { replicas: 3 }, status: { readyReplicas: 1 } },
  pods: [pod('web-1', true), pod('web-2', false), pod('web-3', false)],
  errorRatio: new Missing('errors of web: no sample for 5m'),
  load: 0.5,
  now: new Date('2026-01-01T12:00:00Z'),
};

const readingsOf = (text: string): Readonly<Record<string, string>> => {
  const { program, faults } = compile(text, {
    object: kubernetesKind('Deployment'),
    pods: { kind: 'list', element: kubernetesKind('Pod'), maxItems: 100 },
    errorRatio: { kind: 'double' },
    load: { kind: 'double' },
    now: { kind: 'timestamp' },
  });
  if (program === undefined) throw new Error(faults[0]?.message);
  return Object.fromEntries(explain(program, values).map((each) => [each.text, each.value]));
};

describe('explain', () => {
  it('tells both sides of a comparison, but nothing that is written out', () => {
    expect(readingsOf('object.status.readyReplicas >= object.spec.replicas')).toEqual({
      'object.status.readyReplicas': '1',
      'object.spec.replicas': '3',
    });
    expect(readingsOf("now - pods[0].metadata.creationTimestamp > duration('2h')")).toEqual({
      'now - pods[0].metadata.creationTimestamp': '3600s',
    });
  });

  it('tells only the sides of && and || that decided', () => {
    const text = 'object.spec.replicas == 3 && load < 0.1';
    expect(readingsOf(text)).toEqual({ load: '0.5' });
    expect(readingsOf(`!(${text})`)).toEqual({ load: '0.5' });
    expect(readingsOf('load < 0.9 || object.spec.replicas == 1')).toEqual({ load: '0.5' });
    expect(readingsOf('load < 0.9 ? object.spec.replicas == 1 : true')).toEqual({
      load: '0.5',
      'object.spec.replicas': '3',
    });
  });

  it('tells the first element that decided, or how many were asked', () => {
    const ready = 'p.status.containerStatuses.all(c, c.ready)';
    expect(readingsOf(`pods.all(p, ${ready})`)).toEqual({
      p: 'web-2',
      c: 'web',
      'c.ready': 'false',
    });
    expect(readingsOf('pods.all(p, has(p.metadata))')).toEqual({ pods: 'a list of 3' });
    expect(readingsOf(`size(pods.filter(p, ${ready})) >= 2`)).toEqual({
      [`size(pods.filter(p, ${ready}))`]: '1',
    });
  });

  it('tells what is missing', () => {
    expect(readingsOf('errorRatio < 0.1 && load < 0.9')).toEqual({
      errorRatio: 'errors of web: no sample for 5m',
    });
  });
});
