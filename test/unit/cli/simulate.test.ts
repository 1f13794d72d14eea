// SPDX-License-Identifier: Apache-2.0
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { CannedTransport, say } from './canned-cluster.ts';

const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);
let folder = '';
let trace = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'simulate-'));
  trace = join(folder, 'demand.csv');
  const rows = Array.from({ length: 24 }, (_, i) => `${300 * i};${i % 6 < 3 ? 100 : 300}`);
  await writeFile(trace, ['time;orders', ...rows].join('\n'));
});
afterAll(() => rm(folder, { recursive: true }));

describe('simulate', () => {
  it('compares three autoscalers and draws them, without a cluster', async () => {
    const svg = join(folder, 'out.svg');
    const asked = ['simulate', '--trace', trace, '--pod-rate', '50', '--svg', svg];
    const { code, out } = await say(nobody, asked);
    expect(code).toBe(0);
    expect(out).toMatch(/^Homeostat on the HPA .*\nHPA at 70 % CPU .*\nKnative /m);
    expect(await readFile(svg, 'utf8')).toMatch(/^<svg .*orders.*<\/svg>\n$/s);
    const { out: data } = await say(nobody, [...asked, '--alone', '-o', 'json']);
    expect(JSON.parse(data)).toMatchObject({ column: 'orders', picture: svg, notes: [] });
  });

  it('says that the picture found no place', async () => {
    const svg = join(folder, 'none', 'out.svg');
    const asked = ['simulate', '--trace', trace, '--pod-rate', '50', '--svg', svg];
    const { code, complaint } = await say(nobody, asked);
    expect(complaint).toMatch(/cannot write the chart: ENOENT.*--svg/);
    expect(code).toBe(2);
  });

  it.each([
    [[], '--trace is required'],
    [['--trace', 'demand.csv'], '--pod-rate or --policy is required'],
    [['--trace', 'no-such.csv', '--pod-rate', '5'], 'no-such.csv cannot be read'],
    [['--trace', 'package.json', '--pod-rate', '5'], 'a trace needs a column of times'],
    [['--trace', 'x', '--pod-rate', 'many'], '--pod-rate must be a number above 0, not many'],
    [['--trace', 'x', '--pod-rate', '5', '--goal', '0s'], '--goal must be a duration'],
    [['--trace', 'x', '--pod-rate', '5', '--replicas', '9-2'], 'must be two numbers such as 2-40'],
  ])('says what is wrong with %j', async (args, message) => {
    const { code, complaint } = await say(nobody, ['simulate', ...args]);
    expect(code).toBe(2);
    expect(complaint).toContain(message);
  });
});

describe('simulate --policy', () => {
  const slo = { latency: '2s', percentile: 99, concurrency: 8 };
  const policy = (autoscale: object, kind = 'HealingPolicy', more = {}): string =>
    stringify({
      apiVersion: 'homeostat.dev/v1alpha1',
      kind,
      metadata: { name: 'web' },
      spec: {
        targets: [{ name: 'web', kind: 'Deployment', selector: {} }],
        actions: [{ name: 'scale', autoscale: { slo, ...autoscale } }],
        ...more,
      },
    });
  const ask = async (text: string, ...flags: string[]) => {
    const [file, svg] = [join(folder, 'policy.yaml'), join(folder, 'out.svg')];
    await writeFile(file, text);
    return say(nobody, ['simulate', '--trace', trace, '--policy', file, '--svg', svg, ...flags]);
  };
  const play = async (text: string, ...flags: string[]) =>
    JSON.parse((await ask(text, ...flags, '-o', 'json')).out);
  const full = policy({ minReplicas: 3, maxReplicas: 9, startup: '20s' });

  it('takes the settings of the policy, and says what it has assumed', async () => {
    const { out } = await ask(full);
    expect(out).toContain('3 to 9 pods, Ready after 20 s (--start); too slow: p99 above 2 s');
    expect(out).toContain('A request takes 0.1 s (--duration); a pod serves 80 per second');
  });

  it.each([
    ['--duration=200ms', { podRate: 40, serviceSeconds: 0.2 }],
    ['--pod-rate=16', { podRate: 16, serviceSeconds: 0.5 }],
    ['--goal=1s', { goal: { seconds: 1, percentile: 0.99 } }],
    ['--start=2m', { startSeconds: 120 }],
    ['--replicas=1-20', { replicas: { min: 1, max: 20 }, rules: { min: 1, max: 20 } }],
  ])('lets %s override it', async (flag, settings) => {
    expect(await play(full, flag)).toMatchObject({ settings });
  });

  it('plays its behavior, also that of a policy for the cluster', async () => {
    const behavior = { scaleUp: { selectPolicy: 'Disabled' } };
    const stiff = policy({ behavior }, 'ClusterHealingPolicy', { namespaceSelector: {} });
    expect((await play(stiff, '--alone')).contestants[0].score.changes).toBe(0);
    expect((await play(policy({}), '--alone')).contestants[0].score.changes).toBeGreaterThan(0);
  });

  it.each(['hpa', 'keda'])('takes bounds and target of the autoscaler in %s.yaml', async (name) => {
    const [, scaler] = (await readFile(`examples/autoscale/${name}.yaml`, 'utf8')).split('---');
    expect((await play(`${full}---${scaler?.replace('70', '55')}`)).settings).toMatchObject({
      utilization: 55,
      replicas: { min: 2, max: 40 },
      rules: { min: 3, max: 9 },
    });
  });

  it.each([
    [/policy.yaml:\d+: .*maxReplica\b/, policy({ maxReplica: 3 })],
    [/policy.yaml:1: /, 'a: b: c'],
    [/has no policy with the `autoscale` action/, '{ apiVersion: v1, kind: Pod }'],
    [/has several scaling policies/, `${full}---\n${full}`],
  ])('refuses a file: %s', async (message, text) => {
    expect(await ask(text)).toMatchObject({ code: 2, complaint: expect.stringMatching(message) });
  });
});
