// SPDX-License-Identifier: Apache-2.0
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { dump, loadAll } from 'js-yaml';
import { afterAll, describe, expect, it } from 'vitest';
import { parseSaved } from '../../../src/cli/scan/saved-text.ts';
import type { ScanReport } from '../../../src/offline/scan/report.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const ROOT = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'scan-'));
const file = join(folder, 'saved');
afterAll(() => rmSync(folder, { recursive: true }));

const ago = (seconds: number) => new Date(Date.UTC(2026, 2, 1) - 1_000 * seconds).toISOString();
const list = (items: readonly Json[]) => ({ apiVersion: 'v1', items, kind: 'List' });
const scan = async (
  input: string | readonly Json[],
  args = ['--at', ago(0)],
): Promise<ScanReport> => {
  writeFileSync(file, typeof input === 'string' ? input : JSON.stringify(input));
  return JSON.parse(
    (await say(new CannedTransport([]), ['scan', '-f', file, '-o', 'json', ...args])).out,
  );
};

const ended = (seconds: number, ranS: number, reason = 'Error') => ({
  terminated: { reason, exitCode: 137, startedAt: ago(seconds + ranS), finishedAt: ago(seconds) },
});
const running = (seconds: number) => ({ running: { startedAt: ago(seconds) } });
const podOf = (name: string, ...statuses: Json[]): Json => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'shop', name, creationTimestamp: ago(9_000) },
  spec: { nodeName: 'a', containers: statuses.map(({ name }) => ({ name })) },
  status: {
    phase: 'Running',
    conditions: [
      {
        type: 'Ready',
        status: statuses.every(({ ready }) => ready) ? 'True' : 'False',
        lastTransitionTime: ago(3_000),
      },
    ],
    containerStatuses: statuses,
  },
});
const WELL = podOf('well', { name: 'app', ready: true, state: running(8_000) });

describe('beside a sidecar that has restarted', () => {
  const crashed = { restartCount: 12, lastState: ended(200, 2) };
  const sidecars = [
    { restartCount: 1, state: running(20), lastState: ended(21, 8_000, 'OOMKilled') },
    { restartCount: 1, state: running(5_000), lastState: ended(5_001, 60) },
    { restartCount: 30, state: running(100), lastState: ended(101, 2) },
  ];
  const kill = {
    kind: 'Event',
    metadata: { namespace: 'shop', name: 'kill' },
    involvedObject: { kind: 'Pod', namespace: 'shop', name: 'web' },
    reason: 'Killing',
    message: 'Container proxy failed liveness probe, will be restarted',
    lastTimestamp: ago(110),
  };

  it.each([
    [
      'in a back-off',
      'Crashing',
      { ...crashed, state: { waiting: { reason: 'CrashLoopBackOff' } } },
    ],
    ['terminated', 'Crashing', { ...crashed, state: ended(30, 2) }],
    ['between two crashes', 'Crashing', { ...crashed, state: running(1) }],
    ['not Ready', 'NotReady', { state: running(8_000) }],
  ])('the container that is %s is blamed', async (_, reason, own) => {
    for (const sidecar of sidecars) {
      const both = [
        { name: 'proxy', ready: true, ...sidecar },
        { name: 'app', ready: false, ...own },
      ];
      const native = podOf('web', both[1]);
      native.spec.initContainers = [{ name: 'proxy', restartPolicy: 'Always' }];
      native.status.initContainerStatuses = [both[0]];
      for (const pod of [podOf('web', ...both), podOf('web', ...both.toReversed()), native])
        expect((await scan([pod, kill])).problems).toMatchObject([{ reason, container: 'app' }]);
    }
  });
});

describe('a pod behind a scheduling gate', () => {
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', controller: true },
  ];
  const pending = (name: string, reason: string, message = '') => ({
    ...WELL,
    metadata: { ...WELL.metadata, name, ownerReferences },
    spec: { containers: [{ name: 'app' }] },
    status: {
      phase: 'Pending',
      conditions: [{ type: 'PodScheduled', status: 'False', reason, message }],
    },
  });
  const gated = pending('web-0', 'SchedulingGated');

  it('is waiting', async () => {
    for (const args of [undefined, []])
      expect(await scan([WELL, gated], args)).toMatchObject({
        verdict: 'NoProblems',
        waiting: [{ workload: { name: 'web' } }],
      });
  });

  it('hides no pod that the scheduler has refused', async () => {
    const { problems } = await scan([
      gated,
      pending('web-1', 'Unschedulable', '1 Insufficient cpu'),
    ]);
    expect(problems).toMatchObject([{ reason: 'NoCapacity', pods: ['web-1'] }]);
  });
});

describe('a line of kubectl', () => {
  const forms = [dump(list([WELL])), JSON.stringify(list([WELL]), null, 4)];

  it.each([
    ['Cluster info dumped to standard output', 'NoProblems'],
    ['Flag --export has been deprecated, and will be removed', 'NoProblems'],
    ['\u001b[33;1mWarning:\u001b[0m v1 Endpoints is deprecated', 'NoProblems'],
    ['[me@bastion ~]$ ', 'NoProblems'],
    ['Switched to context "prod".', 'NoProblems'],
    ['pod "debug" deleted', 'NoProblems'],
    ['Connection to bastion closed.', 'NoProblems'],
    ['command terminated with exit code 1', 'Inconclusive'],
    ['error: --sort-by needs a value', 'Inconclusive'],
    ['Error from server (Forbidden): nodes is forbidden: User "me" cannot list', 'NoProblems'],
    ['error: the server doesn\'t have a resource type "rollouts"', 'NoProblems'],
    ['Unable to connect to the server: EOF', 'Inconclusive'],
  ])('may be anywhere: %j', async (line, verdict) => {
    for (const text of forms) {
      const lines = text.split('\n');
      for (let at = 0; at <= lines.length; at += 1)
        expect(parseSaved('file', lines.toSpliced(at, 0, line).join('\n')).documents).toEqual([
          list([WELL]),
        ]);
      const report = await scan(text + line);
      expect(report.verdict).toBe(verdict);
      expect(report.unseen.some(({ why }) => why === line)).toBe(
        line.includes('server') || verdict === 'Inconclusive',
      );
    }
  });
});

it.each([{ kind: 'POD' }, { kind: 'Pod.' }, { kind: 'Pdo' }, { apiVersion: 'apps/v1' }])(
  'names an object with %j',
  async (mistake) => {
    const { verdict, unseen } = await scan([
      WELL,
      { ...podOf('web', { name: 'app' }), ...mistake },
    ]);
    expect([verdict, unseen[0]?.what]).toEqual(['Inconclusive', 'object "shop/web"']);
  },
);

it('names a comment in JSON, on any line', () => {
  const lines = JSON.stringify(WELL, null, 2).split('\n');
  for (const comment of ['// saved on Monday', '/* note: old */'])
    for (let at = 0; at <= lines.length; at += 1)
      expect(() => parseSaved('file', lines.toSpliced(at, 0, comment).join('\n'))).toThrow(
        `:${at + 1} is not valid JSON: it has a comment`,
      );
});

describe('large YAML', () => {
  const items: Json[] = JSON.parse(
    String(gunzipSync(readFileSync(join(ROOT, 'test/fixtures/scan/broken-shop.json.gz')))),
  )
    .items.slice(0, 50)
    .map((each: Json) => ({ ...each, text: 'items:\n- a\n---\nerror: b\n' }));
  const entries = dump(items);
  const ofKubectl = (body: string) => `apiVersion: v1\nitems:\n${body}kind: List\n`;

  it.each([
    ['from kubectl', ofKubectl(entries)],
    ['with indented items', dump(list(items))],
    ['that is a plain list', `# saved\n${entries}`],
    ['with several documents', `---\n${ofKubectl(entries)}---\n${dump(WELL)}---\n`],
    ['with aliases', dump(list([...items, items[0]]))],
  ])('%s is read as if it were parsed whole', (_, text) => {
    expect(text.length).toBeGreaterThan(2 ** 17);
    expect(parseSaved('file', text).documents).toEqual(loadAll(text));
  });

  it.each([
    ['is read', (body: string) => body, 1, /^$/],
    [
      'with aliases is refused',
      (body: string) => `- &a 1\n${entries}- *a\n${body}`,
      2,
      /more than [\d,]+ lines/,
    ],
  ])('%s with a heap in which it cannot be parsed whole', (_, edit, code, message) => {
    writeFileSync(file, ofKubectl(edit(entries.repeat((12 * 2 ** 20) / entries.length))));
    const args = ['--max-old-space-size=128', join(ROOT, 'src/cli/main.ts'), 'scan', '-f', file];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect([status, stderr]).toEqual([code, expect.stringMatching(message)]);
  });
});
