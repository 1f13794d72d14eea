// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { FIELD_MANAGER } from '../../../../../../src/base/domain/cluster/cluster.ts';
import {
  changesBetween,
  snapshotOf,
} from '../../../../../../src/kubernetes/objects/changes/snapshot.ts';

const written = (manager: string, atMs: number) =>
  snapshotOf('configmaps', {
    metadata: {
      managedFields: [{ manager, time: new Date(atMs).toISOString(), fieldsV1: { 'f:data': {} } }],
    },
    data: { key: manager },
  });

it.each([
  [10_000, { manager: FIELD_MANAGER, atMs: 90_000 }],
  [80_000, { manager: 'helm', atMs: 80_000 }],
])('attributes an entry of %d ms that follows one of 60000 ms to %j', (atMs, change) => {
  const object = { kind: 'ConfigMap', namespace: 'shop', name: 'web' };
  const versions = [written('kubectl-edit', 60_000), written('helm', atMs)] as const;
  expect(changesBetween('configmaps', object, versions, { atMs: 90_000 })).toMatchObject([
    { change },
  ]);
});
