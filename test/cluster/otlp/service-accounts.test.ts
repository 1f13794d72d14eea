// SPDX-License-Identifier: Apache-2.0
// Tokens of ServiceAccounts as a real API server makes them, against a running operator that has the
// rights of the chart and no more: they are checked with the keys that it reads there.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { type MountedSecret, mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { apply, namespaceObject, OPERATOR, operatorObjects } from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const LIST = `
serviceAccounts: { audience: homeostat, namespaces: [shop] }
senders: [{ name: node-collector, namespaces: "*", serviceAccount: node-agents/node-collector }]
`;
const ACCOUNTS = [
  ['shop', 'web'],
  ['node-agents', 'node-collector'],
  ['node-agents', 'other'],
] as const;

let cluster: ControlPlane;
let secret: MountedSecret;
let operator: OperatorProcess;

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, ['shop', 'node-agents', 'op'].map(namespaceObject));
  await apply(cluster, [
    ...operatorObjects({ namespace: 'op', watches: 'shop' }),
    ...ACCOUNTS.map(([namespace, name]) => ({
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { namespace, name },
    })),
  ]);
  secret = await mountSecret({ 'senders.yaml': LIST });
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: 'op', name: OPERATOR },
    }),
    namespace: 'op',
    args: ['--watch-namespaces=shop', `--otlp-senders=${secret.path('senders.yaml')}`],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  // With no right of its own for that: every ServiceAccount may read them.
  await cluster.waitFor('the operator has the keys', async () => {
    const { body } = await operator.page('/metrics');
    return /counter="receiver\.senders\.keys\.known"\} 1$/m.test(body);
  });
}, 20 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await secret?.remove();
});

/** Asks for a token as the kubelet does for a pod; without an audience it is one for the API server. */
const tokenOf = async (
  [namespace, name]: (typeof ACCOUNTS)[number],
  audiences: readonly string[] = ['homeostat'],
): Promise<string> => {
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
  const request = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec: { audiences, expirationSeconds: 600 },
  };
  const { body } = await cluster.request<{ status?: { token?: string } }>('POST', path, request);
  return body.status?.token ?? '';
};

const answerTo = async (token: string) => {
  const headers = { ...PROTOBUF, authorization: `Bearer ${token}` };
  const body = sampleBytes('metrics', Date.now());
  const answer = await send(operator.ports.http, { headers, body });
  return {
    status: answer.status,
    message: answer.status === 200 ? '' : statusOf(answer)['message'],
  };
};

describe('a token of a ServiceAccount', () => {
  it('is accepted with our audience, from an account of its namespace and from one on the list', async () => {
    for (const account of [ACCOUNTS[0], ACCOUNTS[1]]) {
      const token = await tokenOf(account);
      await cluster.waitFor('it is accepted', async () => (await answerTo(token)).status === 200);
    }
  });

  it('is refused with another audience, and from an account that may not send', async () => {
    const audience = { status: 401, message: 'the ServiceAccount token is for another audience' };
    expect(await answerTo(await tokenOf(ACCOUNTS[0], ['other']))).toEqual(audience);
    expect(await answerTo(await tokenOf(ACCOUNTS[0], []))).toEqual(audience);
    const unlisted = { status: 401, message: 'the ServiceAccount is not an allowed sender' };
    expect(await answerTo(await tokenOf(ACCOUNTS[2]))).toEqual(unlisted);
  });
});
