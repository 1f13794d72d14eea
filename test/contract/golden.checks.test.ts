// SPDX-License-Identifier: Apache-2.0
/** Every cause check and restart check decides in a golden case, or has a direct test. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CAUSE_CHECKS, RESTART_CHECKS } from '../../src/base/domain/diagnosis/cause.ts';
import { SHORT } from '../golden/cases.ts';
import { expectedOf } from '../golden/compare.ts';

/** The checks that no golden case reaches, by the file that tests them. */
const DIRECT_TESTS: Readonly<Record<string, readonly string[]>> = {
  'test/contract/loop/checks.test.ts': [
    'ProxyPassesOn',
    'VolumeFull',
    'Overload',
    'PodsMissing',
    'SettingsUnread',
    'ProbeTimesOut',
    'DependencyDown',
    'Starting',
    'WhichReplica',
    'SharedFault',
    'StoreServes',
    'WrongAddress',
  ],
  'test/unit/control/healing/diagnose/causes/servers.test.ts': ['OutsideService'],
  'test/contract/loop/named-cause.test.ts': ['BusyDatabase', 'NoTarget', 'MayNotStart'],
  'test/contract/loop/client-text.test.ts': ['NoSecondClue'],
  'test/contract/loop/backend-remedies.test.ts': ['SchemaDiffers'],
  'test/contract/loop/only-pod.test.ts': ['NotWorthOutage', 'StaleState'],
  'test/contract/soak/stuck-workers.test.ts': ['WorkerStalled', 'WorkerBusy', 'WorkerLacksServer'],
  'test/contract/soak/queues.test.ts': ['QueueStalled'],
  'test/contract/loop/backends.test.ts': ['BackendRejects', 'NewProcessHangs'],
  'test/contract/loop/quiet-faults.test.ts': ['StatementsWait', 'BackendBusy', 'Maintenance'],
  'test/contract/loop/shared-slowness.test.ts': ['SharedSlowness'],
  'test/unit/control/healing/diagnose/causes/checks.test.ts': ['BackendNotReady', 'ReplicasHang'],
};

it.each([
  { kind: 'cause', checks: CAUSE_CHECKS },
  { kind: 'restart', checks: RESTART_CHECKS },
])('each $kind check decides in a short golden case, or has a direct test', ({ kind, checks }) => {
  const decisions = SHORT.map(expectedOf).join('');
  const tested = Object.values(DIRECT_TESTS).flat();
  const isReached = (check: string) => new RegExp(` ${kind}=${check}\\b`).test(decisions);
  const missed = Object.keys(checks).filter((each) => !isReached(each) && !tested.includes(each));
  expect(missed, 'add a test for each, and list it in DIRECT_TESTS').toEqual([]);
});

it.each(Object.entries(DIRECT_TESTS))('%s names the checks that it tests', (file, checks) => {
  const source = readFileSync(file, 'utf8');
  expect(checks.filter((check) => !new RegExp(`'${check}\\b`).test(source))).toEqual([]);
});
