// SPDX-License-Identifier: Apache-2.0
// The only pod of a workload fails a part of its requests, and would have to stop before its replacement starts.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { RECOMMENDED_POLICY } from '../../../tools/generate/recommended-policy.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const { targets, triggers, actions } = parse(readFileSync(RECOMMENDED_POLICY.path, 'utf8')).spec;
const NO_FILES = 'ERROR accept: too many open files';
const ASKED = ['try-restart web AwaitingApproval'];

const failing = async (line: string, share: number, policy: Json = {}) => {
  const own = await backendStage({
    policy: { targets, triggers, actions, ...policy },
    replicas: 1,
    strategy: { type: 'Recreate' },
  });
  own.faults['web'] = () => line;
  own.shares['web'] = () => share;
  return own;
};

it('asks at a fifth of the requests, whatever is waived, and keeps asking at a lower share', async () => {
  const step = { name: 'try-restart', restartWorkload: {} };
  const { stage, shares, requests } = await failing(NO_FILES, 0.2, {
    mode: 'Auto',
    actions: [{ ...step, waive: ['TrialRestart'] }],
  });
  await stage.run(50);
  expect(requests()).toEqual([]);
  await stage.asked();
  expect(stage.records[0].status.message).toContain('web is down until the new pod is Ready');
  shares['web'] = () => 0.12;
  await stage.run(150);
  expect(requests()).toEqual(ASKED);
});

it.each([
  ['under a stated minHealthy', 0.3, { safety: { minHealthy: 1 } }],
  ['at a small share', 0.12, {}],
])('does not ask %s', async (_, share, policy) => {
  const { stage, diagnoses, requests } = await failing(NO_FILES, share, policy);
  await stage.run(150);
  expect([diagnoses()[0].restart.verdict, requests()]).toEqual(['MayHelp', []]);
});

it.each([
  'ERROR Error: connect ECONNREFUSED registry.example.com:443',
  'ERROR DatabaseCorruptionError: the stored event is corrupted',
])('names the rule, and does not stop the pod for: %s', async (line) => {
  const { stage, diagnoses, requests } = await failing(line, 0.3);
  await stage.run(180);
  expect([diagnoses()[0].restart.check, requests()]).toEqual(['NotWorthOutage', []]);
});

it("blames the client's state, and never the backend's error that has ended", async () => {
  const line = 'ERROR twisted.enterprise.adbapi.ConnectionLost';
  const { stage, faults, diagnoses, requests } = await failing(line, 0.34);
  faults['db'] = () => 'FATAL:  database "shop" is not currently accepting connections';
  await stage.run(10);
  delete faults['db'];
  const checks = new Set<string>();
  await stage.run(150, () => void checks.add(diagnoses()[0]?.check));
  expect(checks).not.toContain('BackendError');
  expect(diagnoses()).toMatchObject([{ check: 'StaleState', cause: { name: 'web' } }]);
  expect(requests()).toEqual(ASKED);
});
