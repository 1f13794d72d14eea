// SPDX-License-Identifier: Apache-2.0
// The log lines are written from memory of each tool's format, and model-labelled.
import { expect, it } from 'vitest';
import type { LogRequest } from '../../../../../src/base/domain/diagnosis/clue.ts';
import { showsMigration } from '../../../../../src/base/domain/telemetry/logs/migrations.ts';
import { MigrationLogReader } from '../../../../../src/control/healing/actions/undo/data/migration-logs.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import type { Json } from '../../../../soak/cluster/objects.ts';
import { actFacts, MINUTE, NOW } from '../../safety/valid-input.ts';

it.each([
  'INFO  [alembic.runtime.migration] Running upgrade 1a2b -> 3c4d, add a column',
  '  Applying orders.0012_total... OK',
  '== 20260101120000 AddTotal: migrating ======',
  'Migrating schema "public" to version "7 - total"',
  'Running Changeset: changes.xml::7::shop',
  'Applying migration `20260101_total`',
  'Batch 3 run: 2 migrations',
  'OK   00007_total.sql (12ms)',
  '7/u add_total (12ms)',
  '{"level":"info","msg":"database migrations completed"}',
  'Upgrading database schema from 41 to 42',
  'No migrations to apply for users\nApplied 1 migration for orders',
])('finds a migration in %j', (log) => expect(showsMigration(log)).toBe(true));

it.each([
  'INFO  [alembic.runtime.migration] Will assume transactional DDL.',
  "Detected out-of-date database schema. Take a backup, then run 'app db upgrade <uri>' to migrate your database.",
  'Running migrations:\n  No migrations to apply.',
  'Successfully validated 7 migrations\nSchema "public" is up to date. No migration necessary.',
  'Running database migrations\nNothing to migrate.',
  'GET /docs/migrations 200',
  'Listening on :8080',
])('finds none in %j', (log) => expect(showsMigration(log)).toBe(false));

const DEPLOYED_MS = NOW - MINUTE;
const MIGRATION = 'Applying migration 7';

const podOf = (name: string, createdAtMs: number): Json => ({
  ...actFacts.target,
  name,
  createdAtMs,
  containers: [{ name: 'app', startedAtMs: NOW, restartCount: 1, lastTermination: {} }],
});

const subject = {
  workload: actFacts.workload,
  peers: [podOf('old', 0), podOf('new', DEPLOYED_MS)],
  read: { workload: { spec: { template: { spec: { initContainers: [{ name: 'setup' }] } } } } },
};

const readerOf = (hasMigration: (request: LogRequest) => boolean) =>
  new MigrationLogReader(new VirtualClock(NOW), async (request) =>
    hasMigration(request) ? MIGRATION : '',
  );

it.each<[string, (request: LogRequest) => boolean, object]>([
  ['a previous pod', ({ pod }) => pod === 'old', {}],
  ['a previous run', ({ previous }) => previous, { migratedBy: 'new' }],
  ['an init container', ({ container }) => container === 'setup', { migratedBy: 'new' }],
])('judges a migration in the log of %s', async (_, hasMigration, expected) => {
  expect(await readerOf(hasMigration).read(subject, DEPLOYED_MS)).toEqual(expected);
});

it('remembers a migration when its pod is gone, but not for the next deploy', async () => {
  const [reader, gone] = [readerOf(() => true), { ...subject, peers: [] }];
  await reader.read(subject, DEPLOYED_MS);
  expect(await reader.read(gone, DEPLOYED_MS)).toEqual({ migratedBy: 'new' });
  expect(await reader.read(gone, NOW)).toEqual({});
});

const CRASHED = { name: 'app', startedAtMs: null, restartCount: 2, lastTermination: {} };
const WAITING = { name: 'app', startedAtMs: null, restartCount: 0, lastTermination: null };
const isAny = () => true;
const isPrevious = ({ previous }: LogRequest) => previous;
const isInit = ({ container }: LogRequest) => container === 'setup';

it.each<[string, Json, (request: LogRequest) => boolean, number, boolean]>([
  ['a running pod, without permission', {}, isAny, 403, true],
  ['a crashed pod, without permission', { containers: [CRASHED] }, isAny, 403, true],
  ['a crashed pod, whose logs are gone', { containers: [CRASHED] }, isAny, 410, true],
  ['a previous run, on a node that does not respond', {}, isPrevious, 0, true],
  ['a previous run, whose log is gone', {}, isPrevious, 410, false],
  ['an init container that may have run', { containers: [WAITING] }, isInit, 500, true],
  ['an init container that has not started', { containers: [WAITING] }, isAny, 400, false],
  ['a pod without a node', { containers: [WAITING], nodeName: null }, isAny, 403, false],
])('judges the failed read of %s', async (_, pod, fails, code, isUnread) => {
  const reader = new MigrationLogReader(new VirtualClock(NOW), async (request) =>
    fails(request) ? Promise.reject(Object.assign(new Error(), { code })) : '',
  );
  const peers = [{ ...podOf('new', DEPLOYED_MS), ...pod }];
  expect(await reader.read({ ...subject, peers }, DEPLOYED_MS)).toEqual(
    isUnread ? { unread: 'new' } : {},
  );
});
