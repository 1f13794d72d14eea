// SPDX-License-Identifier: Apache-2.0
// Namespaces that real tools deploy to, and an operator with the permissions of its chart. The pods are processes that
// exit on a bad setting.
import { join } from 'node:path';
import { expect } from 'vitest';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { at, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  ourObjects,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { type ProcessNode, startProcessNode } from '../../rig/process-node/process-node.ts';

const API_VERSION = 'homeostat.dev/v1alpha1';
const WAIT_MS = 240_000;
const SERVER = "require('net').createServer((each) => each.destroy()).listen(8080, process.env.IP)";
const PROGRAM = {
  command: '/bin/sh',
  args: ['-c', '[ "$MODE" != bad ] && exec "$0" -e "$1"', process.execPath, SERVER],
};

/** It never exits, so only a new pod reads a corrected setting. */
const HANGS = { ...PROGRAM, args: PROGRAM.args.with(1, `${PROGRAM.args[1]}; exec sleep 3600`) };

export const settingsOf = (data: object) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'settings' },
  data,
});

/** @param image `one`, `two` or `three`, which behave alike; `hangs` or `crashes` */
export const deploymentOf = (
  namespace: string,
  name: string,
  image: string,
  annotations?: object,
) => {
  const web = webDeployment(namespace, name);
  web.spec.replicas = 1;
  Object.assign(web.spec.template.metadata, annotations && { annotations });
  Object.assign(web.spec.template.spec.containers[0]!, {
    image,
    env: [
      { name: 'MODE', valueFrom: { configMapKeyRef: { name: 'settings', key: 'MODE' } } },
      { name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
    ],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 },
  });
  return web;
};

export class LiveShops {
  readonly cluster: ControlPlane;
  #node: ProcessNode | undefined;
  #operator: OperatorProcess | undefined;

  constructor(cluster: ControlPlane) {
    this.cluster = cluster;
  }

  /** @param options `step` goes into the steps of each policy, `values` to the chart, and `args` to the operator */
  async start(
    names: readonly string[],
    { step = {}, values = [] as string[], args = [] as string[], reverts = true } = {},
  ): Promise<void> {
    const { cluster } = this;
    this.#node = await startProcessNode(cluster, {
      programs: {
        one: PROGRAM,
        two: PROGRAM,
        three: PROGRAM,
        hangs: HANGS,
        crashes: { command: '/bin/false', args: [] },
      },
    });
    const all = ['replicas=0', `revert.enabled=${reverts}`, 'rbac.rollback=true', ...values];
    await mustHelm(
      [
        'install',
        'homeostat',
        CHART,
        NO_POLICY,
        '-n',
        NAMESPACE,
        '--create-namespace',
        '--wait',
        `--set=${all}`,
      ],
      cluster.kubeconfigPath,
    );
    const policy = {
      triggers: [
        { name: 'down', unavailable: { after: '10s' } },
        { name: 'crashes', crashLoop: {} },
      ],
      actions: [
        { name: 'back', rollback: { startupGrace: '1s', ...step } },
        { name: 'undo', revert: { healthyFor: '6s', ...step } },
      ],
    };
    await apply(cluster, [
      ...names.map(namespaceObject),
      ...names.map((each) => fastPolicy(each, policy)),
    ]);
    this.#operator = await startOperatorProcess({
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: NAMESPACE, name: 'homeostat' },
      }),
      namespace: NAMESPACE,
      args: [
        ...(reverts ? ['--revert-secret=homeostat-revert'] : []),
        '--log-level=debug',
        ...args,
      ],
      logFile: join(cluster.dir, 'operator.log'),
      watchdog: cluster.watchdog,
    });
  }

  async stop(): Promise<void> {
    await this.#operator?.stop();
    await this.#node?.stop();
    await this.cluster.stop();
  }

  /** Waits for something in the Incidents and HealingActions of a namespace; a failure quotes them. */
  until<T>(
    namespace: string,
    what: string,
    find: (incidents: Incident[], actions: HealingAction[]) => T,
  ) {
    const list = (plural: 'incidents' | 'healingactions') =>
      ourObjects(this.cluster, plural, namespace) as Promise<never>;
    const check = async () => {
      const [incidents, actions]: [Incident[], HealingAction[]] = [
        await list('incidents'),
        await list('healingactions'),
      ];
      const found = find(incidents, actions);
      if (found) return found;
      throw new Error(
        JSON.stringify(
          [...incidents, ...actions].map(({ status }) => ({
            ...status,
            plot: undefined,
            conditions: undefined,
          })),
        ),
      );
    };
    return this.cluster.waitFor(`${namespace}: ${what}`, check, WAIT_MS);
  }

  /** Waits until the operator has read this many healthy versions in a namespace. */
  async known(namespace: string, count: number): Promise<void> {
    const isRead = (line: unknown): boolean =>
      JSON.stringify(line).includes('a healthy version was read') &&
      textAt(line, 'entity').split(/[ /]/).includes(namespace);
    await this.cluster.waitFor(
      `${namespace} counts as healthy`,
      async () => this.#operator!.log().filter(isRead).length >= count,
      WAIT_MS,
    );
  }

  /** Approves the next request. */
  async agree(namespace: string): Promise<HealingAction> {
    const { cluster } = this;
    const action = await this.until(namespace, 'approval is requested', (_, actions) =>
      actions.find(({ status }) => status?.phase === 'AwaitingApproval'),
    );
    const { name, uid } = action.metadata;
    const { id: request, objects } = requestOf('healingaction', action);
    const self = await cluster.request(
      'POST',
      '/apis/authentication.k8s.io/v1/selfsubjectreviews',
      {},
    );
    const approver = textAt(self.body, 'status', 'userInfo', 'username');
    const { status, body } = await cluster.request(
      'POST',
      `/apis/${API_VERSION}/namespaces/${namespace}/healingapprovals`,
      {
        apiVersion: API_VERSION,
        kind: 'HealingApproval',
        metadata: { name },
        spec: { actionRef: { name, uid }, request, objects, decision: 'Approve', approver },
      },
    );
    expect(status, JSON.stringify(body)).toBe(201);
    return action;
  }

  /** Approves the next request, and resolves when its action has succeeded. */
  async approve(namespace: string): Promise<HealingAction> {
    const { uid } = (await this.agree(namespace)).metadata;
    const ended = await this.until(namespace, 'the action has ended', (_, actions) =>
      actions.find((each) => each.metadata.uid === uid && each.status?.finishedAt),
    );
    expect(ended.status?.phase, ended.status?.message).toBe('Succeeded');
    return ended;
  }

  /** Waits until every Deployment has only Ready pods of its template. @returns the values that a deploy changes */
  async healthy(namespace: string): Promise<string> {
    const { cluster } = this;
    const isRolledOut = (each: unknown): boolean =>
      at(each, 'status', 'observedGeneration') === at(each, 'metadata', 'generation') &&
      ['replicas', 'updatedReplicas', 'readyReplicas'].every(
        (field) => at(each, 'status', field) === 1,
      );
    const check = async () => {
      const { body } = await cluster.request(
        'GET',
        `/apis/apps/v1/namespaces/${namespace}/deployments`,
      );
      return listAt(body, 'items').length > 0 && listAt(body, 'items').every(isRolledOut);
    };
    await cluster.waitFor(`${namespace} is rolled out`, check, WAIT_MS);
    const fields = '-o=jsonpath={..data.MODE} {..image} {..spec.selector.app}';
    return (
      await cluster.kubectl(['get', '-n', namespace, 'configmap,deployment,service', fields])
    ).stdout.trim();
  }
}
