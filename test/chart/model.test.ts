// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { readConfig } from '../../src/operator/config.ts';
import { template } from './helm.ts';

const URL = 'model.url=http://llama.ai/v1';
const VALUES = 'model.name=big,model.existingSecret=llama-token,model.dailyCalls=7';

const render = (...values: readonly string[]) =>
  template(['--set', ['crds.enabled=false', ...values].join()]);

it('passes the model, mounts its token and grants its reads', async () => {
  const { stdout } = await render(VALUES, URL, 'model.timeout=30s');
  const all = parseAllDocuments(stdout).map((each) => each.toJS());
  const pod = all.find((each) => each?.kind === 'Deployment').spec.template.spec;
  expect(readConfig(pod.containers[0].args, {})).toMatchObject({
    modelUrl: 'http://llama.ai/v1',
    modelName: 'big',
    modelTokenFile: '/etc/homeostat/model/token',
    modelDailyCalls: 7,
    modelTimeout: 30_000,
  });
  expect(pod).toMatchObject({
    containers: [{ volumeMounts: [{ mountPath: '/etc/homeostat/model' }] }],
    volumes: [{ secret: { secretName: 'llama-token', items: [{ key: 'token' }] } }],
  });
  expect(
    all.find((each) => each?.metadata.name.endsWith('-homeostat') && each.rules).rules,
  ).toContainEqual({
    apiGroups: ['discovery.k8s.io'],
    resources: ['endpointslices'],
    verbs: ['list'],
  });
});

it('does none of that without `model.url`', async () => {
  const { code, stdout } = await render(VALUES);
  expect(code).toBe(0);
  expect(stdout).not.toMatch(/--model|llama-token|The case file for the model/);
});

it.each([
  [URL, 'model.name'],
  ['model.timeout=6m', 'model.timeout'],
])('refuses %s', async (values, named) => {
  expect((await render(values)).stderr).toContain(named);
});
