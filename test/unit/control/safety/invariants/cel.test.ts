// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Binding, bindingKey } from '../../../../../src/api/binding.ts';
import { known, unknown } from '../../../../../src/base/domain/actions/fact.ts';
import type { PodFacts } from '../../../../../src/base/domain/actions/healing.ts';
import type { Measured } from '../../../../../src/base/domain/telemetry/measured.ts';
import { faultOf } from '../../../../../src/control/safety/evaluate-invariants.ts';
import type { InvariantState } from '../../../../../src/control/safety/invariant.ts';
import { invariantOf, podsOn, say, served } from '../invariant-of.ts';
import { NOW, pod, workload } from '../valid-input.ts';

const rule = (expression: string) => ({ cel: { expression } });
const requests = (all = served(100, 2, 250), others = served(90, 0, 20)) => ({
  requests: known({ all, others: { besides: pod.uid, served: others } }, NOW, 'test'),
});
/** As an action predicts it. */
const toCome: PodFacts = { ...pod, name: '', uid: '', nodeName: null, phase: 'Failed' };

describe('Cel', () => {
  const state = fc.record({
    pods: fc.array(
      fc.record({
        ready: fc.boolean(),
        deleting: fc.boolean(),
        uid: fc.constantFrom('', 'pod-2'),
      }),
      { maxLength: 5 },
    ),
    desiredReplicas: fc.nat(6),
  });

  it.each([
    [{ minReady: { replicas: 2 } }, 'pods.filter(p, p.ready).size() >= 2'],
    [{ minReady: { replicas: '50%' } }, '2 * pods.filter(p, p.ready).size() >= replicas'],
    [{ replicasWithin: { min: 2, max: 4 } }, 'replicas >= 2 && replicas <= 4'],
  ])('says the same as %o', async (template, expression) => {
    await fc.assert(
      fc.property(state, ({ pods, desiredReplicas }) => {
        const judged = { desiredReplicas, pods: pods.map((each) => ({ ...pod, ...each })) };
        expect(say(rule(expression), judged).verdict).toBe(say(template, judged).verdict);
      }),
    );
  });

  it('says the same as the templates over requests', async () => {
    const count = fc.nat(5);
    await fc.assert(
      fc.property(count, fc.option(count), fc.option(fc.nat(600)), (total, errors, p99) => {
        const facts = requests(served(total, errors, p99));
        const now = { pods: [pod] };
        const share = say(rule('requests.errorRate <= 0.5'), now, facts);
        expect(share.verdict).toBe(say({ maxErrorRate: { rate: '50%' } }, now, facts).verdict);
        const time = say(rule("requests.p99 <= duration('300ms')"), now, facts);
        expect(time.verdict).toBe(say({ latencySLO: { p99: '300ms' } }, now, facts).verdict);
      }),
    );
  });

  it.each([
    ['pods.filter(p, p.ready).size() >= 2', 'False', 'pods.filter(p, p.ready).size() is 1'],
    ['pods.all(p, p.ready)', 'False', 'p is web-1, p.ready is false'],
    ["pods.exists(p, p.spec.nodeName == 'b')", 'True', 'p is web-1, p.spec.nodeName is "b"'],
    ["workload.kind == 'Deployment' && workload.metadata.name == 'web'", 'True', undefined],
    ["pods.all(p, now - p.metadata.creationTimestamp < duration('8760h'))", 'True', undefined],
    ['pods.all(p, p.status.containerStatuses.all(c, c.restartCount < 99))', 'True', undefined],
    ["workload.metadata.labels['x'] == 'y'", 'Unknown', undefined],
    ['requests.errorRate < 0.1', 'Unknown', 'requests could not be read'],
    ['replicas > 9 || requests.errorRate < 0.1', 'Unknown', 'requests could not be read'],
    ['replicas == 3 || requests.errorRate < 0.1', 'True', 'replicas is 3'],
    ['true', 'True', 'the expression is always true'],
  ])('%s is %s', (expression, verdict, values = expect.any(String)) => {
    const [first, second] = podsOn('a', 'b') as [PodFacts, PodFacts];
    const said = say(rule(expression), { pods: [first, { ...second, ready: false }] });
    expect(said).toMatchObject({ verdict, values });
  });

  it('knows of a pod to come that it is Pending, then Running, but not its name and its node', () => {
    const running = rule("pods.all(p, p.status.phase == 'Running')");
    expect(say(running, { pods: [toCome] }).verdict).toBe('True');
    expect(say(running, { pods: [{ ...toCome, ready: false }] }).verdict).toBe('False');
    for (const part of ['metadata.name', 'spec.nodeName']) {
      const said = say(rule(`pods.all(p, p.${part} != 'x')`), { pods: [toCome] });
      expect(said).toMatchObject({ verdict: 'Unknown', values: /does not exist yet/ });
    }
  });

  it('does not hold the trouble of a pod against its replacement', () => {
    const few = rule('requests.errorRate < 0.01');
    expect(say(few, { pods: [pod] }, requests())).toMatchObject({ verdict: 'False', margin: 1 });
    expect(say(few, { pods: [toCome] }, requests()).verdict).toBe('True');
  });

  it.each([
    [{ pods: [{ ready: true }, { ready: true }] }, true, null],
    [{ pods: [{ ready: true }] }, false, null],
    [
      { pods: [{ ready: true }] },
      true,
      'test 1 says `holds: true`, and it is false: pods.filter(p, p.ready).size() is 1',
    ],
    [
      { pod: [] },
      true,
      'test 1 says `holds: true`, and the result is unknown: `pods` is not known; `pod`: did you mean `pods`?',
    ],
  ])('given %j and `holds: %s` tells %j', (given, holds, message) => {
    const expression = 'pods.filter(p, p.ready).size() >= 2';
    const spec = { cel: { expression, tests: [{ given, holds }] } };
    expect(faultOf(invariantOf(spec))).toBe(message);
    const verdict = message === null ? 'True' : 'Unknown';
    expect(say(spec, { pods: [pod, pod] }).verdict).toBe(verdict);
  });

  describe('with other objects', () => {
    const database: Binding = {
      name: 'database',
      kind: 'StatefulSet',
      resourceName: 'postgres',
    };
    const budgets: Binding = { name: 'budgets', kind: 'PodDisruptionBudget', selector: {} };
    const judge = (
      expression: string,
      binding: Binding,
      read: readonly unknown[] | string,
      state: Partial<InvariantState> = {},
    ) => {
      const fact = typeof read === 'string' ? unknown(read) : known(read, NOW, 'test');
      const objects = new Map([[bindingKey(binding), fact]]);
      return say({ cel: { expression, bindings: [binding] } }, state, { objects });
    };
    const isUp = 'database.status.readyReplicas > 0';

    it.each<readonly [unknown, string, string]>([
      [[{ status: { readyReplicas: 1 } }], 'True', 'database.status.readyReplicas is 1'],
      [[{ status: {} }], 'False', 'database.status.readyReplicas is 0'],
      [[], 'Unknown', 'there is no StatefulSet postgres'],
      ['403 Forbidden', 'Unknown', '403 Forbidden'],
    ])('%j is %s', (read, verdict, values) => {
      const said = judge(isUp, database, read as string);
      expect(said).toMatchObject({ verdict, values });
    });

    it('knows nothing where a selector selects nothing', () => {
      const rule = 'budgets.all(b, b.status.disruptionsAllowed > 0)';
      expect(judge(rule, budgets, [{ status: { disruptionsAllowed: 1 } }]).verdict).toBe('True');
      expect(judge(rule, budgets, [])).toEqual({
        verdict: 'Unknown',
        values: 'no PodDisruptionBudget is selected by the binding `budgets`',
      });
    });

    it('does not take the workload itself for what it will be', () => {
      const itself = { metadata: { uid: workload.ref.uid }, status: { readyReplicas: 1 } };
      expect(judge(isUp, database, [itself]).verdict).toBe('True');
      expect(judge(isUp, database, [itself], { isPresent: false })).toMatchObject({
        verdict: 'Unknown',
        values: expect.stringContaining('read `pods` and `replicas`'),
      });
    });
  });

  describe('with telemetry', () => {
    const memory: Binding = { name: 'memory', metric: { name: 'container.memory.working_set' } };
    const judge = (
      expression: string,
      binding: Binding,
      read: Measured | string,
      state: Partial<InvariantState> = { pods: [pod] },
    ) => {
      const fact = typeof read === 'string' ? unknown(read) : known(read, NOW, 'test');
      const telemetry = new Map([[bindingKey(binding), fact]]);
      return say({ cel: { expression, bindings: [binding] } }, state, { telemetry });
    };
    const level = (max: number) => ({ min: 0, avg: 1, max, sum: 2 });
    const isSmall = "memory.max < quantity('400Mi')";
    const leaking = { all: level(5e8), others: { besides: pod.uid, figures: level(1e8) } };

    it('judges figures, and knows nothing where nobody tells them', () => {
      expect(judge(isSmall, memory, { all: level(1e8), others: null }).verdict).toBe('True');
      expect(judge(isSmall, memory, leaking)).toMatchObject({
        verdict: 'False',
        values: 'memory.max is 500000000',
      });
      expect(judge(isSmall, memory, 'nobody sends it')).toEqual({
        verdict: 'Unknown',
        values: '`memory`: nobody sends it',
      });
      expect(judge(`replicas == 3 || ${isSmall}`, memory, 'nobody sends it').verdict).toBe('True');
    });

    it('says how an amount is written', () => {
      const spec = { cel: { expression: "memory.max < '400Mi'", bindings: [memory] } };
      expect(faultOf(invariantOf(spec))).toContain("write an amount as `quantity('400Mi')`");
    });

    it('does not hold the figures of a pod against its replacement', () => {
      expect(judge(isSmall, memory, leaking, { pods: [toCome] }).verdict).toBe('True');
    });

    it('gives times as durations, and no share of errors where no telemetry reports it', () => {
      const calls: Binding = { name: 'calls', requests: { to: 'bank' } };
      const read = { all: { count: 5, errorRate: null, p99: 0.25 }, others: null };
      expect(judge("calls.p99 < duration('300ms')", calls, read).verdict).toBe('True');
      expect(judge('calls.errorRate < 0.1', calls, read)).toEqual({
        verdict: 'Unknown',
        values: 'no telemetry reports `errorRate` of `calls`',
      });
    });

    it.each<readonly [Binding['metric'], string]>([
      [
        { name: 'container.memory.workingset' },
        'no metric `container.memory.workingset` is stored for pods: did you mean `container.memory.working_set`?',
      ],
      [{ name: 'memory' }, 'is stored for pods: there is `container.memory.working_set`, '],
      [{ name: 'http.server.duration' }, 'it is called `http.server.request.duration` here'],
      [{ name: 'k8s.node.memory.usage' }, 'is stored for pods'],
      [
        { name: 'log.records', attributes: { severity: 'error' } },
        'no log has the severity `error`: did you mean `ERROR`?',
      ],
      [
        { name: 'http.server.request.duration', attributes: { 'http.rout': '/' } },
        'has no attribute `http.rout`: did you mean `http.route`?',
      ],
    ])('says what is wrong with %j', (metric, message) => {
      const spec = { cel: { expression: 'true', bindings: [{ name: 'it', metric }] } };
      expect(faultOf(invariantOf(spec))).toContain('binding `it`: ');
      expect(faultOf(invariantOf(spec))).toContain(message);
    });
  });

  it('does not suspect YAML of a percent sign', () => {
    const fault = faultOf(invariantOf(rule('requests.errorRate < 1%')));
    expect(fault).toMatch(/write `0\.01` for 1%$/);
  });

  it.each([
    ['pods.size() >= "2"', 'line 1, column 13, in `pods.size() >= "2"`: '],
    [
      'pods.all(p,\n  p.redy)',
      'line 2, column 5, in `p.redy)`: Pod has no field `redy`: did you mean `ready`?',
    ],
    ['replica > 2', 'there is no variable `replica`: did you mean `replicas`?'],
    // What YAML leaves of `{ expression: pods.all(p, p.ready) }`.
    [
      'pods.all(p',
      'line 1, column 9, in `pods.all(p`: this `(` is never closed. If more is written in the file, put quotes around all of it',
    ],
    ["workload.kind != 'a", 'has no closing quote. If more is written in the file'],
    ['requests.errorRate < 5', 'a fraction, which is at most 1: write `0.01` for 1%'],
    ['1.5 >= requests.errorRate', 'a fraction, which is at most 1: write `0.01` for 1%'],
    [`pods.all(a, ${'pods.all(b, '.repeat(2)}a.ready)))`, 'steps'],
  ])('says where %j is wrong, and what to write', (expression, message) => {
    expect(faultOf(invariantOf(rule(expression)))).toContain(message);
    expect(say(rule(expression), { pods: [pod] }).verdict).toBe('Unknown');
  });
});
