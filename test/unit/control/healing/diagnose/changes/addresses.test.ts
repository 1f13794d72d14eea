// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { addressedBy } from '../../../../../../src/control/healing/diagnose/changes/addresses.ts';

it.each([0, 1])('finds a dependency with %i desired replicas and no pod', (desiredReplicas) => {
  const names = ['api', 'docs'];
  const state = {
    services: () => names.map((name) => ({ namespace: 'shop', name, selector: { app: name } })),
    workloads: () =>
      names.map((uid) => ({ ref: { uid }, desiredReplicas, podLabels: { app: uid } })),
    podsOf: () => [],
  };
  const needs = { configMaps: [], hosts: new Set(['api']) };
  expect(names.filter(addressedBy(state as never, 'shop', needs))).toEqual(['api']);
});
