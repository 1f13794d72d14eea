// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  admissionPlace,
  admissionSpecs,
  checkAdmissionPolicy,
} from '../../../../../src/control/change/approval/admission-policy.ts';

const PLACE = admissionPlace('homeostat-system', 'homeostat');
const { policy, binding } = admissionSpecs(PLACE);
const CREATED = '2026-03-01T12:00:00Z';
const LEARNT_MS = 10_000;

const stored = (spec: object, metadata: object = {}) => ({
  metadata: { name: PLACE.name, creationTimestamp: CREATED, generation: 1, ...metadata },
  spec,
});
const judged = (found: { policy?: unknown; binding?: unknown } = {}) =>
  checkAdmissionPolicy(PLACE, { policy: stored(policy), binding: stored(binding), ...found });
const since = (time: string) => ({ kind: 'inForce', sinceMs: Date.parse(time) + LEARNT_MS });

describe('checkAdmissionPolicy', () => {
  it('counts from when the API servers have heard of it, whatever the order of keys', () => {
    expect(judged()).toEqual(since(CREATED));
    const turned = Object.fromEntries(Object.entries(policy).reverse());
    expect(judged({ policy: stored(turned) })).toEqual(since(CREATED));
  });

  it('counts anew after an edit, also one that was taken back, but not after a status', () => {
    const edit = { manager: 'kubectl', time: '2026-03-01T13:00:00Z' };
    const status = { subresource: 'status', time: '2026-03-01T14:00:00Z' };
    const edited = { generation: 3, managedFields: [edit, status] };
    expect(judged({ binding: stored(binding, edited) })).toEqual(since(edit.time));
    expect(judged({ policy: stored(policy, edited) })).toEqual(since(edit.time));
  });

  it('needs no time of an apply that only took over a spec that was never changed', () => {
    const managedFields = [{ manager: 'kubectl', operation: 'Apply' }];
    const at = (generation: number) =>
      judged({ policy: stored(policy, { generation, managedFields }) });
    expect(at(1)).toEqual(since(CREATED));
    expect(at(2)).toMatchObject({ kind: 'notInForce' });
  });

  it.each([
    ['there is no policy', { policy: null }, 'ValidatingAdmissionPolicy'],
    ['there is no binding', { binding: null }, 'ValidatingAdmissionPolicyBinding'],
    [
      'the binding only warns',
      { binding: stored({ ...binding, validationActions: ['Warn'] }) },
      'differs from the one that the chart installs',
    ],
    [
      'the binding leaves namespaces out',
      { binding: stored({ ...binding, matchResources: { namespaceSelector: {} } }) },
      'differs from the one that the chart installs',
    ],
    [
      'a rule is missing',
      { policy: stored({ ...policy, validations: policy.validations.slice(1) }) },
      'differs from the one that the chart installs',
    ],
    [
      'it was edited and its history was taken away',
      { policy: stored(policy, { generation: 2 }) },
      'the time of the last change',
    ],
  ])('counts nothing when %s', (_, found, problem) => {
    expect(judged(found)).toEqual({
      kind: 'notInForce',
      problem: expect.stringContaining(problem),
    });
  });
});
