// SPDX-License-Identifier: Apache-2.0
// What every subcommand must hold, and those that write.
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { commands } from '../../../src/cli/commands/index.ts';
import { completeCommandLine } from '../../../src/cli/program.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';
import { ONE_NIGHT } from './one-night.ts';

const WHOAMI = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
const pages = { [WHOAMI]: { status: { userInfo: { username: 'alice' } } } };

const named = (plural: string, name: string, more: object = {}): Canned => ({
  in: plural,
  object: { metadata: { name, resourceVersion: '7' }, ...more },
});
const policy: Canned = {
  in: 'healingpolicies',
  object: { metadata: { name: 'leaks', namespace: 'shop', resourceVersion: '7' }, spec: {} },
};
/** What the operator says of the approval that is made. */
const counted: Canned = {
  in: 'healingapprovals',
  object: { metadata: { name: 'made', namespace: 'shop' }, status: { result: 'Counted' } },
};

describe('every subcommand', () => {
  it.each(commands.map((each) => [each.name, each] as const))(
    '%s shows examples before its options, and each begins with its name or reads it',
    async (name, { examples }) => {
      const { code, out } = await say(new CannedTransport([]), [name, '--help']);
      expect(code).toBe(0);
      expect(out.indexOf('Examples:')).toBeGreaterThan(0);
      expect(out.indexOf('Examples:')).toBeLessThan(out.indexOf('Options:'));
      expect(examples.length).toBeGreaterThan(0);
      for (const [question, line] of examples) {
        expect(out).toContain(`  # ${question}\n`);
        expect(out).toContain(` ${line}\n`);
        expect(commands.map((each) => each.name)).toContain(line.split(' ')[0]);
      }
    },
  );
});

describe('help', () => {
  it('comes by its name, and is named where a line is wrong', async () => {
    const transport = new CannedTransport([]);
    expect(await say(transport, ['help', 'why'])).toEqual(await say(transport, ['why', '--help']));
    const { code, complaint } = await say(transport, ['aprove']);
    expect(complaint).toMatch(/approve.*--help/s);
    expect(code).toBe(2);
  });
});

it('lists the six daily commands first', async () => {
  const { out } = await say(new CannedTransport([]), ['--help']);
  const [, daily = '', others] = out.split(/^.*commands:$/im);
  expect(daily.match(/(?<=^ {2})\w+/gm)).toEqual([
    'scan',
    'status',
    'explain',
    'approve',
    'reject',
    'ui',
  ]);
  expect(others).toContain('doctor');
});

describe('status', () => {
  it('tells what waits, what is wrong and who paused what, and ends with 1 for a person', async () => {
    const objects = [...ONE_NIGHT, policy];
    const { code, out } = await say(new CannedTransport(objects), ['status', '-n', 'shop']);
    await expect(out).toMatchFileSnapshot(join(import.meta.dirname, 'golden/status.golden'));
    expect(code).toBe(1);
  });

  it.each([
    [{}, 1],
    [{ approvedBy: 'alice' }, 0],
  ])(
    'asks for no second approval of an action that a guard delays: %j',
    async (approval, count) => {
      const action = named('healingactions', 'leaks-3', {
        metadata: { name: 'leaks-3', namespace: 'shop', uid: 'uid-leaks-3' },
        status: { phase: 'AwaitingApproval', approval },
      });
      const { out } = await say(new CannedTransport([action, policy]), [
        'status',
        '-n',
        'shop',
        '-o',
        'json',
      ]);
      const { waiting, requests } = JSON.parse(out);
      expect([waiting.length, requests.length]).toEqual([count, count]);
    },
  );
});

describe('status of policies', () => {
  const condition = (type: string, status: string, message: string) => ({ type, status, message });
  const watching = condition('Ready', 'False', 'mode Auto, 1 workloads, 3 pods');

  it.each([
    [condition('Paused', 'True', '`spec.suspend` is true'), 'paused: `spec.suspend` is true'],
    [condition('RBACSatisfied', 'False', 'get pods'), 'the operator lacks permissions: get pods'],
    [condition('BreakerOpen', 'True', '3 of 3 failures in 4h'), 'stopped after too many failures'],
    [condition('StormActive', 'True', '9 of 9 pods'), 'waiting, too few pods are Ready'],
    [condition('Conflicted', 'True', 'also targeted by b'), 'also targeted by b'],
    [condition('ActionsSupported', 'False', 'step resize cannot run'), 'step resize cannot run'],
  ])('says what keeps one from its work: $type', async (trouble, said) => {
    const status = { conditions: [watching, trouble] };
    const held = { in: 'healingpolicies', object: { ...policy.object, status } };
    const { out } = await say(new CannedTransport([held]), ['status', '-n', 'shop']);
    expect(out).toContain(said);
    expect(out).not.toContain('active');
  });

  it.each([
    [0, [], 'selects no workload'],
    [1, [], 'active'],
    [0, [condition('Overridden', 'True', 'overridden')], 'active'],
  ])('shows one with %i workloads and %o as %s', async (workloads, more, said) => {
    const conditions = [{ ...watching, status: 'True' }, ...more];
    const status = { conditions, targets: { workloads, pods: 0 } };
    const held = { in: 'healingpolicies', object: { ...policy.object, status } };
    const { out } = await say(new CannedTransport([held]), ['status', '-n', 'shop']);
    expect(out).toContain(said);
  });

  it.each([
    [{ selector: {} }, false],
    [{ selector: { matchLabels: { app: 'wbe' } } }, true],
    [{ resourceName: 'wbe' }, true],
  ])('blames the target %j for selecting nothing: %s', async (target, isBlamed) => {
    const conditions = [{ ...watching, status: 'True' }];
    const status = { conditions, targets: { workloads: 0, pods: 0 } };
    const spec = { targets: [{ kind: 'Job', selector: {} }, target] };
    const held = { in: 'healingpolicies', object: { ...policy.object, spec, status } };
    const transport = new CannedTransport([held]);
    const { out } = await say(transport, ['status', '-n', 'shop'], { columns: null });
    expect(out).toContain('selects no workload');
    expect(out.includes('spec.targets')).toBe(isBlamed);
  });

  it('says until when the windows of one are closed', async () => {
    const closed = { action: 'restart', state: 'Closed', opensAt: '2026-03-02T21:00:00.000Z' };
    const told = async (...windows: readonly object[]): Promise<string> => {
      const status = { conditions: [{ ...watching, status: 'True' }], windows };
      const held = { in: 'healingpolicies', object: { ...policy.object, status } };
      return (await say(new CannedTransport([held]), ['status', '-n', 'shop'])).out;
    };
    expect(await told(closed)).toContain(
      'outside its maintenance windows until 2026-03-02T21:00:00.000Z',
    );
    expect(await told({ ...closed, opensAt: '' })).toContain('do not open again');
    expect(await told(closed, { action: 'scale', state: 'Open' })).toContain('active');
  });

  it('does not take policies that it may not read for none', async () => {
    const refusal = { path: /\/healingpolicies$/, code: 403, message: 'they are forbidden' };
    const { out } = await say(new CannedTransport([policy], [refusal]), ['status', '-A']);
    expect(out).toContain('Could not read: ');
    expect(out).not.toContain('no policies');
  });

  it('tells an empty namespace from one that is not there', async () => {
    const transport = new CannedTransport([named('namespaces', 'default')]);
    const { out } = await say(transport, ['status']);
    expect(out).toContain('no policies in default');
    expect(out).toContain('kubectl homeostat status -A');
    const { code, complaint } = await say(transport, ['status', '-n', 'shpo']);
    expect(complaint).toContain('namespace shpo');
    expect(code).toBe(1);
  });
});

describe('approve and reject', () => {
  afterEach(() => {
    vi.useRealTimers();
  });

  it.each([
    ['approve', 'Approve'],
    ['reject', 'Reject'],
  ])('%s in the name of whoever calls', async (command, decision) => {
    const transport = new CannedTransport([...ONE_NIGHT, counted], [], pages);
    const argv = [command, 'leaks-2', '-n', 'shop', '--reason', 'the sale is over'];
    const { code, out } = await say(transport, argv);
    expect(out).toContain('alice');
    expect(code).toBe(0);
    expect(transport.written.map(({ body }) => body)).toMatchObject([
      {
        kind: 'HealingApproval',
        spec: {
          actionRef: { name: 'leaks-2', uid: 'uid-leaks-2' },
          decision,
          approver: 'alice',
          reason: 'the sale is over',
        },
      },
    ]);
  });

  it.each([
    ['no approval counts: a policy is missing', 'yet: no approval counts: a policy'],
    ['made does not count', 'yet: made does not count\n'],
    [undefined, 'homeostat doctor'],
  ])('says why one is not taken while the problem of the action is %s', async (problem, told) => {
    vi.useFakeTimers();
    const waiting = named('healingactions', 'leaks-3', {
      metadata: { name: 'leaks-3', namespace: 'shop', uid: 'uid-leaks-3' },
      status: { phase: 'AwaitingApproval', message: 'to approve: echo', approval: { problem } },
    });
    const unheard = { ...counted, object: { metadata: counted.object.metadata } };
    const transport = new CannedTransport([waiting, unheard], [], pages);
    let isOver = false;
    const said = say(transport, ['approve', 'leaks-3', '-n', 'shop']).finally(() => {
      isOver = true;
    });
    while (!isOver) await vi.advanceTimersByTimeAsync(500);
    const { code, out } = await said;
    expect(out).toContain(told);
    expect(code).toBe(1);
  });

  it('says what waits instead of an action that does not', async () => {
    const transport = new CannedTransport(ONE_NIGHT, [], pages);
    const { code, complaint } = await say(transport, ['approve', 'leaks-1', '-n', 'shop']);
    expect(code).toBe(1);
    expect(complaint).toContain('it is Succeeded; pending there: leaks-2');
    expect(transport.written).toEqual([]);
  });
});

describe('the names of objects', () => {
  it.each([
    ['why', 'deployment', 'web'],
    ['why', 'deployment.apps/web'],
    ['why', 'Deployments/web'],
    ['resume', 'policy', 'leaks'],
    ['resume', 'healingpolicy.homeostat.dev/leaks'],
    ['resume', 'HealingPolicies/leaks'],
  ])('%s takes what kubectl takes and prints: %s %s', async (...argv) => {
    const words = argv.filter((each) => each !== undefined);
    const transport = new CannedTransport([...ONE_NIGHT, policy], [], pages);
    expect(await say(transport, [...words, '-n', 'shop'])).toMatchObject({ complaint: '' });
  });

  it('approve says in which namespace an action waits', async () => {
    const { code, complaint } = await say(new CannedTransport(ONE_NIGHT), ['approve', 'leaks-2']);
    expect(complaint).toContain('leaks-2 is pending in shop, not in default: add -n shop');
    expect(code).toBe(1);
  });
});

describe('pause and resume', () => {
  const entry = 'alice, 2026-03-02T03:10Z: maintenance';
  const frozen = { metadata: { annotations: { 'homeostat.dev/freeze': entry } } };
  const cases = [
    ['a policy', ['policy/leaks', '-n', 'shop'], [{ op: 'add', value: entry }]],
    ['a namespace', ['namespace/shop'], frozen],
    ['everything', ['-A'], frozen],
  ] as const;

  it.each(cases)('holds %s back, and says who and why', async (_, argv, expected) => {
    const objects = [policy, named('namespaces', 'shop'), named('namespaces', 'homeostat-system')];
    const transport = new CannedTransport(objects, [], pages);
    const { code } = await say(transport, ['pause', ...argv, '--reason', 'maintenance']);
    expect(code).toBe(0);
    expect(transport.written.map(({ body }) => body)).toMatchObject([expected]);
  });

  it('lets go whatever was held, whoever asked for it', async () => {
    const annotations = { 'homeostat.dev/freeze': 'bob' };
    const shop = { metadata: { name: 'shop', resourceVersion: '7', annotations } };
    const transport = new CannedTransport([{ in: 'namespaces', object: shop }], [], pages);
    const { out } = await say(transport, ['resume', 'ns/shop']);
    expect(out).toContain('Ended the pause by bob');
    expect(transport.written.map(({ body }) => body)).toMatchObject([
      { metadata: { annotations: { 'homeostat.dev/freeze': null } } },
    ]);
  });

  it('does not write the same pause twice, which the API server would refuse', async () => {
    const paused = { ...policy, object: { ...policy.object, spec: { pauseRequests: [entry] } } };
    const transport = new CannedTransport([paused], [], pages);
    const argv = ['pause', 'policy/leaks', '-n', 'shop', '--reason', 'maintenance'];
    expect(await say(transport, argv)).toMatchObject({ code: 0 });
    expect(transport.written).toEqual([]);
  });

  it('says what else holds back a policy that nobody has paused', async () => {
    const annotations = { 'homeostat.dev/freeze': 'bob' };
    const objects = [
      { in: 'healingpolicies', object: { ...policy.object, spec: { suspend: true } } },
      ...['homeostat-system', 'shop', 'other'].map((name) => ({
        in: 'namespaces',
        object: { metadata: { name, annotations } },
      })),
    ];
    const argv = ['resume', 'policy/leaks', '-n', 'shop'];
    const { code, out } = await say(new CannedTransport(objects, [], pages), argv);
    expect(out.split('\n')).toEqual([
      'Still paused: the policy leaks in shop. It was not paused',
      '  everything is paused (bob): kubectl homeostat resume -A',
      '  the namespace shop is paused (bob): kubectl homeostat resume namespace/shop',
      "  its `spec.suspend` is true: set it to false in the policy's manifest",
      '',
    ]);
    expect(code).toBe(1);
  });

  it('does nothing when it is not said what', async () => {
    const transport = new CannedTransport([], [], pages);
    expect(await say(transport, ['pause'])).toMatchObject({ code: 2 });
    expect(transport.written).toEqual([]);
  });
});

describe('completion', () => {
  const complete = async (...argv: readonly string[]): Promise<readonly string[]> => {
    let said = '';
    await completeCommandLine({
      commands,
      argv,
      program: 'homeostat',
      environment: {},
      columns: null,
      isColoured: false,
      out: (text) => {
        said += text;
      },
      complain: () => undefined,
      now: Date.now,
      connect: async ({ namespace = 'default' }) => {
        const { Cluster } = await import('../../../src/cli/cluster.ts');
        const transport = new CannedTransport(ONE_NIGHT);
        return new Cluster(transport as never, { namespace, server: '' });
      },
    });
    return said.trimEnd().split('\n');
  };

  it('offers subcommands, flags, and the objects that are there, in the form that kubectl reads', async () => {
    expect((await complete('st'))[0]).toMatch(/^status\t/);
    expect(await complete('why', '--si')).toEqual(['--since', ':4']);
    expect(await complete('why', '-n', 'shop', '')).toEqual(['deployment/web', ':4']);
    expect(await complete('-n', 'shop', 'approve', 'le')).toEqual(['leaks-2', ':4']);
  });
});
