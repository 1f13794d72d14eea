// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type Binding, bindingKey } from '../../../../../src/api/binding.ts';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { say } from '../invariant-of.ts';
import { NOW, pod, workload } from '../valid-input.ts';

const binding: Binding = { name: 'db', kind: 'Deployment', resourceName: 'db' };
const C = 'db.spec.template.spec.containers';

/** What is said when every private text is `secret`. */
const saidWith = (secret: string, expression: string) => {
  const notes = { note: secret, [secret]: secret };
  const container = {
    name: secret,
    args: [secret],
    env: [{ name: secret, value: secret }],
    resources: { limits: { memory: '1Gi' } },
    future: { [secret]: [secret.repeat(500)] },
  };
  const db = {
    metadata: { name: 'db', labels: notes, annotations: notes, creationTimestamp: secret },
    spec: { replicas: 3, minReadySeconds: secret, template: { spec: { containers: [container] } } },
  };
  return say(
    {
      cel: { expression: expression.replaceAll('$', `${C}[0].env[0].value`), bindings: [binding] },
    },
    { pods: [{ ...pod, annotations: notes }] },
    {
      objects: new Map([[bindingKey(binding), known([db], NOW, 'test')]]),
      workload: known({ ...workload, annotations: notes }, NOW, 'test'),
    },
  );
};

describe('text of bound objects and annotations', () => {
  it.each([
    [`${C}.all(c, c.env.all(e, e.value == ''))`, 'False'],
    [`${C}.all(c, c.args.all(a, a == ''))`, 'False'],
    ["$ != ''", 'True'],
    [".db.metadata.labels['note'] == ''", 'False'],
    ["db.metadata.labels.all(k, k == 'note')", 'False'],
    ["$.substring(1).upperAscii() + 'x' == ''", 'False'],
    ["bytes($) == b''", 'False'],
    ['int($) < 0', 'False'],
    ['size($) == 0', 'False'],
    ["$.split('') == []", 'False'],
    ["'%s'.format([db.metadata.labels]) == ''", 'False'],
    ["'%s'.format([pods[0].metadata.annotations]) == ''", 'False'],
    ["dyn(workload).metadata.annotations.note == ''", 'False'],
    ["workload.metadata['annotations'].note == ''", 'False'],
    ["pods.all(p, p.metadata.annotations['note'] == '')", 'False'],
    ["[$].all(replicas, replicas == '')", 'False'],
    ["[{'k': $}].all(m, m.k == '')", 'False'],
    ["(replicas > 0 ? $ : '') == ''", 'False'],
    [`${C}.map(c, c.name)[0] == ''`, 'False'],
    ["['4', '9'].all(d, !$.startsWith(d))", 'False'],
    ["['4', '9'].filter(d, $.startsWith(d))[0] == ''", 'False'],
    ["int($ + 'x') > 0", 'Unknown'],
    ["double($ + 'x') > 0.0", 'Unknown'],
    ["quantity($ + 'x') > 0.0", 'Unknown'],
    ['bool($)', 'Unknown'],
    ['dyn($)', 'Unknown'],
    ['dyn($) && true', 'Unknown'],
    ['timestamp($) < now', 'Unknown'],
    ["now.getHours($ + 'x') > 0", 'Unknown'],
    ["workload.metadata.labels[$] == ''", 'Unknown'],
    ["{'k': 1}[$] > 0", 'Unknown'],
    ['{$: 1, $: 2} == {}', 'Unknown'],
    ['[1][int($)] > 0', 'Unknown'],
    ["'a'.charAt(int($)) == ''", 'Unknown'],
    [`${C}[0]['future'][$].all(x, x == '')`, 'Unknown'],
    ['db.metadata.creationTimestamp < now', 'Unknown'],
    ['db.spec.minReadySeconds > 0', 'Unknown'],
  ])('makes no difference to what is said of %s', (expression, verdict) => {
    const [one, other] = ['4711', '90210'].map((secret) => saidWith(secret, expression));
    expect(one?.verdict).toBe(verdict);
    expect(one?.values).toBe(other?.values);
    // A rule that does not compile would say nothing of them either.
    expect(one?.values).not.toMatch(/^line \d/);
  });

  it.each([
    ['db.spec.replicas > 5', '3'],
    [`size(${C}) > 5`, ' 1'],
    [`${C}.all(c, quantity(c.resources.limits.memory) < 1.0)`, '1073741824'],
    [`${C}.all(c, c.env.all(e, e.value == ''))`, `${C}[0].env[0]`],
    [`${C}.all(c, c.image == '')`, `${C}[0].image`],
    ["pods.all(p, p.metadata.annotations['note'] == '')", pod.name],
  ])('leaves what locates the fault in %s', (expression, shown) => {
    expect(saidWith('4711', expression).values).toContain(shown);
  });
});
