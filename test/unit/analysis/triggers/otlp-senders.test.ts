// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { PodDirectory } from '../../../../src/analysis/core/pod-directory.ts';
import { OtlpSenders } from '../../../../src/analysis/triggers/otlp-senders.ts';

const pods = { tenantOf: () => ({ name: 'shop' }) } as unknown as PodDirectory;

const answers = (areTrusted: boolean, neighborSends: boolean): boolean[] => {
  const senders = new OtlpSenders(pods, areTrusted);
  senders.note({ isPolled: true }, 0);
  if (neighborSends) senders.note({}, 0);
  return ['requests', 'gauge:depth'].map((each) => senders.isOnlyPolled(each, [{ podUid: 'a' }]));
};

it('doubts all but declared metrics once any untrusted sender has sent', () => {
  expect(answers(false, false)).toEqual([true, true]);
  expect(answers(false, true)).toEqual([false, true]);
});

it.each([true, false])(
  'with trusted senders, does not show whether a neighbor sends (%s)',
  (sends) => {
    expect(answers(true, sends)).toEqual([false, false]);
  },
);
