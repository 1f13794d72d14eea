// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { compile, evaluate, type Options } from '../../../../src/control/expression/expression.ts';
import { Missing } from '../../../../src/control/expression/outcome.ts';
import type { Schema, Variables } from '../../../../src/control/expression/schema.ts';

const name: Schema = { kind: 'string', maxLength: 63 };

const pod: Schema = {
  kind: 'object',
  name: 'Pod',
  fields: {
    name,
    ready: { kind: 'bool' },
    restarts: { kind: 'int' },
    cpu: { kind: 'double' },
    memory: { kind: 'quantity' },
    started: { kind: 'timestamp' },
    labels: { kind: 'map', key: name, value: name, maxItems: 32 },
    owner: name,
  },
};

const variables: Variables = {
  replicas: { kind: 'int' },
  pods: { kind: 'list', element: pod, maxItems: 500 },
  metrics: {
    kind: 'object',
    name: 'metrics',
    fields: {
      errorRatio: { kind: 'double' },
      latencySeconds: { kind: 'double' },
      'jvm.memory.used': { kind: 'double' },
    },
  },
  custom: { kind: 'json' },
  now: { kind: 'timestamp' },
};

const faultsOf = (text: string, options?: Options): string[] =>
  (compile(text, variables, options).faults ?? []).map(
    ({ line, column, message }) => `${line}:${column} ${message}`,
  );

const judged = (text: string, values: Readonly<Record<string, unknown>>) => {
  const { program, faults } = compile(text, variables);
  return program === undefined ? faults : evaluate(program, values);
};

describe('compile', () => {
  it.each([
    // What people write who know other languages.
    ['replicas = 3', '1:10 write `==` to compare'],
    ['replicas == 3 and replicas > 1', '1:15 write `&&` instead of `and`'],
    ['not pods[0].ready', '1:5 write `!` instead of `not`'],
    ['replicas == 3 & true', '1:15 write `&&`'],
    ["pods[0].name == 'web", '1:17 this string has no closing quote'],
    [
      'now - pods[0].started > 5m',
      "1:26 write `duration('5m')` for a time, `quantity('5m')` for an amount",
    ],
    ['now - pods[0].started > 300ms', "1:28 write `duration('300ms')` for a time"],
    ['custom > 400Mi', "1:13 write `quantity('400Mi')` for an amount"],
    ['custom.?a', '1:8 optional access does not exist here: write `has(a.b) && ...`'],
    ['custom[?0]', '1:8 optional access does not exist here: write `has(a.b) && ...`'],
    [
      'pods[0].labels.`a-b`',
      "1:16 write `a['some-name']`, or `'some-name' in a` to check whether it exists",
    ],
    ['replicas ≥ 3', '1:10 write `>=`'],
    ['pods[0].name == “web”', "1:17 write a plain quote, `'`"],
    ['replicas\u00a0> 3', '1:9 write a plain space'],
    [
      "pods[0].name.matches('^\\d+$')",
      '1:22 `\\d` is not an escape sequence: write `\\\\d`, or `r` before the quote',
    ],
    ["pods[0].name.matches('\\bweb')", '1:22 `\\b` is a backspace here'],
    // YAML that joins lines (`>`) would lose all that follows a comment.
    ['replicas > 1 // at least two && replicas < 5', '1:14 this comment hides an `&&`'],
    ['replicas => 3', '1:10 write `>=` to compare'],
    ['replicas <> 3', '1:10 write `!=`'],
    ['replicas > 1 AND true', '1:14 write `&&` instead of `AND`'],
    ['metrics.errorRatio < 5%', '1:24 write `0.01` for 1%'],
    ['metrics.errorRatio < 0,5', '1:23 write `[a, b]` for a list, `0.5` for a fraction'],
    ["pods[0].name in ('a', 'b')", '1:21 write `[a, b]` for a list'],
    // Where the syntax breaks, which may be lines below where the expression begins.
    ['replicas > 1 &&\n  (replicas < 5', '2:3 this `(` is never closed'],
    ['replicas > 1 &&\n  replicas <', '2:13 a value is missing at the end'],
    ['replicas > 1 replicas', '1:14 an operator such as `&&` is missing before `replicas`'],
    ['(replicas > 1]', '1:14 `)` must come first'],
    ['replicas > 1)', '1:13 nothing is open that `)` could close'],
    ['replicas > && true', '1:12 a value is missing before `&&`'],
    ['', '1:1 a value is missing at the end'],
    // Names.
    ['replica > 1', '1:1 there is no variable `replica`: did you mean `replicas`?'],
    ['pods.all(p, p.redy)', '1:15 Pod has no field `redy`: did you mean `ready`?'],
    ['metrics.errorRate < 0.1', '1:9 metrics has no field `errorRate`: did you mean `errorRatio`?'],
    [
      'metrics.saturation < 0.1',
      '1:9 metrics has no field `saturation`: there is `errorRatio`, `latencySeconds`, `jvm.memory.used`',
    ],
    [
      "metrics['jvm.memory.use'] < 0.1",
      '1:9 metrics has no field `jvm.memory.use`: did you mean `jvm.memory.used`?',
    ],
    [
      'metrics.jvm.memory.used > 1.0',
      "1:9 metrics has no field `jvm`: write `['jvm.memory.used']`",
    ],
    ["pods[0].labels.app.kubernetes.io == 'a'", '1:20 string has no fields: a name with dots'],
    ['pods.size > 1', '1:6 list of Pod has no fields: write `size(a)`'],
    [
      'pods.ready',
      '1:6 list of Pod has no fields: write `xs.all(x, x.ready ...)` to check each of them, `xs[0].ready` for one',
    ],
    ['metrics > 1.0', '1:9 `>` cannot take metrics and double: write one of its fields, such as'],
    ['pods.map(p, p.name).unique()', '1:21 there is no function `unique`: write `xs.exists'],
    ['pods.all(p, p.name == Running)', "1:23 there is no variable `Running`: write `'Running'`"],
    ['pods.len() > 1', '1:6 there is no function `len`: write `size(a)`'],
    ["pods[0].name.startWith('a')", '1:14 there is no function `startWith`: write `startsWith`'],
    ['pods.all(ready)', '1:6 `all` is written as `xs.all(x, x > 0)`'],
    ['math.greatest(1, 2) > 1', '1:6 there is no function `math.greatest`'],
    [
      "now - pods[0].started > duration('5d')",
      "1:34 this is not a duration such as '1h30m': write `120h` for days",
    ],
    // Types.
    ['replicas', '1:1 the expression must be true or false, and this is int'],
    ['replicas > 1 && pods', '1:17 a side of `&&` must be true or false, and this is list of Pod'],
    ['pods.all(p, p.restarts)', '1:15 the condition on `p` must be true or false, and this is int'],
    ['replicas.all(p, true)', '1:1 a macro needs a list or a map before it, and this is int'],
    ['replicas / 3 > 0.5', '1:10 integer division drops the remainder'],
    [
      'now - pods[0].started > 300',
      "1:23 `>` cannot take duration and int: write a time as `duration('5m')`",
    ],
    ["replicas == 'a'", '1:10 `==` cannot take int and string'],
    [
      'pods[0].owner == null',
      '1:15 `==` cannot take string and null: a field is never null: use `has(a.b)`',
    ],
    ['Pod{name: "a"} == pods[0]', '1:1 `Pod` cannot be built: compare fields'],
    ['replicas == 99999999999999999999', '1:13 the number has more than 64 bits'],
    ['pods[0].name.matches(pods[0].owner)', "1:30 the pattern must be a literal, such as '^web-'"],
  ])('refuses %s at its place, with what to write instead', (text, fault) => {
    const [first = ''] = faultsOf(text);
    expect(first.startsWith(fault), first).toBe(true);
  });

  it('tells every fault, not only the first', () => {
    expect(faultsOf('replica > 1 && pods.all(p, p.redy)')).toHaveLength(2);
  });

  it('refuses what the schema lets grow too dear, and takes two macros within each other', () => {
    const pairs = 'pods.all(p, pods.exists(q, q.name == p.name))';
    expect(faultsOf(pairs)).toEqual([]);
    expect(faultsOf(`replicas > 1 && pods.all(r, ${pairs})`)).toEqual([
      expect.stringMatching(
        /^1:22 this may take \d+ steps, and \d+ are allowed: nest fewer macros/,
      ),
    ]);
  });

  it('bounds lists whose size no schema says', () => {
    expect(faultsOf('custom.a.map(x, x.b).all(b, b == 1)')).toEqual([]);
    expect(faultsOf(`custom${'.all(x, x'.repeat(4)} == 1${')'.repeat(4)}`)).toEqual([
      expect.stringContaining('steps'),
    ]);
  });

  it('counts what functions take inside', () => {
    const costOf = (text: string): number => compile(text, variables).program?.cost ?? 0;
    const names = 'pods.map(p, p.name)';
    expect(costOf(`'web' in ${names}`)).toBeGreaterThan(costOf(`${names} != []`) + 500);
    expect(costOf("pods[0].name.matches('a')")).toBeGreaterThan(63);
    expect(costOf("pods[0].name.replace('a', 'b') == ''")).toBeGreaterThan(40);
  });

  it('knows the fields within each macro', () => {
    expect(faultsOf('pods.filter(p, p.ready).map(p, p.name).all(n, n.size() < 9)')).toEqual([]);
    expect(faultsOf('pods.filter(p, p.ready).map(p, p.name).all(n, n > 9)')).toEqual([
      expect.stringContaining('`>` cannot take string and int'),
    ]);
  });
});

describe('evaluate', () => {
  it.each([
    'replicas > 1 &&\n  replicas < 5\n',
    'replicas > 1 && // at least two\n  replicas < 5 // and not too many\n',
    'replicas > 1 && replicas < 5 // not too many',
    '\treplicas>1&&replicas<5',
    "pods[0].name.matches(r'^web-\\d$') && pods[0].name.matches('^web-\\\\d$')",
  ])('takes an expression as YAML hands it over: %j', (text) => {
    expect(judged(text, { replicas: 3, pods: [{ name: 'web-1' }] })).toEqual({ kind: 'true' });
  });

  it('ends an evaluation that takes too long for these values', () => {
    const pods = Array.from({ length: 500 }, (_, i) => ({ name: `web-${i}` }));
    const pairs = 'pods.all(p, pods.exists(q, q.name == p.name))';
    expect(judged(pairs, { pods: pods.slice(0, 50) })).toEqual({ kind: 'true' });
    expect(judged(pairs, { pods })).toEqual({
      kind: 'overLimit',
      message: expect.stringContaining('100000'),
    });
  });

  it('does not begin a call that would take too long', () => {
    const { program } = compile("custom.a.matches('^(a|b)*$')", variables, { maxSteps: 100 });
    const verdict = program && evaluate(program, { custom: { a: 'a'.repeat(200) } });
    expect(verdict).toMatchObject({ kind: 'overLimit' });
  });

  it.each([
    ['pods[0].owner == "web"', '`pods[0].owner` is not set: check `has(pods[0].owner)` first'],
    [
      "pods[0].labels['app'] == 'web'",
      "`pods[0].labels.app` is not set: check `'app' in pods[0].labels` first",
    ],
    ['pods[3].ready', 'there is no element 3 in a list of 1: check size() first'],
    ['replicas / 0 > 1', 'int divide by zero'],
    ['pods[0].restarts > 1', '`pods[0].restarts` is "3", not int'],
    ['pods[0].started < now', 'Failed to parse timestamp'],
  ])('says why %s has no value', (text, message) => {
    const pods = [{ name: 'a', restarts: '3', started: 'yesterday' }];
    const verdict = judged(text, { replicas: 3, pods, now: new Date(0) });
    expect(verdict).toEqual({ kind: 'fault', message: expect.stringContaining(message) });
  });

  it('reads a longer list or text than the schema allows as a fault, not as a part of it', () => {
    const pods = Array.from({ length: 501 }, () => ({ ready: true }));
    expect(judged('pods.all(p, p.ready)', { pods })).toMatchObject({ kind: 'fault' });
    const long = [{ name: 'a'.repeat(64) }];
    expect(judged("pods[0].name.startsWith('a')", { pods: long })).toMatchObject({ kind: 'fault' });
  });

  it('takes a variable that is not given as missing', () => {
    expect(judged('replicas > 1', {})).toEqual({
      kind: 'unknown',
      missing: ['`replicas` is not known'],
    });
  });

  it('reads names with dots, as metrics have them', () => {
    const metrics = { 'jvm.memory.used': 5 };
    expect(judged("metrics['jvm.memory.used'] * 2.0 == 10.0", { metrics })).toEqual({
      kind: 'true',
    });
  });

  it('keeps nothing between two evaluations', () => {
    const { program } = compile('metrics.errorRatio < 0.1', variables);
    const verdicts = [0.05, new Missing('errors'), 0.5].map(
      (errorRatio) => program && evaluate(program, { metrics: { errorRatio } }).kind,
    );
    expect(verdicts).toEqual(['true', 'unknown', 'false']);
  });
});

describe('hostile expressions', () => {
  it.each([
    ['a thousand brackets', `${'('.repeat(1000)}true${')'.repeat(1000)}`],
    ['a thousand open brackets', '('.repeat(1000)],
    ['a thousand lists', `${'['.repeat(900)}${']'.repeat(900)} == []`],
    ['a thousand signs', `${'-'.repeat(2000)}replicas > 1`],
    ['a long sum', `${'replicas+'.repeat(200)}1 > 1`],
    ['a long path', `custom${'.a'.repeat(900)}`],
    ['a long text', `'${'a'.repeat(100_000)}' == ''`],
    ['a text that never closes', `'${'\\'.repeat(2001)}`],
  ])('are read or refused soon: %s', (_, text) => {
    const start = process.cpuUsage().user;
    const { program, faults = [] } = compile(text, variables);
    expect(program !== undefined || faults.length > 0).toBe(true);
    expect((process.cpuUsage().user - start) / 1000).toBeLessThan(1000);
  });

  it('caps the text before anything reads it, then brackets and parts', () => {
    expect(faultsOf(' '.repeat(2049))).toEqual([expect.stringContaining('longer than 2048')]);
    expect(faultsOf('((true))', { maxDepth: 1 })).toEqual([expect.stringContaining('too deep')]);
    expect(faultsOf('1 + 1 == 2', { maxNodes: 4 })).toEqual([expect.stringContaining('too many')]);
  });

  it('do not make a message as long as a key that they compute', () => {
    const text = `['ab']${'.map(a, a + a)'.repeat(12)}.all(a, pods[0].labels[a] == '')`;
    expect(judged(text, { pods: [{}] })).toEqual({
      kind: 'fault',
      message: expect.stringMatching(/^.{400,1000}$/),
    });
  });

  it('cannot reach what JavaScript objects inherit', () => {
    for (const field of ['constructor', '__proto__', 'toString', 'hasOwnProperty']) {
      expect(judged(`has(custom.${field})`, { custom: {} })).toEqual({ kind: 'false' });
      expect(judged(`custom.${field} == 1`, { custom: {} })).toMatchObject({ kind: 'fault' });
      expect(judged(`'${field}' in pods[0].labels`, { pods: [{ labels: {} }] })).toEqual({
        kind: 'false',
      });
      expect(faultsOf(`${field} == 1`)).toEqual([expect.stringContaining('no variable')]);
      expect(faultsOf(`pods[0].${field} == 1`)).toEqual([expect.stringContaining('no field')]);
      expect(faultsOf(`pods.${field}()`)).toEqual([expect.stringContaining('no function')]);
    }
  });

  it('are a fault at worst when the values are hostile too', () => {
    const custom = {
      get a() {
        throw new RangeError('no value');
      },
    };
    expect(judged('custom.a == 1', { custom })).toEqual({ kind: 'fault', message: 'no value' });
    expect(judged('custom == 1', { custom: () => 1 })).toMatchObject({ kind: 'fault' });
  });

  it('cannot hold the loop with a regular expression', () => {
    const custom = { text: `${'a'.repeat(28)}!` };
    const start = process.cpuUsage().user;
    expect(judged("custom.text.matches('^(a+)+$')", { custom })).toEqual({ kind: 'false' });
    expect((process.cpuUsage().user - start) / 1000).toBeLessThan(1000);
    expect(faultsOf("custom.text.matches('(.{200}){200}')")).toEqual([
      expect.stringContaining('this pattern cannot be used'),
    ]);
  });
});
