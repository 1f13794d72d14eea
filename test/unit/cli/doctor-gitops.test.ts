// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { gitops } from '../../../src/cli/doctor/gitops.ts';
import { checks } from '../../../src/cli/doctor/index.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const crd = (name: string, version: string, part: string, field: string) => {
  const openAPIV3Schema = { properties: { [part]: { properties: { [field]: {} } } } };
  const versions = [{ name: version, served: true, schema: { openAPIV3Schema } }];
  return { in: 'customresourcedefinitions', object: { metadata: { name }, spec: { versions } } };
};
const KUSTOMIZATIONS = 'kustomizations.kustomize.toolkit.fluxcd.io';
const RECENT = crd(KUSTOMIZATIONS, 'v1', 'status', 'history');

it.each([
  [[], []],
  [
    [RECENT, crd('applications.argoproj.io', 'v1alpha1', 'spec', 'sources')],
    ['fine', 'fine'],
  ],
  [[crd(KUSTOMIZATIONS, 'v1', 'status', 'inventory')], ['warning']],
  [
    [RECENT, crd('helmreleases.helm.toolkit.fluxcd.io', 'v2beta2', 'status', 'history')],
    ['warning'],
  ],
  [[crd('applications.argoproj.io', 'v1alpha1', 'spec', 'source')], ['warning']],
])('doctor checks the versions of Flux and Argo CD, case %#', async (objects, states) => {
  const transport = new CannedTransport(objects) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'shop', server: '' });
  const findings = await gitops({ cluster, operator: 'homeostat-system', program: 'homeostat' });
  expect([checks.includes(gitops), findings.map(({ state }) => state)]).toEqual([true, states]);
});

it.each(['FixRecognizable', 'Suspendable'])('doctor repeats the condition %s', async (type) => {
  const conditions = [{ type, status: 'False', message: 'shop.git' }];
  const object = { metadata: { namespace: 'shop', name: 'heal' }, status: { conditions } };
  const transport = new CannedTransport([{ in: 'healingpolicies', object }]);
  expect(JSON.parse((await say(transport, ['doctor', '-ojson'])).out)).toContainEqual({
    state: 'warning',
    says: expect.stringMatching(/shop\/heal.*shop\.git/),
  });
});
