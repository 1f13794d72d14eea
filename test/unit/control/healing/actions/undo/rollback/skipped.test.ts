// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { provenMigration } from '../../../../../../../src/control/healing/actions/undo/data/changed-data.ts';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { partOf } from '../../../../../../../src/control/healing/actions/undo/rollback/part.ts';
import { askedText } from '../../why-ask.ts';
import { asRollout, failing, objectionTo, released } from './released.ts';

type Releases = NonNullable<NonNullable<Parameters<typeof released>[0]>['releases']>;

/** The fault began so many minutes ago. */
const since = (minutes: number, ...releases: Releases) => {
  const facts = failing(released({ releases }));
  return { ...facts, sinceMs: facts.nowMs - minutes * 60_000 };
};
const restored = (facts: ReturnType<typeof released>): string =>
  JSON.parse(rollback.intents(facts)[0]?.body ?? '').at(-1).value;

it('asks to return to the release before the fault, whatever has followed', async () => {
  const later = fc.uniqueArray(fc.integer({ min: 1, max: 27 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(later, fc.integer({ min: 32, max: 90 }), (times, goodMinutes) => {
      const rest = times
        .sort((a, b) => b - a)
        .map((at): Releases[number] => [at % 2 ? 'bad' : `bad-${at}`, at, { restartedAt: at }]);
      const facts = since(29.8, ['old', 900], ['good', goodMinutes], ['bad', 30], ...rest);
      expect([objectionTo(facts), restored(facts)]).toEqual(['', 'good']);
      expect(askedText(rollback, facts)).not.toBeNull();
    }),
    { seed: 3 },
  );
});

it.each([
  ['a release that had long served', since(10, ['one', 900], ['two', 30], ['three', 2])],
  ['a rollback', since(10, ['old', 900], ['bad', 8], ['good', 11], ['three', 2])],
  ['a release that served until a restart', since(1.9, ['one', 900], ['two', 4], ['two', 2])],
])('does not go back past %s', (_, facts) => {
  expect(objectionTo(facts)).not.toBe('');
});

it('asks to return a Rollout to what was stable before two promoted releases', () => {
  const releases = since(
    9.8,
    ['good', 900, {}, 9],
    ['aborted', 60],
    ['bad', 10, {}, 1],
    ['two', 2],
  );
  const facts = asRollout({}, {}, { ...releases, policyParams: { argoRollouts: 'Allow' } });
  expect([objectionTo(facts), restored(facts)]).toEqual(['', 'good']);
  expect(askedText(rollback, facts)).not.toBeNull();
});

it.each([
  [1, 'good'],
  [3, 'two'],
])('after a request that ended %i minutes ago, new crashes lead back to %s', (minutes, image) => {
  const facts = since(1.5, ['good', 900], ['two', 5], ['three', 2]);
  const [createdAtMs, finishedAtMs] = [4, minutes].map((each) => facts.nowMs - each * 60_000);
  const history = [{ action: 'rollback', createdAtMs, finishedAtMs, actedAtMs: null } as never];
  const release = { ...facts.release!, kind: 'None', fault: 'crashes' } as const;
  expect(restored({ ...facts, history, release })).toBe(image);
});

it('waits while the last release may be the fix', () => {
  const facts = since(10, ['one', 900], ['two', 10], ['three', 1]);
  expect(objectionTo({ ...facts, release: undefined })).toContain('may have fixed');
});

it.each([
  [0.2, true],
  [2, false],
])('with bad pods that stopped %d minutes ago, waits: %s', (minutes, waits) => {
  const facts = since(10, ['one', 900], ['two', 10, {}, minutes], ['three', 3]);
  const peers = [{ ...facts.target, templateHash: 'three', createdAtMs: facts.nowMs - 180_000 }];
  const symptom = { sinceMs: facts.sinceMs, failingMs: facts.nowMs, traceIds: [] };
  const evidence = { measures: {}, symptom };
  expect(objectionTo({ ...facts, peers, evidence, release: undefined }) !== '').toBe(waits);
});

it.each([
  ['postgres:18', true],
  ['two', false],
])('a replaced member has had the image %s in between, which refuses: %s', (image, isRefused) => {
  const facts = since(10, ['one', 900], [image, 10], ['typo', 2]);
  const member = {
    ...facts.target,
    templateHash: 'typo',
    createdAtMs: facts.nowMs - 100_000,
    phase: 'Pending',
    ready: false,
    claims: ['data'],
    writableVolume: 'data',
  };
  const withMember = { ...facts, peers: [member] };
  expect(provenMigration(partOf(withMember)!, withMember) !== undefined).toBe(isRefused);
  expect(askedText(rollback, withMember)).toContain(`image ${image}`);
});

// As in kubernetes/website#6921, where a second `rollout undo` brings the bad release back.
it('asks after a user has undone their own rollback', () => {
  const facts = since(1, ['old', 900], ['good', 600], ['bad', 5]);
  const { annotations } = Object(facts.read).revisions[2].metadata;
  annotations['deployment.kubernetes.io/revision-history'] = '1';
  expect([objectionTo(facts), restored(facts)]).toEqual(['', 'good']);
  expect(askedText(rollback, facts)).not.toBeNull();
});
