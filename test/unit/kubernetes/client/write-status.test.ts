// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import {
  isSameStatus,
  policyResource,
  writeStatus,
} from '../../../../src/kubernetes/client/write-status.ts';
import { policy } from '../../control/safety/valid-input.ts';

describe('isSameStatus', () => {
  it.each([
    [
      { a: 1, b: [{ c: 'x', d: null }] },
      { b: [{ d: null, c: 'x' }], a: 1 },
    ],
    [{ a: 1, b: undefined }, { a: 1 }],
    [{ a: 1 }, { a: 1, b: undefined }],
    [{}, {}],
  ])('holds for %j and %j', (a, b) => {
    expect(isSameStatus(a, b)).toBe(true);
  });

  it.each([
    [{ a: 1 }, { a: 2 }],
    [{ a: 1 }, { a: 1, b: false }],
    [{ a: 1, b: 0 }, { a: 1 }],
    [{ a: [1, 2] }, { a: [2, 1] }],
    [{ a: [1] }, { a: [1, 2] }],
    [{ a: [] }, { a: {} }],
    [{ a: null }, { a: {} }],
    [{ a: null }, {}],
    [undefined, {}],
  ])('does not hold for %j and %j', (a, b) => {
    expect(isSameStatus(a, b)).toBe(false);
    expect(isSameStatus(b, a)).toBe(false);
  });
});

describe('writeStatus', () => {
  it.each([
    ['healingpolicies', 'shop'],
    ['clusterhealingpolicies', undefined],
  ])('finds a policy of %s where it is', async (resource, namespace) => {
    const object = { metadata: { ...policy().metadata, namespace: namespace ?? '' } };
    const sent: ApiRequest[] = [];
    const send = async (request: ApiRequest) => {
      sent.push(request);
      return { kind: 'ok', status: 200, body: {} } as const;
    };
    await writeStatus({ send }, policyResource(object), object, {});
    expect(sent.map((each) => [each.resource, each.namespace])).toEqual([[resource, namespace]]);
  });
});
