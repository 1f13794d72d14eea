// SPDX-License-Identifier: Apache-2.0
// What helm makes of the chart, without a cluster. Renew the goldens with
// `npx vitest run --project chart test/chart/render.test.ts -u` and read the difference.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { MODES } from '../../src/api/healing-policy.ts';
import { LOG_LEVELS } from '../../src/base/instrumentation/log.ts';
import { VERSION } from '../../src/base/version.ts';
import {
  admissionPlace,
  admissionSpecs,
} from '../../src/control/change/approval/admission-policy.ts';
import { at } from '../../src/kubernetes/objects/raw-json.ts';
import { flagOf, readConfig, SETTINGS } from '../../src/operator/config.ts';
import { chartValues } from '../../tools/generate/chart-readme.ts';
import { RECOMMENDED_POLICY } from '../../tools/generate/recommended-policy.ts';
import { CHART, helm, template } from './helm.ts';

interface Rendered {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly annotations?: Record<string, string> };
  readonly spec: {
    readonly selector?: object;
    readonly template: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> };
      readonly spec: {
        readonly containers: readonly {
          readonly args: readonly string[];
          readonly ports: readonly object[];
        }[];
      };
    };
  };
}

const VALUES = chartValues(await readFile(join(CHART, 'values.yaml'), 'utf8'));
const valuesFile = (name: string): string => join(import.meta.dirname, 'values', `${name}.yaml`);

/** Most of every rendering is the same CustomResourceDefinitions, which take a second to parse. */
const parsed = new Map<string, Rendered | null>();
const parseOnce = (text: string): Rendered | null => {
  if (!parsed.has(text)) parsed.set(text, parse(text));
  return parsed.get(text) ?? null;
};

const objects = async (args: readonly string[]): Promise<readonly Rendered[]> => {
  const { code, stdout, stderr } = await template(args);
  expect(code, stderr).toBe(0);
  return stdout
    .split(/^---\n/m)
    .map(parseOnce)
    .filter((object) => object !== null);
};

describe('the chart', () => {
  const ofRevert = async (values: string) =>
    (await objects(['--set', values])).filter(({ metadata }) => metadata.name.endsWith('-revert'));

  it('grants `revert` nothing by default, and only the listed kinds and namespaces', async () => {
    expect(await ofRevert('revert.kinds={Service}')).toEqual([]);
    const all = await ofRevert('revert.enabled=true,revert.kinds={Service},revert.namespaces={a}');
    expect(all).toMatchObject([
      { kind: 'Secret' },
      { kind: 'ClusterRole' },
      { kind: 'RoleBinding', metadata: { namespace: 'a' } },
    ]);
    const rules = at(all[1], 'rules') as { resources: string[] }[];
    expect(new Set(rules.flatMap(({ resources }) => resources))).toEqual(
      new Set(['services', 'incidents']),
    );
  });

  it('renders `offerFixes` as mode Approve and its permissions', async () => {
    expect(await objects(['--set=offerFixes=true'])).toEqual(
      await objects([
        '--set=recommendedPolicy.mode=Approve,rbac.rollback=true,revert.enabled=true',
        '--set=revert.kinds={ConfigMap,Service,Deployment,StatefulSet,Ingress,HTTPRoute,HorizontalPodAutoscaler}',
      ]),
    );
  });

  it.each([
    ['revert.enabled=true', []],
    ['offerFixes=true', ['horizontalpodautoscalers', 'httproutes', 'ingresses']],
    ['offerFixes=true,revert.offerRoutes=false', []],
    ['offerFixes=true,revert.kinds={Service}', []],
    ['revert.enabled=true,revert.kinds={Ingress}', ['ingresses']],
  ])('with %s lets `revert` write these routes and autoscalers: %j', async (values, expected) => {
    const rules = at((await ofRevert(values))[1], 'rules') as { resources: string[] }[];
    const resources = rules.flatMap((each) => each.resources);
    expect(resources.filter((each) => /ingress|route|autoscaler/.test(each)).sort()).toEqual(
      expected,
    );
  });

  it('accepts the values that have no effect', async () => {
    const values =
      'recommendedPolicy.version=1,queries.restricted=false,quoteCrashLogs=true,actOnAllRequestSources=true';
    expect(await objects(['--set', values])).toEqual(await objects([]));
  });

  it('by default restricts queries, watches stores, and reads no logs', async () => {
    const all = await objects([]);
    const pod = all.find(({ kind }) => kind === 'Deployment')?.spec.template.spec;
    expect(readConfig(pod?.containers[0]?.args ?? [], {})).toMatchObject({
      queryAddress: { host: '127.0.0.1' },
      watchStores: true,
      readPodLogs: false,
    });
    const readingLogs = all.filter(
      (each) => each.kind === 'ClusterRole' && JSON.stringify(each).includes('pods/log'),
    );
    // The role for agents, which nothing binds or aggregates.
    expect(readingLogs.map(({ metadata }) => metadata.name)).toEqual([
      'homeostat-system-homeostat-proposer',
    ]);
    expect(JSON.stringify(all).match(/-proposer"/g)).toHaveLength(1);
    expect(JSON.stringify(readingLogs)).not.toContain('aggregate');
  });

  it.each([
    ['offerFixes=true', [true, false]],
    ['readPodLogs=true', [true, true]],
  ])('with %s may read logs, and quotes them: %s', async (value, expected) => {
    const text = JSON.stringify(await objects(['--set', value]));
    const parts = ['pods/log', `${flagOf('readPodLogs')}=true`];
    expect(parts.map((each) => text.includes(each))).toEqual(expected);
  });

  it('passes `declaredMetrics` as the operator reads them', async () => {
    const all = await objects([
      '--set-json',
      'declaredMetrics.api_total={"type":"counter","statusLabel":"code"}',
    ]);
    const pod = all.find(({ kind }) => kind === 'Deployment')?.spec.template.spec;
    const flags = pod?.containers[0]?.args.filter((each) =>
      each.startsWith(flagOf('declaredMetrics')),
    );
    expect(readConfig(flags ?? [], {}).declaredMetrics).toMatchObject([{ name: 'api_total' }]);
  });

  it('mounts the Secret of `quorum.existingSecret` where the operator is told to read it', async () => {
    const all = await objects(['--set', 'quorum.existingSecret=etcd-access']);
    const pod = all.find(({ kind }) => kind === 'Deployment')?.spec.template.spec;
    const mountPath = pod?.containers[0]?.args
      .find((each) => each.startsWith(`${flagOf('quorumAccess')}=`))
      ?.split('=')[1];
    const having = (fields: object) =>
      expect.arrayContaining([expect.objectContaining({ name: 'quorum', ...fields })]);
    expect(pod).toMatchObject({
      containers: [{ volumeMounts: having({ mountPath, readOnly: true }) }],
      volumes: having({ secret: expect.objectContaining({ secretName: 'etcd-access' }) }),
    });
  });

  it('passes the Git repositories, and grants reads in `gitops.namespaces`', async () => {
    const values = 'gitops.existingSecret=git,gitops.argocd.namespace=cd,gitops.namespaces={cd}';
    const all = await objects(['--set', `${values},watchNamespaces={shop}`]);
    const mountPath = '/etc/homeostat/git';
    const args = [
      `${flagOf('gitRepositories')}=${mountPath}/repositories.yaml`,
      `${flagOf('argocdNamespace')}=cd`,
    ];
    expect(all.find(({ kind }) => kind === 'Deployment')?.spec.template.spec).toMatchObject({
      containers: [{ args: expect.arrayContaining(args), volumeMounts: [{ mountPath }] }],
      volumes: [{ secret: { secretName: 'git' } }],
    });
    expect(all.filter(({ metadata }) => metadata.name.endsWith('-gitops'))).toMatchObject([
      { kind: 'Role', metadata: { namespace: 'cd' }, rules: Array(6).fill({ verbs: ['get'] }) },
      { kind: 'RoleBinding', metadata: { namespace: 'cd' } },
    ]);
  });

  it.each([
    ['rbac.rollback=false', false],
    ['rbac.configMaps=true', true],
    ['rbac.rollback=true', true],
  ])('with %s lets ConfigMaps be read: %s', async (values, isGranted) => {
    const rule = '"resources":["configmaps"],"verbs":["get"]';
    expect(JSON.stringify(await objects(['--set', values])).includes(rule)).toBe(isGranted);
  });

  it('has the recommended policy in DryRun, as a plain object, unless it is turned off', async () => {
    const { spec } = parse(await readFile(RECOMMENDED_POLICY.path, 'utf8'));
    const policies = async (...values: readonly string[]) =>
      (await objects(['--set', ['crds.enabled=false', ...values].join()]))
        .filter(({ kind }) => kind.endsWith('HealingPolicy'))
        .map(({ kind, metadata, spec: own }) => [kind, metadata.annotations, own]);
    const scope = { namespaceSelector: {}, watchKubeSystem: true };
    expect(await policies()).toEqual([
      ['ClusterHealingPolicy', undefined, { ...spec, mode: 'DryRun', ...scope }],
    ]);
    expect(await policies('recommendedPolicy.enabled=false')).toEqual([]);
    const values =
      'recommendedPolicy.mode=Approve,recommendedPolicy.excludeNamespaces={b},watchNamespaces={a,b}';
    expect(await policies(values)).toEqual([
      ['HealingPolicy', undefined, { ...spec, mode: 'Approve', priority: -1000 }],
    ]);
  });

  it('has nothing that helm lint complains of', async () => {
    const { code, stdout, stderr } = await helm(['lint', CHART, '--strict']);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).not.toMatch(/\[(WARNING|ERROR)\]/);
  });

  it.each(['namespaced', 'outside', 'everything'])(
    'renders values/%s.yaml as ever',
    async (name) => {
      const { code, stdout, stderr } = await template(['-f', valuesFile(name)]);
      expect(code, stderr).toBe(0);
      await expect(stdout).toMatchFileSnapshot(join('golden', `${name}.golden`));
    },
  );

  it('renders or names the value when a block has nothing below it', async () => {
    const blocks = [...new Set(VALUES.map(({ path }) => path.split('.').slice(0, -1).join('.')))];
    const groups = [...blocks, 'otlp', 'metrics'].filter((path) => path !== '');
    expect(groups.length).toBeGreaterThan(10);
    await Promise.all(
      groups.map(async (path) => {
        const { code, stderr } = await template(['--set', `${path}=null`]);
        if (code !== 0)
          expect(stderr).toMatch(new RegExp(`missing propert.*'${path.split('.').at(-1)}'`));
      }),
    );
  });

  it('gives a pod each label once, and keeps those that it is selected by', async () => {
    const own = ['part-of=shop', 'instance=other', 'component=healer'];
    const sets = own.map((each) => `podLabels.app\\.kubernetes\\.io/${each}`).join(',');
    const rendered = await objects(['--set-string', sets]);
    const deployment = rendered.find(({ kind }) => kind === 'Deployment');
    expect(deployment?.spec.template.metadata.labels).toMatchObject({
      'app.kubernetes.io/part-of': 'shop',
      'app.kubernetes.io/instance': 'homeostat',
      'app.kubernetes.io/component': 'healer',
    });
  });

  it('gives a ServiceMonitor each label once', async () => {
    const monitor = 'metrics.serviceMonitor';
    const label = `${monitor}.labels.app\\.kubernetes\\.io/part-of=shop`;
    const { stdout } = await template(['--set', `${monitor}.enabled=true,${label}`]);
    const text = stdout.split('\n---\n').find((each) => each.includes('kind: ServiceMonitor'));
    expect(text?.match(/part-of: .*/g)).toEqual(['part-of: shop']);
  });

  it('names the variable whose value is a number, before anything is installed', async () => {
    const { code, stderr } = await template(['--set', 'extraEnv[0].name=A,extraEnv[0].value=1']);
    expect(code).not.toBe(0);
    expect(stderr).toContain('/extraEnv/0/value');
  });

  it.each(['amazon', 'google'])(
    'runs a restricted sidecar where the example for %s queries',
    async (name) => {
      const file = join(import.meta.dirname, `../../examples/prometheus/${name}-values.yaml`);
      const deployment = (await objects(['-f', file])).find(({ kind }) => kind === 'Deployment');
      const [own, sidecar] = deployment?.spec.template.spec.containers ?? [];
      const url = own?.args.find((each) => each.startsWith('--prometheus-url='))?.split('=')[1];
      expect(sidecar?.args.map((each) => each.split('=')[1])).toContain(new URL(url ?? '').host);
      expect(at(sidecar, 'securityContext')).toEqual(at(own, 'securityContext'));
    },
  );

  it('leaves the choice of the user to OpenShift, and to whoever wants it', async () => {
    const idsWith = async (...args: readonly string[]): Promise<readonly string[]> => {
      const { stdout } = await template(args);
      return [...stdout.matchAll(/runAs(?:User|Group): .*/g)].map(([line]) => line);
    };
    expect(await idsWith()).toContain('runAsUser: 65532');
    expect(await idsWith('--api-versions', 'security.openshift.io/v1')).toEqual([]);
    const none = ['runAsUser', 'runAsGroup'].map((id) => `podSecurityContext.${id}=null`);
    expect(await idsWith('--set', none.join(','))).toEqual([]);
    expect(await idsWith('--set', 'podSecurityContext=null')).toEqual([]);
  });

  it('has the versions of the build', async () => {
    const chart = parse(await readFile(join(CHART, 'Chart.yaml'), 'utf8'));
    expect(chart).toMatchObject({ version: VERSION, appVersion: VERSION });
    const project = await readFile(join(CHART, '../../package.json'), 'utf8');
    expect(JSON.parse(project)).toMatchObject({ version: VERSION });
  });

  it('gives the operator only flags that it knows', async () => {
    const rendered = await objects(['-f', valuesFile('everything')]);
    const deployment = rendered.find(({ kind }) => kind === 'Deployment');
    const known = (Object.keys(SETTINGS) as (keyof typeof SETTINGS)[]).map(flagOf);
    const flags = deployment?.spec.template.spec.containers[0]?.args.map(
      (arg) => arg.split('=')[0] as string,
    );
    expect(flags?.length).toBeGreaterThan(8);
    expect(known).toEqual(expect.arrayContaining(flags ?? []));
  });

  it('proves who approves by the policy that the operator looks for', async () => {
    const rendered = await objects(['-n', 'elsewhere']);
    const place = admissionPlace('elsewhere', 'homeostat');
    const { policy, binding } = admissionSpecs(place);
    const proofs = rendered.filter(({ metadata }) => metadata.name === place.name);
    expect(proofs.map(({ kind, spec }) => [kind, spec])).toEqual([
      ['ValidatingAdmissionPolicy', policy],
      ['ValidatingAdmissionPolicyBinding', binding],
    ]);
  });

  it('sends telemetry to every pod that is Ready, and lets pods reach each other', async () => {
    const rendered = await objects([]);
    const service = rendered.find(
      ({ kind, metadata }) => kind === 'Service' && metadata.name === 'homeostat',
    );
    const deployment = rendered.find(({ kind }) => kind === 'Deployment');
    // Exactly the labels by which the Deployment knows its pods: no label that only one of them has.
    expect(deployment?.spec.selector).toEqual({ matchLabels: service?.spec.selector });
    const ports = deployment?.spec.template.spec.containers[0]?.ports;
    const { port } = readConfig([], {}).peerAddress;
    expect(ports).toContainEqual({ name: 'peer', containerPort: port });
  });

  it('keeps its CustomResourceDefinitions, and leaves them out when told', async () => {
    const definitions = (await objects([])).filter(
      ({ kind }) => kind === 'CustomResourceDefinition',
    );
    expect(definitions.map(({ metadata }) => metadata.name)).toEqual([
      'clusterhealingpolicies.homeostat.dev',
      'healingactions.homeostat.dev',
      'healingapprovals.homeostat.dev',
      'healingpolicies.homeostat.dev',
      'healingproposals.homeostat.dev',
      'incidents.homeostat.dev',
      'invariantspecs.homeostat.dev',
      'quorumgroups.homeostat.dev',
      'releaseverdicts.homeostat.dev',
      'replicaholds.homeostat.dev',
      'trackrecords.homeostat.dev',
    ]);
    for (const { metadata } of definitions) {
      expect(metadata.annotations).toEqual({ 'helm.sh/resource-policy': 'keep' });
    }
    const without = await objects(['--set', 'crds.enabled=false']);
    expect(without.map(({ kind }) => kind)).not.toContain('CustomResourceDefinition');
  });

  it('needs no cluster to render: two renderings are equal', async () => {
    const [first, second] = await Promise.all([template([]), template([])]);
    expect(first.stdout).toBe(second.stdout);
    expect(first.stdout).not.toBe('');
  });
});

describe('values', () => {
  interface Schema {
    readonly properties?: Readonly<Record<string, Schema>>;
    readonly description?: string;
    readonly additionalProperties?: unknown;
    readonly enum?: readonly string[];
  }

  const readSchema = async (): Promise<Schema> =>
    JSON.parse(await readFile(join(CHART, 'values.schema.json'), 'utf8')) as Schema;

  it('are all in the schema, and the schema has no others', async () => {
    const documented = VALUES.map(({ path }) => path);
    const leaves = (schema: Schema, path: string): readonly string[] =>
      schema.properties === undefined || documented.includes(path)
        ? [path]
        : Object.entries(schema.properties).flatMap(([name, inner]) =>
            inner.description === 'No effect.'
              ? []
              : leaves(inner, path === '' ? name : `${path}.${name}`),
          );
    // Helm's own, and what a chart that depends on this one switches it by.
    const others = ['global', 'enabled'];
    const allowed = leaves(await readSchema(), '').filter((path) => !others.includes(path));
    expect(allowed.toSorted()).toEqual(documented.toSorted());
  });

  it('are closed at every level that names its fields', async () => {
    const open = (schema: Schema, path: string): readonly string[] =>
      Object.entries(schema.properties ?? {})
        .flatMap(([name, inner]) => open(inner, `${path}/${name}`))
        .concat(schema.properties && schema.additionalProperties !== false ? [path] : []);
    expect(open(await readSchema(), '')).toEqual([]);
  });

  it('render the same when `null` removes those whose default is empty', async () => {
    const on = 'offerFixes=true,shards.names={a,b},console.enabled=true';
    const own = ['url=https://a.example', 'oidc.issuer=https://b.example', 'oidc.clientID=c']
      .concat('cookie.existingSecret=d', 'queryTLS.existingSecret=e')
      .map((each) => `console.${each}`);
    for (const values of ['replicas=2', [on, ...own].join()]) {
      const nulls = VALUES.filter((each) => ['""', '[]', '{}', 'false'].includes(each.default))
        .filter(({ path }) => !values.includes(`${path}=`))
        .map(({ path }) => `${path}=null`)
        // The schema requires this one.
        .filter((each) => each !== 'metrics.serviceMonitor.enabled=null');
      expect(await objects(['--set', [values, ...nulls].join()])).toEqual(
        await objects(['--set', values]),
      );
    }
  });

  it('are prepared before any template reads them', async () => {
    const folder = join(CHART, 'templates');
    const names = await readdir(folder, { recursive: true });
    for (const name of names.filter((each) => /\.(yaml|txt)$/.test(each))) {
      const [first] = (await readFile(join(folder, name), 'utf8')).split('\n');
      expect(first, name).toBe('{{- include "homeostat.defaults" . -}}');
    }
  });

  it('allow the words that the operator knows', async () => {
    const { properties } = await readSchema();
    expect(properties?.['maxMode']?.enum).toEqual(MODES);
    expect(properties?.['logLevel']?.enum?.toSorted()).toEqual(
      Object.values(LOG_LEVELS).toSorted(),
    );
  });

  it.each([
    ['checkpoint.enabled=null', "missing property 'enabled'"],
    ['replica=1', "additional properties 'replica' not allowed"],
    ['declaredMetrics.api_seconds.type=histogram', "at '/declaredMetrics/api_seconds': missing"],
    ['replicas=3', "at '/replicas': maximum: got 3, want 2"],
    ['replicas=-1', "at '/replicas': minimum: got -1, want 0"],
    ['maxMode=auto', "at '/maxMode': value must be one of 'Observe', 'DryRun', 'Approve', 'Auto'"],
    ['logLevel=trace', "at '/logLevel': value must be one of"],
    ['watchNamespaces=a', "at '/watchNamespaces': got string, want null or array"],
    ['watchNamespaces={a,a}', "at '/watchNamespaces': items at 0 and 1 are equal"],
    ['watchNamespaces={A_b}', "at '/watchNamespaces/0': 'A_b' does not match pattern"],
    ['traceEndpoint=collector:4317', "at '/traceEndpoint': 'collector:4317' does not match"],
    [
      'extraArgs={max-mode=Auto}',
      "at '/extraArgs/0': 'max-mode=Auto' does not match pattern '^--'",
    ],
    ['image.repository=', "at '/image/repository': minLength: got 0, want 1"],
    ['image.tag=a:b', "at '/image/tag': 'a:b' does not match pattern"],
    ['image.digest=abc', "at '/image/digest': 'abc' does not match pattern"],
    ['image.pullPolicy=Sometimes', "at '/image/pullPolicy': value must be one of"],
    ['imagePullSecrets={a}', "at '/imagePullSecrets/0': got string, want object"],
    ['resources.limit.memory=1Gi', "at '/resources': additional properties 'limit' not allowed"],
    ['extraEnv[0].name=A,extraEnv[1].name=A', 'extraEnv has A, which is already set'],
    ['imagePullSecrets[0].name=a,imagePullSecrets[1].name=a', 'items at 0 and 1 are equal'],
    ['resources.limits.memory=2GB', "at '/resources/limits/memory': '2GB' does not match pattern"],
    ['resources.limits.memory=128Mi', 'must be at least resources.requests.memory (256Mi)'],
    ['resources.limits.cpu=0.05', 'must be at least resources.requests.cpu (100m)'],
    ['tolerations[0].value=true', "at '/tolerations/0/value': got boolean"],
    [
      'affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector.matchLabels.a=1',
      "/0/labelSelector/matchLabels/a': got number, want null or string",
    ],
    ['topologySpreadConstraints[0].topologyKey=zone', 'missing properties'],
    ['podLabels.team=The Shop', "at '/podLabels/team': 'The Shop' does not match pattern"],
    ['serviceAccount.name=My_SA', "at '/serviceAccount/name': 'My_SA' does not match pattern"],
    ['podLabels.a=1', "at '/podLabels/a': got number, want null or string"],
    ['lease.duration=15', "at '/lease/duration': got number, want string"],
    ['lease.duration=15sec', "at '/lease/duration': '15sec' does not match pattern"],
    ['lease.duration=10s', 'lease.duration (10s) must be longer than lease.renewDeadline (10s)'],
    ['lease.renewDeadline=0.25m', 'lease.duration (15s) must be longer than lease.renewDeadline'],
    ['lease.retryPeriod=9s', 'lease.retryPeriod (9s) must be shorter than 5/6 of'],
    ['otlp.tls.existingSecret=A_b', "at '/otlp/tls/existingSecret': 'A_b' does not match pattern"],
    ['otlp.tls.clientCASecret=ca', 'otlp.tls.clientCASecret needs otlp.tls.existingSecret'],
    ['otlp.tls.clientCA=ca', "at '/otlp/tls': additional properties 'clientCA' not allowed"],
    ['otlp.cors.origins={*}', "at '/otlp/cors/origins/0': '*' does not match pattern"],
    ['otlp.cors.origins={https://a.com/b}', "at '/otlp/cors/origins/0'"],
    ['otlp.cors.headers={x-a}', 'otlp.cors.headers has no effect without otlp.cors.origins'],
    ['otlp.cors.maxAge=10', "at '/otlp/cors/maxAge': got number, want string"],
    ['serviceAccount.create=false', 'serviceAccount.name must name an existing ServiceAccount'],
  ])('refuse %s and say why', async (setting, says) => {
    const { code, stderr } = await template(['--set', setting]);
    expect(code).not.toBe(0);
    expect(stderr).toContain(says);
  });

  it.each([
    'lease.duration=10.5s',
    'lease.duration=1m30s',
    'lease.duration=10s1ms',
    'resources.limits.memory=268435456',
    'resources.limits.memory=1e9',
    'global=null',
    'tolerations[0].value=null',
    'affinity.nodeAffinity=null',
  ])('understand %s', async (setting) => {
    expect((await template(['--set', setting])).code).toBe(0);
  });

  it('are refused on a Kubernetes that is too old', async () => {
    const { code, stderr } = await template(['--kube-version', '1.30.9']);
    expect(code).not.toBe(0);
    expect(stderr).toContain('chart requires kubeVersion: >=1.31.0-0');
  });
});
