// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type HealingAction, OPEN_PHASES } from '../../../src/api/healing-action.ts';
import type { Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import { createMetrics } from '../../../src/base/instrumentation/metrics.ts';
import { observeEvidence, observeExecution } from '../../../src/operator/observers.ts';

const evidence = (classification: string): Evidence => ({
  detector: 'MemoryLeak',
  trigger: { policyUid: 'u', policyNamespace: 'shop', policyName: 'p', trigger: 't' },
  subject: {
    pod: { namespace: 'shop', name: 'web-0', uid: 'x' },
    workload: null,
    container: 'web',
  },
  classification,
  firing: false,
  quantity: 'container.memory.working_set',
  window: { fromMs: 0, toMs: 0 },
  newestSampleMs: 0,
  sampleIntervalMs: 0,
  samples: 0,
  summary: '',
  measures: {},
});

describe('observeEvidence', () => {
  it('counts each row by detector and class', async () => {
    const metrics = createMetrics();
    const observe = observeEvidence(metrics);
    observe([evidence('leak'), evidence('unknown')]);
    observe([evidence('leak')]);
    const { values } = await metrics.evidence.get();
    expect(values.map(({ labels, value }) => [labels['classification'], value])).toEqual([
      ['leak', 2],
      ['unknown', 1],
    ]);
  });
});

describe('observeExecution', () => {
  it.each(OPEN_PHASES)('says in the Event of phase %s what is done', (phase) => {
    const notes: string[] = [];
    const observer = observeExecution({
      metrics: createMetrics(),
      log: { info: () => undefined } as never,
      events: { emit: ({ note }: { note: string }) => notes.push(note) } as never,
      traces: { phaseChanged: () => undefined },
      onFenced: () => undefined,
    });
    const spec = { mode: 'Auto', action: { restart: {} }, target: {}, intents: [] };
    const status = { phase, reason: 'Timeout', message: 'too late' };
    const record = {
      metadata: { name: 'a' },
      spec: { ...spec, cause: { summary: 'it leaks' } },
      status,
    };
    observer.phaseChanged?.(record as unknown as HealingAction, null);
    expect(notes).toEqual([expect.stringMatching(/^restart[: ].*\w$/)]);
  });
});
