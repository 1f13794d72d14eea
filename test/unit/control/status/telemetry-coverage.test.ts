// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { WorkloadRef } from '../../../../src/base/domain/cluster/entity.ts';
import {
  COVERAGE_SIGNALS,
  type CoverageSignal,
  type CoverageState,
  SEND_MEMORY,
  type WorkloadCoverage,
} from '../../../../src/base/domain/telemetry/coverage.ts';
import { coverageStatus } from '../../../../src/control/status/telemetry-coverage.ts';

const workload = (name: string): WorkloadRef => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name,
  uid: `uid-${name}`,
});

const covered = (
  name: string,
  states: Partial<Record<CoverageSignal, CoverageState>> = {},
): [string, WorkloadCoverage] => [
  `uid-${name}`,
  {
    workload: workload(name),
    pods: 1,
    signals: Object.fromEntries(
      COVERAGE_SIGNALS.map((signal) => [
        signal,
        { state: states[signal] ?? 'Present', pods: 1, newestMs: 1 },
      ]),
    ) as WorkloadCoverage['signals'],
  },
];

describe('coverageStatus', () => {
  it('is complete when every signal of every workload is present', () => {
    const known = new Map([covered('a'), covered('b')]);
    expect(coverageStatus([workload('b'), workload('a')], known)).toMatchObject({
      holds: true,
      reason: 'Complete',
      rows: [{ workload: 'Deployment/a', traces: 'Present' }, { workload: 'Deployment/b' }],
    });
  });

  it.each(COVERAGE_SIGNALS)('names the workload that lacks %s', (signal) => {
    const known = new Map([covered('a', { [signal]: 'Absent' }), covered('b')]);
    expect(coverageStatus([workload('a'), workload('b')], known)).toMatchObject({
      holds: false,
      reason: 'Gaps',
      message: expect.stringMatching(`(^|; )Deployment/a: no ${signal}$`),
    });
  });

  it('gives the command that sends the memory, only where it is missing', () => {
    const message = (signal: CoverageSignal): string => {
      const known = new Map([covered('a', { [signal]: 'Absent' }), covered('b')]);
      return coverageStatus([workload('a'), workload('b')], known).message;
    };
    expect(message('resources')).toContain('for 1 of 2 workloads');
    expect(message('resources')).toContain(SEND_MEMORY);
    expect(message('logs')).not.toContain(SEND_MEMORY);
  });

  it('calls silence a gap and not an absence', () => {
    const known = new Map([covered('a', { logs: 'Stale' })]);
    expect(coverageStatus([workload('a')], known)).toMatchObject({
      holds: false,
      message: 'Deployment/a: stale logs',
    });
  });

  it.each([
    ['the worker does not answer', null],
    ['the worker does not know the workload', new Map()],
    ['it was not listened to for long', new Map([covered('a', { red: 'Unknown' })])],
  ])('claims neither when %s', (_, known) => {
    expect(coverageStatus([workload('a')], known)).toMatchObject({
      holds: null,
      reason: 'NotKnownYet',
    });
  });

  it('names at most fifty workloads, and judges all of them', () => {
    const names = Array.from({ length: 60 }, (_, index) => `w${String(index).padStart(2, '0')}`);
    const known = new Map(
      names.map((name) => covered(name, { red: name === 'w59' ? 'Absent' : 'Present' })),
    );
    const { rows, holds } = coverageStatus(names.map(workload), known);
    expect([rows.length, holds]).toEqual([50, false]);
  });

  it('has a row for a workload without memory figures, however many come before it', () => {
    const names = Array.from({ length: 60 }, (_, index) => `w${String(index).padStart(2, '0')}`);
    const known = new Map(
      names.map((name) => covered(name, { resources: name === 'w59' ? 'Stale' : 'Present' })),
    );
    const { rows } = coverageStatus(names.map(workload), known);
    expect(rows.map((row) => row.workload)).toEqual(
      [...names.slice(0, 49), 'w59'].map((name) => `Deployment/${name}`),
    );
  });
});
