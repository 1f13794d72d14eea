// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { verifyNamespace } from '../../../../src/control/verify/condition.ts';
import { configurationFindings } from '../../../../src/control/verify/configuration/findings.ts';
import { pathText, type Rule } from '../../../../src/control/verify/finding.ts';
import { inventoriesOf } from '../../../../src/control/verify/inventory.ts';
import { applyEdits, type Manifest } from '../../../../src/control/verify/manifest.ts';
import { checkManifests } from '../../../../src/control/verify/report.ts';
import {
  application,
  CIRCUMSTANCES,
  deployment,
  hpa,
  manifestsOf,
  pdb,
  policy,
  quorumPolicy,
  type Raw,
  rollbackPolicy,
  scaledObject,
  spreadBy,
  statefulSet,
  withMetadata,
} from '../../../fixtures/verified-objects.ts';

const web = deployment();
const [app] = web.spec.template.spec.containers;
const webWith = (container: object, pod: object = {}): Raw =>
  deployment({ pod: { containers: [{ ...app, ...container }], ...pod } });
const core = (kind: string, spec: object): Raw => ({ ...web, apiVersion: 'v1', kind, spec });
const limitRange = (limits: object) =>
  core('LimitRange', { limits: [{ type: 'Container', ...limits }] });
const preStop = (hook: object) => ({ lifecycle: { preStop: hook } });
const shell = (script: string) => preStop({ exec: { command: ['sh', '-c', script] } });
const apart = (strength: string, term: object) => ({
  affinity: { podAntiAffinity: { [`${strength}DuringSchedulingIgnoredDuringExecution`]: [term] } },
});
const awayFrom = (name: string) => ({
  topologyKey: 'kubernetes.io/hostname',
  labelSelector: { matchLabels: { app: name } },
});
const voters = (pod: object) => [statefulSet({ replicas: 3, pod }), quorumPolicy(statefulSet())];
const unprobed = { readinessProbe: undefined };
const unlimited = { resources: { requests: { cpu: '1', memory: '1Gi' } } };
const unrequested = { resources: { limits: { memory: '1Gi' } } };
const sidecar = { name: 'proxy', restartPolicy: 'Always' };
const exporter = { ...app, name: 'exporter', ports: [{ containerPort: 9100 }] };
const serving = { ...app, ports: [{ containerPort: 81 }] };
const service = core('Service', { selector: { app: 'web' }, ports: [{ port: 81 }] });
const podOf = (...containers: readonly object[]): Raw => deployment({ pod: { containers } });
const skewed = (maxSkew: number) => ({
  topologySpreadConstraints: [{ ...awayFrom('web'), maxSkew, whenUnsatisfiable: 'DoNotSchedule' }],
});

const findingsOf = (manifests: readonly Manifest[]) =>
  configurationFindings(inventoriesOf(manifests, CIRCUMSTANCES), []);
const withPolicy = (objects: readonly Raw[]) =>
  manifestsOf(
    objects.some(({ kind }) => kind === 'HealingPolicy') ? objects : [...objects, policy(web)],
  );

describe('configuration that defeats healing', () => {
  it.each<[string, readonly Raw[], Rule, string, unknown]>([
    ['no limit', [webWith(unlimited)], 'NoMemoryLimit', 'warning', '2048Mi'],
    [
      'a sidecar without a limit',
      [webWith({}, { initContainers: [sidecar] })],
      'NoMemoryLimit',
      'note',
      '512Mi',
    ],
    [
      'no probe',
      [webWith({ ...unprobed, ports: [{ containerPort: 81 }] })],
      'NoReadinessProbe',
      'warning',
      { tcpSocket: { port: 81 } },
    ],
    [
      'no probe behind a Service',
      [
        webWith(unprobed),
        core('Service', { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 82 }] }),
      ],
      'NoReadinessProbe',
      'warning',
      { tcpSocket: { port: 82 } },
    ],
    [
      'a worker with a liveness probe alone',
      [
        webWith({
          ...unprobed,
          livenessProbe: {
            exec: { command: ['ok'] },
            initialDelaySeconds: 300,
            terminationGracePeriodSeconds: 5,
          },
        }),
      ],
      'NoReadinessProbe',
      'note',
      { exec: { command: ['ok'] } },
    ],
    [
      'a budget of all replicas',
      [deployment({ replicas: 2 }), pdb({ minAvailable: 2 })],
      'BudgetAllowsNothing',
      'warning',
      1,
    ],
    [
      'a budget of 0 %',
      [deployment({ replicas: 9 }), pdb({ maxUnavailable: '0%' })],
      'BudgetAllowsNothing',
      'warning',
      1,
    ],
    [
      "a budget of the HPA's minimum",
      [web, hpa(web, 3, 9), pdb({ minAvailable: 3 })],
      'BudgetAllowsNothing',
      'warning',
      1,
    ],
    [
      'an HPA without requests',
      [webWith(unrequested), hpa(web, 2, 9)],
      'AutoscalerWithoutRequests',
      'warning',
      '100m',
    ],
    [
      'KEDA on CPU without requests',
      [
        webWith(unrequested),
        scaledObject(web, { triggers: [{ type: 'cpu', metricType: 'Utilization' }] }),
      ],
      'AutoscalerWithoutRequests',
      'warning',
      '100m',
    ],
    [
      'replicas beside an HPA',
      [deployment({ replicas: 2 }), hpa(web, 2, 9)],
      'ReplicasBesideAutoscaler',
      'warning',
      undefined,
    ],
    ['voters anywhere', voters({}), 'VotersShareNode', 'warning', [awayFrom('web')]],
    [
      'voters that avoid only others',
      voters(apart('required', awayFrom('db'))),
      'VotersShareNode',
      'warning',
      [awayFrom('db'), awayFrom('web')],
    ],
    [
      'voters that prefer to be apart',
      voters(apart('preferred', { podAffinityTerm: awayFrom('web') })),
      'VotersShareNode',
      'note',
      [awayFrom('web')],
    ],
    [
      'a sleep action as long as the default',
      [webWith(preStop({ sleep: { seconds: 30 } }))],
      'GracePeriodTooShort',
      'warning',
      60,
    ],
    [
      'sleeps in a shell',
      [webWith(shell('sleep 5; drain; /bin/sleep 1m'), { terminationGracePeriodSeconds: 62 })],
      'GracePeriodTooShort',
      'warning',
      95,
    ],
    [
      'a limit that a template left empty',
      [webWith({ resources: { limits: { memory: null } } })],
      'NoMemoryLimit',
      'warning',
      '512Mi',
    ],
    [
      'a limit of zero',
      [webWith({ resources: { limits: { memory: '0' } } })],
      'NoMemoryLimit',
      'warning',
      '512Mi',
    ],
    [
      'a sidecar without a limit before the application',
      [podOf({ ...exporter, resources: {} }, { ...serving, name: 'web' })],
      'NoMemoryLimit',
      'note',
      '512Mi',
    ],
    [
      'an application without a limit after its sidecar',
      [podOf(exporter, { ...app, name: 'web', resources: {} })],
      'NoMemoryLimit',
      'warning',
      '512Mi',
    ],
    [
      'a probe that a template left empty',
      [podOf({ ...serving, readinessProbe: null })],
      'NoReadinessProbe',
      'warning',
      { tcpSocket: { port: 81 } },
    ],
    [
      'a probe of the sidecar alone',
      [podOf({ ...serving, ...unprobed }, exporter)],
      'NoReadinessProbe',
      'warning',
      { tcpSocket: { port: 81 } },
    ],
    [
      'a request that a template left empty',
      [
        webWith({ resources: { ...unrequested.resources, requests: { cpu: null } } }),
        hpa(web, 2, 9),
      ],
      'AutoscalerWithoutRequests',
      'warning',
      '100m',
    ],
    [
      'a skew that admits a majority',
      voters(skewed(2)),
      'VotersShareNode',
      'warning',
      [awayFrom('web')],
    ],
    [
      'a selector that the API server would reject',
      voters(apart('required', { labelSelector: { matchExpressions: [null] } })),
      'VotersShareNode',
      'warning',
      [expect.anything(), awayFrom('web')],
    ],
    ['a quoted sleep', [webWith(shell('sleep "40"'))], 'GracePeriodTooShort', 'warning', 70],
    [
      'a sleep from the environment',
      [webWith({ ...shell('sleep "$DRAIN"'), env: [{ name: 'DRAIN', value: '40' }] })],
      'GracePeriodTooShort',
      'warning',
      70,
    ],
    [
      'a long sleep in a branch',
      [webWith(shell('if leader; then sleep 40; else sleep 5; fi'))],
      'GracePeriodTooShort',
      'warning',
      70,
    ],
  ])('%s is found, and its patch removes it', (_, objects, rule, level, value) => {
    const manifests = withPolicy(objects);
    const findings = findingsOf(manifests);
    expect(findings).toMatchObject([{ rule, level, policies: [{ name: 'heal' }] }]);
    const edits = findings[0]?.fix?.edits ?? [];
    expect(edits.at(-1)?.value).toEqual(value);
    expect(findingsOf(applyEdits(manifests, edits))).toEqual([]);
  });

  it.each<[string, readonly Raw[]]>([
    [
      'a workload that no policy selects',
      [webWith({ ...unlimited, ...unprobed }), policy(deployment({ name: 'api' }))],
    ],
    ['no limit where no leak is looked for', [webWith(unlimited), rollbackPolicy(web)]],
    ['a limit of the pod', [webWith(unlimited, { resources: { limits: { memory: '1Gi' } } })]],
    ['a limit from a LimitRange', [webWith(unlimited), limitRange({ default: { memory: '1Gi' } })]],
    [
      'an init container that ends',
      [webWith({}, { initContainers: [{ name: 'migrate' }] }), hpa(web, 2, 9)],
    ],
    [
      'a request from a LimitRange',
      [webWith(unrequested), hpa(web, 2, 9), limitRange({ defaultRequest: { cpu: '1' } })],
    ],
    [
      'a limit in place of a request',
      [webWith({ resources: { limits: { cpu: 1, memory: '1Gi' } } }), hpa(web, 2, 9)],
    ],
    ['KEDA on a queue', [webWith(unrequested), scaledObject(web)]],
    ['a budget with room', [deployment({ replicas: 3 }), pdb({ minAvailable: 2 })]],
    [
      'replicas that Argo CD leaves out',
      [
        deployment({ replicas: 2 }),
        hpa(web, 2, 9),
        application({
          ignoreDifferences: [{ kind: 'Deployment', jsonPointers: ['/spec/replicas'] }],
          syncPolicy: {
            automated: { selfHeal: true },
            syncOptions: ['RespectIgnoreDifferences=true'],
          },
        }),
      ],
    ],
    [
      'replicas that only the API server has filled in',
      [withMetadata(deployment({ replicas: 2 }), { uid: 'u' }), hpa(web, 2, 9)],
    ],
    ['voters that must be apart', voters(apart('required', awayFrom('web')))],
    ['voters that must be spread', voters(spreadBy())],
    ['a short hook', [webWith(shell('sleep 29; no-sleep 99'))]],
    ['short sleeps in two branches', [webWith(shell('if a; then sleep 20; else sleep 15; fi'))]],
    ['a sleep in a comment', [webWith(shell('# was: sleep 60\nsleep 5'))]],
    ['a sleep in the background', [webWith(shell('sleep 60 & drain'))]],
    [
      'a proxy without a probe before the application',
      [podOf({ ...serving, ...unprobed, name: 'nginx' }, { ...app, name: 'web' }), service],
    ],
    [
      'a worker whose proxy has the probe',
      [podOf({ ...app, ...unprobed }, { ...serving, name: 'nginx' }), service],
    ],
  ])('%s is fine', (_, objects) => {
    expect(findingsOf(withPolicy(objects))).toEqual([]);
  });

  it("does not take another namespace's LimitRange", () => {
    const other = withMetadata(limitRange({ default: { memory: '1Gi' } }), { namespace: 'other' });
    expect(findingsOf(withPolicy([webWith(unlimited), other]))).toHaveLength(1);
  });

  it("sets the operator's condition, unless a LimitRange that it cannot see could settle it", () => {
    const reasonFor = (workload: Raw) =>
      verifyNamespace(
        { ...CIRCUMSTANCES, namespace: 'shop', manifests: withPolicy([workload]) },
        { maxStates: 10_000, isOverdue: () => false },
      ).get('HealingPolicy shop/heal')?.reason;
    expect(reasonFor(webWith(shell('sleep 40')))).toBe('ConfigurationPreventsHealing');
    expect(reasonFor(webWith(unlimited))).toBe('HoldsWithinBounds');
  });

  it('decides the verdict, and does not repeat what a counterexample shows', () => {
    const db = statefulSet({ replicas: 3, pod: { containers: [{ ...app, ...unlimited }] } });
    const manifests = manifestsOf([db, policy(db), pdb({ minAvailable: 3 })]);
    const budget = { maxStates: 10_000, isOverdue: () => false };
    const fields = (all: readonly Manifest[]) => {
      const { verdict, findings } = checkManifests(all, CIRCUMSTANCES, budget);
      return [verdict, ...findings.map(({ rule, path }) => `${rule} ${pathText(path)}`)];
    };
    const limit = 'NoMemoryLimit spec.template.spec.containers[0].resources';
    expect(fields(manifests)).toEqual(['Violated', 'Unhealable spec.actions[0]', limit]);
    expect(fields(manifests.slice(0, 2))).toEqual(['Violated', limit]);
  });
});

it.each([
  [{ maxMemory: '1Gi' }, ['LimitAtCeiling']],
  [{ maxMemory: '1Gi', resource: 'cpu' }, []],
  [{}, []],
])('compares a limit of 1Gi with the raiseLimit step %j', (raiseLimit, rules) => {
  const own = {
    ...policy(web),
    spec: { ...policy(web).spec, actions: [{ name: 'more', raiseLimit }] },
  };
  expect(findingsOf(withPolicy([webWith(unrequested), own])).map(({ rule }) => rule)).toEqual(
    rules,
  );
});
