// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { HazardReport } from '../../../src/cli/analyze/hazard-report.ts';
import { searchDeadlock } from '../../../src/offline/nets/reachability.ts';
import { readPnml } from '../../rig/pnml.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);
const folder = mkdtempSync(join(tmpdir(), 'nets-'));
afterAll(() => rmSync(folder, { recursive: true }));

const FIXTURES = join(import.meta.dirname, '../../fixtures/concurrency');
const otlp = (name: string) => ['--otlp', join(FIXTURES, name, 'otlp.jsonl.gz')];
/** The part of a recording before its fault. */
const healthy = (name: string) => {
  const { phases } = JSON.parse(readFileSync(join(FIXTURES, name, 'truth.json'), 'utf8'));
  const { at } = phases.find(({ what }: { what: string }) => what.startsWith('fault'));
  return [...otlp(name), '--to', new Date(at - 1_000).toISOString()];
};
const analyze = async (...args: readonly string[]) => {
  const { code, out } = await say(nobody, ['analyze', ...args, '-o', 'json']);
  return { code, ...(JSON.parse(out) as HazardReport) };
};

it('finds a nested acquisition with the size from the metrics, and exports its net', async () => {
  const file = join(folder, 'net.pnml');
  expect(await analyze('api', ...healthy('node-pool'), '--pnml', file)).toMatchObject({
    code: 1,
    verdict: 'Hazard',
    namespace: 'lab',
    workload: 'Deployment/api',
    hazards: [
      {
        routes: ['GET /checkout/:id'],
        requests: 10,
        evidence: 'observed',
        resources: [{ size: 10, isSizeAssumed: false }],
        firings: [{ times: 10 }],
      },
    ],
  });
  const net = readPnml(readFileSync(file, 'utf8'));
  expect(searchDeadlock(net, { maxMarkings: 1_000 }).verdict).toBe('Deadlock');
});

it('finds a cycle of calls, and prints it', async () => {
  const { code, out } = await say(nobody, [
    'analyze',
    'a',
    ...healthy('call-cycle'),
    '--workers=8',
  ]);
  expect(code).toBe(1);
  expect(out).toMatch(/^8 concurrent requests to GET \/start/m);
});

it('finds nothing in routes that only race', async () => {
  expect(await analyze('api', ...otlp('lost-update-node'))).toMatchObject({
    code: 0,
    verdict: 'NoHazard',
  });
});

it('is inconclusive for a period without requests', async () => {
  const period = healthy('call-cycle');
  expect(await analyze('a', ...period, '--from', period.at(-1)!)).toMatchObject({
    code: 4,
    complete: false,
  });
});

it.each([
  [[]],
  [['a', '--history', 'h']],
  [['a', '--for', 'soon']],
  [['a', '--workers', '0']],
  [['a', '--to', '2026-01-01T00:00:00Z']],
  [['a', ...otlp('call-cycle'), '--for', '1m']],
  [['a', ...otlp('call-cycle'), '--to', '2001-01-01T00:00:00Z']],
  [['a', ...otlp('call-cycle'), '-n', 'other']],
])('refuses wrong flags (%#)', async (args) => {
  expect(await say(nobody, ['analyze', ...args])).toMatchObject({ code: 2, out: '' });
});

it('names the missing permission instead of a result', async () => {
  const web = { in: 'deployments', object: { metadata: { namespace: 'default', name: 'web' } } };
  const cluster = new CannedTransport([web], [{ path: /pods$/, code: 403, message: 'forbidden' }]);
  const complaint = expect.stringContaining('--role=homeostat-query');
  expect(await say(cluster, ['analyze', 'web'])).toEqual({ code: 3, out: '', complaint });
});
