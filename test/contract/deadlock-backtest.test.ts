// SPDX-License-Identifier: Apache-2.0
// The command of docs/scenarios/README.md: from recorded OTLP alone, through the detector and the guards, to a plan.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Report } from '../../src/offline/backtest/backtest.ts';
import { CannedTransport, say } from '../unit/cli/canned-cluster.ts';

const ROOT = join(import.meta.dirname, '../..');
const RECORDING = join(ROOT, 'test/fixtures/concurrency/pg-holder');

it('a backtest without objects would restart the lock holder by itself', async () => {
  const { out } = await say(new CannedTransport([], []), [
    'backtest',
    '--output=json',
    `--otlp=${join(RECORDING, 'otlp.jsonl.gz')}`,
    `--policy=${join(ROOT, 'examples/policies/deadlock.yaml')}`,
  ]);
  const { incidents, actions, blocked }: Report = JSON.parse(out);
  const { phases } = JSON.parse(readFileSync(join(RECORDING, 'truth.json'), 'utf8'));
  const holder = phases.find(({ pod }: { pod?: string }) => pod !== undefined).pod;
  expect(incidents.map(({ target }) => target)).toEqual(['lab/deployment/api']);
  expect(actions).toMatchObject([
    { action: 'restart', target: `lab/pod/${holder}`, needsApproval: false },
  ]);
  expect(blocked).toEqual([]);
});
