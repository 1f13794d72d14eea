// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ObservedChange } from '../../../../../src/base/domain/diagnosis/change.ts';
import { deploysIn } from '../../../../../src/base/domain/diagnosis/deploy.ts';
import { migrationAmong } from '../../../../../src/base/domain/diagnosis/migration.ts';

const write = (name: string, atMs: number, manager: string, release: string): ObservedChange => ({
  kind: 'ConfigMap',
  object: { kind: 'ConfigMap', namespace: 'shop', name },
  operation: manager === '' ? 'Deleted' : 'Updated',
  fields: [],
  manager,
  origin: { kind: 'Helm', namespace: 'shop', name: release },
  atMs,
});

it('finds the upgrades of interleaved releases, with their deletions and without edits by hand', async () => {
  const pauses = fc.array(fc.integer({ min: 1, max: 50_000 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(pauses, pauses), { maxLength: 3 }), (rounds) => {
      const upgrades = rounds.flatMap((round, index) =>
        round.map((own, release) => {
          let atMs = index * 300_000;
          const writes = own.map((ms, at) => {
            atMs += ms;
            return write(`${release}-${at}`, atMs, 'helm', `r${release}`);
          });
          return [...writes, write(`${release}-pruned`, atMs + 500, '', `r${release}`)];
        }),
      );
      const edits = upgrades.flat().map((each) => ({ ...each, manager: 'kubectl-edit' }));
      const found = deploysIn([...edits, ...upgrades.flat().reverse()]);
      expect(new Set(found.map(({ changes }) => changes))).toEqual(new Set(upgrades));
    }),
    { seed: 1, numRuns: 50 },
  );
});

it.each([
  ['hook', 'shop/web:2', {}, true],
  ['hook', 'shop/tools:2', {}, true],
  ['db', 'flyway/flyway:10', {}, true],
  ['db', 'flyway/flyway:10', { releases: ['blog'] }, false],
  ['db', 'flyway/flyway:10', { createdMs: -3_600_000, endedMs: -3_500_000 }, false],
  ['db', 'flyway/flyway:10', { createdMs: -3_600_000, endedMs: -2_000 }, true],
  ['db', 'flyway/flyway:10', { createdMs: -3_600_000 }, true],
  ['migrate', 'shop/web:1', {}, false],
  ['smoke-test', 'shop/web:2', {}, false],
  ['backup', 'postgres:17', {}, false],
])('takes Job %s with %s and %j for a migration: %s', (name, image, more, expected) => {
  const job = { name, images: [image], createdMs: -5_000, releases: [], ...more };
  const deploy = {
    newImages: ['shop/web:2'],
    oldImages: ['shop/web:1'],
    fromMs: 0,
    release: 'shop',
  };
  expect(migrationAmong([job], deploy) !== undefined).toBe(expected);
  expect(migrationAmong([job], { ...deploy, newImages: [] })).toBeUndefined();
});

it('counts a migration until 15 minutes after the last hook of its release, however long each ran', async () => {
  const deploy = { newImages: ['web:2'], oldImages: ['web:1'], release: 'shop' };
  const hook = (name: string, createdMs: number, endedMs: number) => ({
    name,
    createdMs,
    endedMs,
    images: [],
    releases: ['shop'],
  });
  await fc.assert(
    fc.property(fc.nat(1e8), fc.nat(1e8), fc.nat(1_800_000), (first, second, gapMs) => {
      const jobs = [hook('migrate', 0, first), hook('reindex', first, first + second)];
      const found = migrationAmong(jobs, { ...deploy, fromMs: first + second + gapMs });
      expect(found !== undefined).toBe(gapMs <= 900_000);
    }),
    { seed: 1 },
  );
});
