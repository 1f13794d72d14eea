// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  handBackPatch,
  previousManagers,
} from '../../../../src/kubernetes/objects/field-managers.ts';

const TEMPLATE = ['spec', 'template'];

const entry = (manager: string, operation: string, fieldsV1: object, more: object = {}) => ({
  manager,
  operation,
  apiVersion: 'apps/v1',
  time: '2026-01-01T00:00:00Z',
  fieldsType: 'FieldsV1',
  fieldsV1,
  ...more,
});
const objectOf = (...managedFields: readonly unknown[]) => ({
  metadata: { resourceVersion: '7', managedFields },
});
const inTemplate = (...names: readonly string[]) => ({
  'f:spec': { 'f:template': Object.fromEntries(names.map((name) => [`f:${name}`, {}])) },
});
const handedBack = (before: unknown, after: unknown) =>
  handBackPatch(after, TEMPLATE, previousManagers(before, TEMPLATE))?.metadata.managedFields;

describe('handing fields back', () => {
  it('restores what the appliers managed, however the fields were divided and whichever we changed', async () => {
    const fields = fc.array(fc.tuple(fc.constantFrom('helm', 'kubectl', 'flux'), fc.boolean()));
    await fc.assert(
      fc.property(fields, (drawn) => {
        const all = drawn.map(([owner, isChanged], index) => ({ owner, isChanged, index }));
        const stateOf = (ownerOf: (field: (typeof all)[number]) => string) =>
          [...Map.groupBy(all, ownerOf)].map(([owner, own]) =>
            entry(
              owner,
              owner === 'homeostat' ? 'Update' : 'Apply',
              inTemplate(...own.map(({ index }) => `field${index}`)),
            ),
          );
        const before = stateOf(({ owner }) => owner);
        const after = stateOf(({ owner, isChanged }) => (isChanged ? 'homeostat' : owner));
        const restored = handedBack(objectOf(...before), objectOf(...after));
        expect(restored === undefined).toBe(!all.some(({ isChanged }) => isChanged));
        expect(new Set(restored ?? after)).toEqual(new Set(before));
      }),
    );
  });

  it('gives a list item that we added to the applier, and keeps our own annotation', () => {
    const item = { 'k:{"name":"OLD"}': { '.': {}, 'f:name': {} } };
    const note = { 'f:metadata': { 'f:annotations': { '.': {}, 'f:homeostat.dev/floor': {} } } };
    const helm = entry('helm', 'Apply', { 'f:spec': { 'f:template': { 'f:env': {} } } });
    const byHand = entry('kubectl-set', 'Update', inTemplate('image', 'args'));
    const ours = entry('homeostat', 'Update', {
      ...note,
      'f:spec': { 'f:template': { 'f:env': item } },
    });
    expect(handedBack(objectOf(helm, byHand), objectOf(helm, byHand, ours))).toEqual([
      entry('helm', 'Apply', { 'f:spec': { 'f:template': { 'f:env': { '.': {}, ...item } } } }),
      byHand,
      entry('homeostat', 'Update', note),
    ]);
  });

  it('goes to the updater that manages most where nobody applies', () => {
    const before = objectOf(
      entry('kubectl-set', 'Update', inTemplate('image')),
      entry('kubectl-client-side-apply', 'Update', inTemplate('name', 'args')),
    );
    expect(previousManagers(before, TEMPLATE)).toMatchObject([
      { manager: 'kubectl-client-side-apply' },
    ]);
  });

  it('leaves a field without a manager when several shared it, or none had it', () => {
    const shared = (...names: string[]) =>
      ['helm', 'kubectl'].map((name) => entry(name, 'Apply', inTemplate(...names)));
    const after = objectOf(...shared('name'), entry('homeostat', 'Update', inTemplate('image')));
    expect(handedBack(objectOf(...shared('name', 'image')), after)).toEqual(shared('name'));
    expect(handedBack(objectOf(), after)).toEqual(shared('name'));
  });

  it('names the version that it read, and leaves entries of subresources alone', () => {
    const scale = entry('homeostat', 'Update', inTemplate('x'), { subresource: 'scale' });
    const ours = entry('homeostat', 'Update', inTemplate('image'));
    expect(handBackPatch(objectOf(scale), TEMPLATE, [])).toBeNull();
    expect(handBackPatch(objectOf(scale, ours), TEMPLATE, [])).toEqual({
      metadata: { resourceVersion: '7', managedFields: [scale] },
    });
    expect(handBackPatch(objectOf(ours), TEMPLATE, [])?.metadata.managedFields).toEqual([{}]);
  });
});
