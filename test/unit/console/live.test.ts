// SPDX-License-Identifier: Apache-2.0
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { liveBackend } from '../../../src/cli/ui/live.ts';
import { grantCommand } from '../../../src/cli/ui/remedies.ts';
import { readView } from '../../../src/console/screens.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { CannedTransport } from '../cli/canned-cluster.ts';

const USER = {
  '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
    status: { userInfo: { username: 'alice' } },
  },
};

it.each([
  ['Unreachable', /./, 0, 'kubectl cluster-info'],
  ['Unauthenticated', /./, 401, 'kubectl auth whoami'],
  ['NotInstalled', /homeostat\.dev/, 404, 'doctor'],
  ['Forbidden', /homeostat\.dev/, 403, '--user=alice'],
])('shows every screen with a remedy if the cluster is %s', async (reason, path, code, command) => {
  const refuse = () =>
    Promise.reject(new ApiError({ code: 403, reason: '', message: 'no', sent: 'yes' }));
  const canned = new CannedTransport([], [{ path, code, message: 'refused' }], USER);
  const transport = Object.assign(canned, { watch: refuse, forward: refuse });
  const cluster = new Cluster(transport, { namespace: 'shop', server: '' });
  const backend = liveBackend(cluster, { ...SETTINGS, operatorUrl: null });
  onTestFinished(() => backend.close());
  const source = { reader: backend.reader({}), settings: backend.settings };
  const id = { namespace: 'shop', kind: 'Deployment', name: 'web' };
  const missing = { reason, command: expect.stringContaining(command) };
  expect(await readView('overview', {}, source)).toMatchObject({
    headline: { health: 'unknown' },
    broken: { missing },
  });
  expect(await readView('session', {}, source)).toMatchObject({ openIncidents: null });
  expect(await readView('incident', id, source)).toMatchObject({ incident: { missing } });
  expect(await readView('approvals', {}, source)).toMatchObject({ pending: { missing } });
  expect(await readView('policies', {}, source)).toMatchObject({ policies: { missing } });
  expect(await readView('quorum', {}, source)).toMatchObject({ groups: { missing } });
  expect((await readView('map', {}, source)).map.missing).toBeDefined();
  expect((await readView('workload', id, source)).memory.missing).toBeDefined();
  const paused = await backend.writers?.pause({ target: { scope: 'policy', ...id } });
  expect([paused?.outcome, canned.written]).toEqual(['refused', []]);
});

it('quotes a user name in the command that an administrator would paste', () => {
  const command = grantCommand(
    { verbs: 'patch', type: BUILT_IN.namespaces, namespace: 'shop' },
    "o'neil; id",
  );
  expect(command).toMatch(/ --user='o'\\''neil; id'$/);
});
