// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { customResourceDefinition } from '../../../src/api/crd.ts';
import { kinds as definedKinds } from '../../../src/api/kinds.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { kinds } from '../../../src/cli/doctor/kinds.ts';
import { registered } from '../../../src/control/registered.ts';
import { CannedTransport } from './canned-cluster.ts';

const CURRENT = definedKinds(registered).map(customResourceDefinition);
type Crd = (typeof CURRENT)[number];
const edited = (from: string, to: string): Crd[] =>
  JSON.parse(JSON.stringify(CURRENT).replace(from, to));

const without = (field: string): Crd[] =>
  JSON.parse(JSON.stringify(CURRENT, (key, value) => (key === field ? undefined : value)));

const check = (crds: readonly Crd[]) => {
  const transport: unknown = new CannedTransport(
    crds.map((object) => ({ in: 'customresourcedefinitions', object })),
  );
  const cluster = new Cluster(transport as Cluster['transport'], { namespace: '', server: '' });
  return kinds({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};

it('accepts the CRDs of this version', async () => {
  expect(await check(CURRENT)).toMatchObject([{ state: 'fine' }]);
});

it('fails newer CRDs, without a command that would downgrade them', async () => {
  expect(await check(edited('"outcomeDoubt":', '"later":{},"outcomeDoubt":'))).toEqual([
    { state: 'problem', says: expect.stringContaining('.later') },
  ]);
});

it.each([
  ['spec.actions[].rollback.unreadConfigMaps', without('unreadConfigMaps')],
  ['status.outcome=GoneByItself', edited('"GoneByItself",', '')],
  ['TrackRecord', CURRENT.filter(({ spec }) => spec.names.kind !== 'TrackRecord')],
])('fails outdated CRDs, and names %s', async (name, crds) => {
  expect(await check(crds)).toEqual([
    {
      state: 'problem',
      says: expect.stringContaining(name),
      mend: [expect.stringContaining('manifests kinds')],
    },
  ]);
});
