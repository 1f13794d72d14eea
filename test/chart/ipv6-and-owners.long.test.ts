// SPDX-License-Identifier: Apache-2.0
// The chart on a real node that has only IPv6 addresses, as EKS can, and that admits owners as OpenShift does.
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import type { Finding } from '../../src/cli/doctor/check.ts';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { PATIENCE_MS } from '../patience.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import { deletedPods, evictions, releases } from '../rig/leaking-programs/witness.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startTutorialCluster, type TutorialCluster } from '../rig/tutorial/cluster.ts';
import { NAMESPACE } from './helm.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const OPERATOR = `system:serviceaccount:${NAMESPACE}:homeostat`;
const RELEASE = `homeostat charts/homeostat -n ${NAMESPACE} --wait`;
const OURS = '/apis/homeostat.dev/v1alpha1/namespaces/tutorial';
const PASSWORD = 'tr0ub4dor-and-3';

const POLICIES = `
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: leaks, namespace: tutorial }
spec:
  mode: Auto
  targets: [{ name: app, kind: Deployment, resourceName: leaky }]
  triggers: [{ name: leak, memoryLeak: { resolution: 1s, horizon: 10m } }]
  actions: [{ name: restart, restart: {} }]
  verify: { initialDelay: 5s, window: 15s, interval: 1s }
---
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: others, namespace: tutorial }
spec:
  targets:
    - { name: crashing, kind: Deployment, resourceName: crashing }
    - { name: silent, kind: Deployment, resourceName: silent }
  triggers: [{ name: crashes, crashLoop: {} }, { name: leak, memoryLeak: {} }]
  actions: [{ name: restart, restart: {} }]
`;

const deploy = (name: string, program: string): string =>
  `kubectl create deployment ${name} -n tutorial --image=node:26-slim -- /usr/local/bin/node -e '${program}'`;

describe.skipIf(skip !== undefined)('IPv6 only, with OwnerReferencesPermissionEnforcement', () => {
  let cluster: TutorialCluster['cluster'];
  let shell: TutorialCluster['shell'];

  const list = async <Item>(path: string): Promise<readonly Item[]> =>
    (await cluster.request<{ items: Item[] }>('GET', path)).body.items;
  const doctor = async (): Promise<readonly Finding[]> =>
    JSON.parse(await shell('kubectl homeostat doctor -o json || true'));
  const aboutOwners = async () => (await doctor()).filter(({ says }) => says.includes('podOwners'));
  const logs = () =>
    shell(`kubectl logs -n ${NAMESPACE} -l app.kubernetes.io/name=homeostat --tail=-1`);

  beforeAll(async () => {
    const plugin = '--enable-admission-plugins=OwnerReferencesPermissionEnforcement';
    ({ cluster, shell } = await startTutorialCluster('ipv6', undefined, {
      ipv6: true,
      controlPlane: { extraArgs: { 'kube-apiserver': [plugin] } },
    }));
    await cluster.importImage(await collectorImage());
    await shell(`helm install ${RELEASE} --create-namespace --set recommendedPolicy.enabled=false,readPodLogs=true
      kubectl apply -f examples/tutorial/leaky-app.yaml
      kubectl create pdb leaky -n tutorial --selector app=leaky --min-available 1
      ${deploy('silent', 'setInterval(() => 0, 1e6)')}
      echo '${POLICIES}' | kubectl apply -f -`);
  }, 25 * 60_000);

  afterAll(() => cluster?.stop());

  it('passes `helm test` without any IPv4 address', async () => {
    expect(await shell(`helm test homeostat -n ${NAMESPACE}`)).toContain('Succeeded');
    const addresses = await shell(`kubectl get nodes,pods,services,endpointslices -A \\
      -o jsonpath='{..addresses} {..podIPs} {..clusterIPs}'`);
    expect(addresses).toContain(cluster.nodeIp);
    expect(addresses).not.toMatch(/\d+\.\d+\.\d+\.\d+/);
  });

  it('has `doctor` name the missing permission until it is granted', async () => {
    const before = await aboutOwners();
    await shell(`helm upgrade ${RELEASE} --reuse-values --set rbac.podOwners=true`);
    expect([before, await aboutOwners()]).toMatchObject([[{ state: 'warning' }], []]);
  });

  it('still denies the operator a real deletion', async () => {
    await expect(
      shell(`kubectl delete pods -n tutorial -l app=silent --as ${OPERATOR}`),
    ).rejects.toThrow(/pod-owners.* denied request/);
  });

  it('hands telemetry from the standby to the leader', async () => {
    const dataPoints = [{ asDouble: 1, timeUnixNano: `${Date.now()}000000` }];
    const metrics = [{ name: 'test', gauge: { dataPoints } }];
    const body = JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] });
    const headers = { 'content-type': 'application/json' };
    await cluster.waitFor('the leader has accepted what the standby got', async () => {
      for (const pod of await list(`/api/v1/namespaces/${NAMESPACE}/pods`)) {
        const origin = `http://[${textAt(pod, 'status', 'podIP')}]`;
        await fetch(`${origin}:4318/v1/metrics`, { method: 'POST', headers, body });
        const text = await (await fetch(`${origin}:8080/metrics`)).text();
        if (/relayAnswers\.accepted"\} [1-9]/.test(text)) return true;
      }
      return false;
    });
  });

  it('quotes the masked error of a crashed container', async () => {
    // The line comes just before the exit, so only the previous log has it.
    const error = `Error: cannot connect to postgres://shop:${PASSWORD}@db:5432/shop`;
    await shell(
      deploy(
        'crashing',
        `console.log("starting"); setTimeout(() => { console.error("${error}"); process.exit(1) }, 8000)`,
      ),
    );
    const incident = await cluster.waitFor('an Incident quotes the log', async () =>
      (await list<Incident>(`${OURS}/incidents`)).find(({ status }) => status?.crashLog),
    );
    const line = incident.status?.crashLog?.line;
    expect(line).toMatch(/^Error: cannot connect to postgres:.*@db:5432/);
    const explained = await shell(
      `kubectl homeostat explain ${incident.metadata.name} -n tutorial`,
    );
    expect(explained).toContain('@db:5432');
    expect(JSON.stringify(incident) + explained + (await logs())).not.toContain(PASSWORD);
    await shell('kubectl delete deployment crashing -n tutorial');
  });

  it('heals a leak, and starts the replacement first', { timeout: 3 * PATIENCE_MS }, async () => {
    onTestFailed(async () =>
      console.log(await shell('kubectl get incidents,healingactions -A -o yaml')),
    );
    const { spec } = await cluster.waitFor(
      'a restart has succeeded',
      async () =>
        (await list<HealingAction>(`${OURS}/healingactions`)).find(
          ({ status }) => status?.phase === 'Succeeded',
        ),
      2 * PATIENCE_MS,
    );
    expect(spec.action).toMatchObject({ restart: { order: 'ReplacementFirst' } });
    const audit = await cluster.audit.read();
    const [eviction] = evictions(audit, 'tutorial');
    expect(eviction).toMatchObject({ pod: spec.target.name, by: OPERATOR });
    expect(releases(audit, 'tutorial').get(spec.target.name)).toBeLessThan(eviction?.atMs ?? 0);
    expect(deletedPods(audit, 'tutorial').join()).not.toContain(OPERATOR);
  });

  it('answers the plugin through a port-forward', async () => {
    const story = await shell('kubectl homeostat why leaky -n tutorial -o json || true');
    expect(JSON.parse(story)).toMatchObject({ missing: [] });
  });

  it('gets memory metrics from the Collector that `doctor` advises', async () => {
    const command = await cluster.waitFor('`doctor` advises a Collector', async () =>
      (await doctor())
        .flatMap(({ mend = [] }) => mend)
        .find((each) => each.includes('manifests collector')),
    );
    await shell(command);
    await shell(`kubectl wait healingpolicy/others -n tutorial --timeout=${PATIENCE_MS}ms \\
      --for='jsonpath={.status.telemetry[?(@.workload=="Deployment/silent")].resources}=Present'`);
  });
});
