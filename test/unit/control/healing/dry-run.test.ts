// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ApiReply, ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { restart } from '../../../../src/control/healing/actions/restart/action.ts';
import type { Action } from '../../../../src/control/healing/execute/action.ts';
import { dryRunAction } from '../../../../src/control/healing/execute/admission.ts';
import { actFacts as FACTS } from '../safety/valid-input.ts';

const ask = async (reply: ApiReply, changes: Partial<Action> = {}, later = reply) => {
  const sent: ApiRequest[] = [];
  const cluster = {
    send: (request: ApiRequest) => {
      sent.push(request);
      return Promise.resolve(sent.length === 1 ? reply : later);
    },
  };
  const fact = await dryRunAction({ ...restart, ...changes }, FACTS, {
    cluster,
    clock: { wallMs: () => 5 },
  });
  return { fact, sent };
};

const refused = (status: number, retryAfterMs: number | null = null): ApiReply => ({
  kind: 'refused',
  status,
  reason: 'X',
  message: status === 429 ? "it would violate the pod's disruption budget" : 'no',
  retryAfterMs,
});

describe('rehearse', () => {
  it('sends the very request, with dryRun, uid and resourceVersion', async () => {
    const { fact, sent } = await ask({ kind: 'ok', status: 201, body: {} });
    expect(fact).toMatchObject({ kind: 'known', value: { kind: 'accepted' }, observedAtMs: 5 });
    expect(sent).toEqual([
      {
        verb: 'create',
        group: '',
        version: 'v1',
        resource: 'pods',
        namespace: 'shop',
        name: 'web-1',
        subresource: 'eviction',
        dryRun: true,
        body: {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { name: 'web-1', namespace: 'shop' },
          deleteOptions: { preconditions: { uid: 'pod-1', resourceVersion: '42' } },
        },
      },
    ]);
  });

  it.each([
    [429, { kind: 'pdbBlocked', retryAfterMs: 10_000 }],
    [403, { kind: 'denied' }],
    [404, { kind: 'targetChanged' }],
    [409, { kind: 'targetChanged' }],
    [422, { kind: 'refused', status: 422 }],
    [500, { kind: 'refused', status: 500 }],
  ])('reads %d', async (status, answer) => {
    expect((await ask(refused(status))).fact).toMatchObject({ kind: 'known', value: answer });
  });

  it('tells an API server that is busy from a budget, and a webhook from a missing right', async () => {
    const busy = { ...refused(429), message: 'Too many requests, please try again later.' };
    expect((await ask(busy as ApiReply)).fact).toMatchObject({
      kind: 'unknown',
      missing: expect.stringContaining('FlowSchema'),
    });
    const hook = { ...refused(403), message: 'admission webhook "w" denied the request: no' };
    expect((await ask(hook as ApiReply)).fact).toMatchObject({ value: { kind: 'notAdmitted' } });
  });

  it('obeys the wait that a 429 asks for', async () => {
    const { fact } = await ask(refused(429, 1_500));
    expect(fact).toMatchObject({ value: { retryAfterMs: 1_500 } });
  });

  it.each([
    { kind: 'unknown', message: 'lost' },
    { kind: 'notSent', message: 'fenced' },
  ] as const)('does not know what $kind means', async (reply) => {
    expect((await ask(reply)).fact.kind).toBe('unknown');
  });

  it.each([
    ['accepts', 429],
    ['accepts', 500],
    ['denies', 403],
  ])(
    '%s several writes when the second is answered %i: only a missing right counts',
    async (said, status) => {
      const intents: Action['intents'] = (facts) => {
        const [first] = restart.intents({ ...facts, params: {} });
        return first === undefined ? [] : [first, { ...first, seq: 1 }];
      };
      const { fact } = await ask(
        { kind: 'ok', status: 201, body: {} },
        { intents },
        refused(status),
      );
      const kind = said === 'denies' ? 'denied' : 'accepted';
      expect(fact).toMatchObject({ kind: 'known', value: { kind } });
    },
  );

  it('takes a failed test of a JSON patch for a target that has changed', async () => {
    const request: Action['request'] = (...of) => ({
      ...restart.request(...of),
      verb: 'patch',
      patchType: 'json',
    });
    expect((await ask(refused(422), { request })).fact).toMatchObject({
      value: { kind: 'targetChanged' },
    });
  });

  it('does not pass an action that has no request', async () => {
    expect(
      (await ask({ kind: 'ok', status: 201, body: {} }, { intents: () => [] })).fact.kind,
    ).toBe('unknown');
  });
});
