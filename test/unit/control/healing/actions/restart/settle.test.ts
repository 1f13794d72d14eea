// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { findReplacement } from '../../../../../../src/control/healing/actions/restart/settle.ts';
import { pod } from '../../../safety/valid-input.ts';
import { record } from '../../execute/protocol/records.ts';

const made = (name: string, time: string) => ({
  facts: { ...pod, name, uid: name, createdAtMs: Date.parse(`2026-03-01T${time}Z`) },
  readySinceMs: 0,
  ips: [],
});
const PODS = [made('during-the-night', '23:00:00'), made('after-it', '23:59:50')];

describe('findReplacement', () => {
  it('takes the first pod that came after the record', () => {
    expect(findReplacement(record(), PODS)?.facts.name).toBe('during-the-night');
  });

  it('takes none that came while a person was asked', () => {
    const status = { phase: 'Settling', admittedAt: '2026-03-01T23:59:48Z' } as const;
    const asked = record(status, { spec: { mode: 'Approve' } });
    expect(findReplacement(asked, PODS)?.facts.name).toBe('after-it');
  });
});
