// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../../src/api/healing-action.ts';
import { noTracer } from '../../../../../src/base/instrumentation/trace.ts';
import { ActionRunner } from '../../../../../src/control/healing/execute/action-runner.ts';
import type { LoopPorts } from '../../../../../src/operator/manager/ports.ts';
import { silentLog } from '../../../../rig/silent-log.ts';
import { record } from './protocol/records.ts';

const setUp = (drive: (given: HealingAction) => Promise<unknown>) => {
  const ended: string[] = [];
  let driven = 0;
  const ports = {
    execution: {
      drive: (given: HealingAction) => {
        driven += 1;
        return drive(given);
      },
    },
    log: silentLog,
    tracer: noTracer,
    observer: { ended: (_action: string, phase: string) => void ended.push(phase) },
  } as unknown as LoopPorts;
  return { runner: new ActionRunner(ports), ended, driven: () => driven };
};

/** As the watch still shows it. */
const stale = record({ phase: 'Verifying' });
const { signal } = new AbortController();

describe('ActionRunner', () => {
  it('does not drive, nor count, a record again that a late watch still shows as open', async () => {
    const over = record({ phase: 'Succeeded' });
    const { runner, ended, driven } = setUp(async () => ({ kind: 'terminal', record: over }));
    for (let round = 0; round < 3; round += 1) {
      runner.retain(new Set([stale.metadata.uid]));
      runner.start(stale, signal);
      await runner.idle();
    }
    expect([ended.length, driven()]).toEqual([1, 1]);
  });

  it.each([
    ['stopped', async () => ({ kind: 'stopped', record: stale })],
    ['failed by a fault of ours', () => Promise.reject(new Error('a fault'))],
  ])('picks up again what was %s', async (_, drive) => {
    const { runner, driven } = setUp(drive);
    runner.start(stale, signal);
    await runner.idle();
    runner.start(stale, signal);
    await runner.idle();
    expect(driven()).toBe(2);
  });
});
