// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { GaugeOwner } from '../../../../src/analysis/windows/sender-conflicts.ts';

const KNOWN = { sender: 'kubelet', value: 100 };
const UNATTRIBUTED = { sender: 'anybody', value: 900, isUnattributed: true };

/** Offers a sample every `everyMs`, and returns the senders of those that count. */
const play = (senders: readonly (typeof KNOWN)[], everyMs = 5_000) => {
  const owner = new GaugeOwner();
  let last = { timeMs: 0, value: 0, intervalMs: () => 10_000 };
  const counted = senders.flatMap((each, index) => {
    const sample = { ...each, timeMs: index * everyMs };
    if (!owner.admits(sample, last)) return [];
    owner.record(sample);
    last = { ...last, ...sample };
    return each.sender;
  });
  return { counted, isContested: owner.contestedMs !== null };
};

it('lets an unattributed sender neither keep nor contest the gauge of a known one', () => {
  expect(play([UNATTRIBUTED, KNOWN, UNATTRIBUTED, KNOWN])).toEqual({
    counted: ['anybody', 'kubelet', 'kubelet'],
    isContested: false,
  });
  expect(play([KNOWN, { sender: 'other', value: 900 }, KNOWN]).isContested).toBe(true);
});

it('hears an unattributed sender once the known one is silent', () => {
  expect(play([KNOWN, UNATTRIBUTED], 60_000).counted).toEqual(['kubelet', 'anybody']);
});
