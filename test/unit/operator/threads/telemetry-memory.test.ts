// SPDX-License-Identifier: Apache-2.0
/** The budgets of all buffers against the memory that the chart gives. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import { BoundTrigger } from '../../../../src/analysis/triggers/bound-trigger.ts';
import { GaugeSeries } from '../../../../src/analysis/windows/gauge-series.ts';
import { DEFAULT_STORE_LIMITS } from '../../../../src/analysis/windows/window-store.ts';
import { readConfig } from '../../../../src/operator/config.ts';
import { processMemoryBytes } from '../../../../src/operator/threads/telemetry-memory.ts';

const MIB = 2 ** 20;

const bytesOf = (text: string): number => {
  const match = /^([0-9]+)(Mi|Gi)$/.exec(text);
  if (match === null) throw new Error(`${text} is not a size`);
  return Number(match[1]) * (match[2] === 'Gi' ? 1_024 : 1) * MIB;
};

const DEFAULTS = readConfig([], {});
const SETTINGS = {
  bodyBytes: DEFAULTS.otlpMaxBody,
  budgetBytes: DEFAULTS.otlpInFlight,
  store: DEFAULT_STORE_LIMITS,
  connections: DEFAULTS.otlpConnections,
  isTls: true,
};

describe('the memory of a pod', () => {
  it('holds a gauge of each of ten thousand containers, for a policy without times', () => {
    const detector = DETECTORS.find(({ id }) => id === 'MemoryLeak');
    const trigger = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };
    const binding = { trigger, detector: 'MemoryLeak', params: {}, containers: [] };
    const windows = new BoundTrigger(binding, detector).windows ?? [];
    expect(windows.length).toBeGreaterThan(0);
    const specs = new Map(windows.map((each) => [each.resolutionMs, each.windowBuckets]));
    const { maxWindowBytes } = DEFAULT_STORE_LIMITS;
    expect(maxWindowBytes / GaugeSeries.maxBytes(specs)).toBeGreaterThan(10_000);
  });

  it("holds everything that the defaults may come to hold, in the chart's limit", () => {
    const values = parse(
      readFileSync(new URL('../../../../charts/homeostat/values.yaml', import.meta.url), 'utf8'),
    ) as { resources: { limits: { memory: string } } };
    expect(processMemoryBytes(SETTINGS)).toBeLessThanOrEqual(
      bytesOf(values.resources.limits.memory),
    );
  });

  it('needs more with every setting that is raised', () => {
    const base = processMemoryBytes(SETTINGS);
    const more = { ...SETTINGS, budgetBytes: SETTINGS.budgetBytes + MIB };
    expect(processMemoryBytes(more) - base).toBe(MIB);
    const store = { maxWindowBytes: SETTINGS.store.maxWindowBytes + MIB };
    expect(processMemoryBytes({ ...SETTINGS, store }) - base).toBe(MIB);
    expect(
      processMemoryBytes({ ...SETTINGS, bodyBytes: SETTINGS.bodyBytes + MIB }) - base,
    ).toBeGreaterThanOrEqual(2 * MIB);
    const crowd = { ...SETTINGS, connections: SETTINGS.connections + 10_000 };
    expect((processMemoryBytes(crowd) - base) / 20_000).toBeGreaterThan(79 * 1_024);
    const plain = processMemoryBytes({ ...crowd, isTls: false });
    expect((plain - processMemoryBytes({ ...SETTINGS, isTls: false })) / 20_000).toBeGreaterThan(
      20 * 1_024,
    );
    expect(plain).toBeLessThan(processMemoryBytes(crowd));
  });
});
