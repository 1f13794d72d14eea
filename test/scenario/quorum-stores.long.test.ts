// SPDX-License-Identifier: Apache-2.0
// The chart value `quorum.watchStores` with real etcd and Redis: no policy and no Collector. Its short form runs on the
// model, in test/contract/quorum/watch-stores.test.ts.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { NAMESPACE } from '../chart/helm.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { grantAccess } from '../rig/lab/databases/group.ts';
import { servedEtcd } from '../rig/lab/databases/kept/etcd.ts';
import { type DatabaseLab, deployOperator, startDatabaseLab } from '../rig/lab/databases/lab.ts';
import { clusterWrites, incidentsOf, untilSaid } from '../rig/lab/databases/operator.ts';
import { MEMBERS } from '../rig/lab/databases/pods.ts';
import { createSentinel, MASTER_NAME, SENTINEL, SERVER } from '../rig/lab/databases/sentinel.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { runCommand, runOrThrow } from '../rig/toolchain/run-command.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const PASSWORD = 'the-password';

describe.skipIf(skip !== undefined)('stores that no policy names', { concurrent: true }, () => {
  let lab: DatabaseLab;
  let operator: Promise<void>;
  beforeAll(async () => {
    lab = await startDatabaseLab();
    operator = deployOperator(lab, ['quorum.watchStores=true']);
  });
  afterAll(() => lab?.stop());

  const inNamespace = async (name: string): Promise<string> => {
    await lab.must('POST', '/api/v1/namespaces', { metadata: { name } });
    return name;
  };
  const doctorOn = async (namespace: string) => {
    const { stdout } = await runCommand(process.execPath, [
      join(import.meta.dirname, '../../src/cli/main.ts'),
      'doctor',
      '-ojson',
      `--kubeconfig=${lab.address.kubeconfigPath}`,
    ]);
    const findings: { state: string; says: string }[] = JSON.parse(stdout);
    return findings.filter(({ says }) => says.includes(`StatefulSet ${namespace}/`));
  };

  it('etcd: a cut leader gets one Incident, and no action', async ({ expect }) => {
    const store = await servedEtcd(lab, await inNamespace('keys'));
    const leader = await store.whole();
    await operator;
    await untilSaid(store, 'etcd is Healthy', ({ verdict }) => verdict === 'Healthy');
    await store.cutOff(leader);
    await untilSaid(store, 'it is Isolated', ({ verdict }) => verdict === 'Isolated');
    await waitFor('an Incident opens', async () => (await incidentsOf(store)).length > 0);
    expect(await doctorOn('keys')).toMatchObject([{ state: 'fine' }]);
    expect(await incidentsOf(store)).toMatchObject([{ spec: { detector: 'NetworkPartition' } }]);
    expect(await clusterWrites(store)).toEqual([]);
  });

  it('Redis: says that it needs a login, and is watched once it has one', async ({ expect }) => {
    const layout = { program: 'redis', announces: 'pods' } as const;
    const group = await createSentinel(lab, await inNamespace('cache'), layout);
    for (const member of MEMBERS) {
      await group.ask(member, SERVER, `CONFIG SET masterauth ${PASSWORD} requirepass ${PASSWORD}`);
      await group.ask(member, SENTINEL, `SENTINEL SET ${MASTER_NAME} auth-pass ${PASSWORD}`);
    }
    await operator;
    await untilSaid(group, 'it needs a login', ({ summary }) => summary?.includes('a login'));
    expect(await doctorOn('cache')).toContainEqual(
      expect.objectContaining({
        state: 'note',
        says: expect.stringMatching(/requires a login.*cache_cache-node_/),
      }),
    );
    await grantAccess(group.pods, { password: PASSWORD });
    // A change of the pod makes the kubelet renew its Secret at once.
    await runOrThrow(lab.programs.kubectl, [
      ...`annotate pods --all -n ${NAMESPACE} renewed=true`.split(' '),
      `--kubeconfig=${lab.address.kubeconfigPath}`,
    ]);
    await untilSaid(group, 'Redis is Healthy', ({ verdict }) => verdict === 'Healthy');
    expect([await incidentsOf(group), await clusterWrites(group)]).toEqual([[], []]);
  });
});
