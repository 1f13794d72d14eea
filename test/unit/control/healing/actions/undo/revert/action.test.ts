// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  refusalCause,
  withoutQuotedValues,
} from '../../../../../../../src/base/domain/cluster/refusal-cause.ts';
import {
  isCreatedAgain,
  manifestOf,
} from '../../../../../../../src/control/healing/actions/undo/revert/adapters.ts';
import {
  editOf,
  hasValues,
  patchOf,
} from '../../../../../../../src/control/healing/actions/undo/revert/edits.ts';
import {
  hasReturned,
  writtenFields,
} from '../../../../../../../src/control/healing/actions/undo/revert/fields.ts';

const isMap = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** RFC 7396. */
const merged = (target: unknown, patch: unknown): unknown => {
  if (!isMap(patch)) return patch;
  const result = new Map(Object.entries(isMap(target) ? target : {}));
  for (const [key, value] of Object.entries(patch))
    if (value === null) result.delete(key);
    else result.set(key, merged(result.get(key), value));
  return Object.fromEntries(result);
};

const mapOf = (value: fc.Arbitrary<unknown>) =>
  fc.dictionary(fc.constantFrom('a', 'b', 'a.b', 'a/b', 'toString', '__proto__'), value, {
    maxKeys: 3,
  });
const leaf = fc.constantFrom<unknown>('', 'x', 0, false, [], [{ a: 1 }]);
const workload = mapOf(fc.oneof(leaf, mapOf(fc.oneof(leaf, mapOf(leaf))))).map((template) =>
  JSON.parse(JSON.stringify({ metadata: { uid: 'u' }, spec: { template } })),
);

it('turns any template into the healthy one and back, also after it was stored', async () => {
  await fc.assert(
    fc.property(workload, workload, (healthy, live) => {
      const changed = {
        object: { kind: 'Deployment', namespace: 'shop', name: 'web' },
        kinds: ['Template'],
        manager: '',
        atMs: 0,
        snapshot: '',
        keptPaths: [],
        healthy: { manifest: JSON.stringify(healthy), sinceMs: 0, isLoaded: true },
      } as const;
      const edit = JSON.parse(JSON.stringify(editOf(changed, live)));
      const restored = merged(live, patchOf(edit.fields, 'healthy'));
      expect(restored).toEqual(healthy);
      expect(merged(restored, patchOf(edit.fields, 'changed'))).toEqual(live);
      expect([hasValues(edit, 'changed', live), hasValues(edit, 'healthy', restored)]).toEqual([
        true,
        true,
      ]);
      expect(hasValues(edit, 'healthy', live)).toBe(edit.fields.length === 0);
      const named = writtenFields([edit], 'key');
      for (const { path } of edit.fields)
        expect(named.some((each) => each.path.startsWith(path.join('.')))).toBe(true);
      // Only here can a key with a dot stand beside the same nested keys.
      for (const each of named.filter(({ path }) => !path.includes('a.b')))
        expect([live, restored].map((object) => hasReturned(each, 'shop', object, 'key'))).toEqual([
          true,
          false,
        ]);
    }),
    { seed: 1, numRuns: 500 },
  );
});

it.each([
  [{ type: 'ClusterIP' }, true],
  [{ type: 'ClusterIP', externalIPs: ['192.0.2.1'] }, false],
  [{ type: 'NodePort' }, false],
  [{ type: 'LoadBalancer' }, false],
])('creates the deleted Service %j again: %s', (spec, accepts) => {
  expect(isCreatedAgain('Service', { spec })).toBe(accepts);
});

it('keeps the address of a Service whose manifest has it', () => {
  const metadata = { managedFields: [{ fieldsV1: { 'f:spec': { 'f:clusterIP': {} } } }] };
  const spec = { clusterIP: '10.0.0.1', clusterIPs: ['10.0.0.1'] };
  expect(manifestOf('Service', { metadata, spec })).toMatchObject({ spec });
});

it('tells kubectl of a port that it restores, and not of the fields that it leaves', () => {
  const applied = (port: number, more = {}) => {
    const spec = { ports: [{ name: 'http', port }], ...more };
    const annotations = {
      'kubectl.kubernetes.io/last-applied-configuration': `${JSON.stringify({ spec })}\n`,
    };
    return { metadata: { annotations }, spec };
  };
  const live = applied(90, { sessionAffinity: 'ClientIP' });
  const healthy = { manifest: JSON.stringify(applied(80)) };
  const { fields } = editOf(
    { object: { kind: 'Service' }, kinds: ['Service'], keptPaths: [], healthy } as never,
    live,
  );
  expect(merged(live, patchOf(fields, 'healthy'))).toEqual(
    applied(80, { sessionAffinity: 'ClientIP' }),
  );
});

it('restores the named settings, but no immutable field, record or unnamed annotation', () => {
  const version = (at: number, annotations: object) => ({
    metadata: { annotations: { ...annotations, 'deployment.kubernetes.io/revision': `${at}` } },
    spec: { replicas: at, minReadySeconds: at, selector: { at }, strategy: { type: `${at}` } },
  });
  const changed = {
    object: { kind: 'Deployment' },
    kinds: ['Settings'],
    keptPaths: [],
    namedPaths: ['spec', 'metadata.annotations.a.test/b', 'metadata.annotations.deployment'],
    healthy: { manifest: JSON.stringify(version(1, {})) },
  };
  const { fields } = editOf(changed as never, version(2, { 'a.test/b': 'x', controller: 'y' }));
  expect(fields.map(({ path }) => path.join(' '))).toEqual([
    'spec minReadySeconds',
    'spec strategy type',
    'metadata annotations a.test/b',
  ]);
});

it('keeps a Service headless, and lets any other get a new address', () => {
  const specOf = (clusterIP: string) => Object(manifestOf('Service', { spec: { clusterIP } })).spec;
  expect([specOf('None'), specOf('10.0.0.1')]).toEqual([{ clusterIP: 'None' }, {}]);
});

it.each([
  [422, 'Deployment.apps "web" is invalid: spec: Invalid value: "hunter2"'],
  [403, 'admission webhook "a.test" denied the request: hunter2 is too short'],
  [403, 'configmaps "web" is forbidden: ValidatingAdmissionPolicy denied request: hunter2'],
  [403, 'services is forbidden: User "op" cannot create resource "services"'],
  [500, 'failed to create typed patch object: hunter2'],
])('keeps the cause of %d "%s", and no value', (status, message) => {
  const kept = withoutQuotedValues(message);
  expect(kept).not.toContain('hunter2');
  expect(refusalCause(status, kept)).toBe(refusalCause(status, message));
});
