// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PROPOSAL_LIMITS as MAX } from '../../../../../src/api/healing-proposal.ts';
import {
  answerSchema,
  proposalFrom,
} from '../../../../../src/control/investigator/proposals/answer.ts';
import { TINY_CASE } from './tiny-case.ts';

const NUMBERS = Array.from({ length: MAX.items + 3 }, (_, index) => index + 1);
const FILE = { ...TINY_CASE, items: NUMBERS.map((number) => ({ ...TINY_CASE.items[0]!, number })) };

const specOf = (more: object) => {
  const answer = {
    cause: 'Deployment/web',
    items: [1],
    sentence: 'Bad.',
    entry: 'person',
    ...more,
  };
  const made = proposalFrom(FILE, answerSchema.parse(answer), { proposer: 'me', source: 'big' });
  if ('problem' in made) throw new Error(made.problem);
  return made.proposal.spec;
};

it('cuts long texts between characters, and keeps the items that were cited first', async () => {
  const text = fc.string({ unit: fc.constantFrom('é', '😀'), minLength: 801, maxLength: 900 });
  const numbers = fc.shuffledSubarray(NUMBERS, { minLength: MAX.items });
  await fc.assert(
    fc.asyncProperty(text, numbers, async (long, items) => {
      const spec = specOf({ sentence: long, advice: long, items: [items[0], ...items] });
      for (const field of ['sentence', 'advice'] as const) {
        expect(spec[field]?.length).toBeLessThanOrEqual(MAX[field]);
        expect(spec[field]).toMatch(/^[é😀]+…$/u);
      }
      expect(new Set(spec.cause?.items.map(({ number }) => number))).toEqual(
        new Set(items.slice(0, MAX.items)),
      );
    }),
    { numRuns: 20 },
  );
});

it.each([null, undefined, '', 'null'])('takes %j for no cause and no advice', (none) => {
  const { cause, advice } = specOf({ cause: none, advice: none });
  expect([cause, advice]).toEqual([undefined, undefined]);
});

it('drops fields that it has not asked for', () => {
  expect(specOf({ mode: 'Auto', proposer: 'alice' })).toEqual(specOf({}));
});
