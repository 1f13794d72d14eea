// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ADVANCED } from '../../../src/api/core-fields.ts';
import { customResourceDefinition } from '../../../src/api/crd.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { NO_EFFECT, noEffect } from '../../../src/cli/doctor/no-effect.ts';
import { flagOf, SETTINGS } from '../../../src/operator/config.ts';
import { registeredKinds } from '../../../tools/generate/registered.ts';
import { fieldRows } from '../../../tools/generate/schema-rows.ts';
import { textOf } from '../../docs/markdown.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const saysSo = (text: string): boolean => text.replace(ADVANCED, '').startsWith('No effect.');
const listed = (place: keyof typeof NO_EFFECT) => Object.keys(NO_EFFECT[place]).toSorted();

// A HealingAction has a copy of its step.
const KINDS = registeredKinds().filter(({ kind }) => kind !== 'HealingAction');

it.each(KINDS.map((kind) => [kind.kind, kind] as const))(
  'lists exactly the fields of %s that say that they have no effect',
  (name, kind) => {
    const { spec } =
      customResourceDefinition(kind).spec.versions[0]!.schema.openAPIV3Schema.properties;
    const rows = fieldRows(spec, 'spec').filter(({ meaning }) => saysSo(meaning));
    expect(rows.map(({ path }) => path.slice('spec.'.length)).toSorted()).toEqual(
      name.endsWith('HealingPolicy') ? listed('policy') : [],
    );
    // The API server would store a default, and the user would be blamed for it.
    expect(rows.filter((row) => row.default !== undefined)).toEqual([]);
  },
);

it('lists exactly the chart values and flags that say so', () => {
  const values = fieldRows(JSON.parse(textOf('charts/homeostat/values.schema.json')), '');
  expect(
    values.flatMap(({ path, meaning }) => (saysSo(meaning) ? path.slice(1) : [])).toSorted(),
  ).toEqual(listed('value'));
  const settings = Object.keys(SETTINGS) as (keyof typeof SETTINGS)[];
  expect(settings.filter((name) => saysSo(SETTINGS[name].help)).map(flagOf)).toEqual(
    listed('flag').map((flag) => `--${flag}`),
  );
});

const findingsIn = (...objects: readonly Canned[]) => {
  const cluster = new Cluster(Object(new CannedTransport(objects)), { namespace: '', server: '' });
  return noEffect({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};

const policy = (name: string, spec: object) => ({
  in: 'clusterhealingpolicies',
  object: { metadata: { name }, spec },
});

it.each(listed('policy'))('names the policy that sets %s, even to false', async (path) => {
  const [list = '', field = ''] = path.split('[].');
  const item = field.split('.').reduceRight<unknown>((value, key) => ({ [key]: value }), false);
  expect(await findingsIn(policy('mine', { [list]: [{}, item] }))).toEqual([
    { state: 'warning', says: expect.stringContaining(`mine: \`spec.${path}\``) },
  ]);
});

it('finds nothing in the recommended policy', async () => {
  const { spec } = parse(textOf('examples/policies/recommended.yaml'));
  expect(await findingsIn(policy('recommended', spec))).toEqual([]);
});

it('warns of a flag, and still exits with 0', async () => {
  const object = {
    metadata: { name: 'operator', namespace: 'homeostat-system' },
    spec: { containers: [{ args: ['--quote-crash-logs=true'] }] },
  };
  const refusal = { path: /^(?!.*(\/pods$|metrics\.k8s\.io))/, code: 403, message: 'forbidden' };
  const transport = new CannedTransport([{ in: 'pods', object }], [refusal]);
  const { code, out } = await say(transport, ['doctor', '-o', 'json']);
  expect(JSON.parse(out)).toContainEqual({
    state: 'warning',
    says: expect.stringContaining('--quote-crash-logs'),
  });
  expect(code).toBe(0);
});
