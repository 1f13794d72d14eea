// SPDX-License-Identifier: Apache-2.0
// A shop whose Application has a parent, and what a user does with both.
import { join } from 'node:path';
import { parse } from 'yaml';
import { at, listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { ROOT } from '../../chart/gitops-stage.ts';
import { ARGO_NAMESPACE, applicationPath } from '../../rig/gitops/argo-cd.ts';
import { kubectlOrThrow } from '../../rig/gitops/controller.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { LiveShops } from '../revert/live-shops.ts';
import {
  DeployedShop,
  isChange,
  type Neighbours,
  type ShopOptions,
  versionOf,
} from './deployed-shop.ts';

type Options = Omit<ShopOptions, 'kind'> & Required<Pick<ShopOptions, 'parent'>>;

export class ChildShop extends DeployedShop {
  readonly #neighbours: Neighbours;
  readonly #parent: { readonly kind: string; readonly name: string };

  constructor(neighbours: Neighbours, options: Options) {
    super(neighbours, { ...options, kind: 'Application' });
    const { kind } = options.parent;
    this.#neighbours = neighbours;
    this.#parent = { kind, name: kind === 'Application' ? `${this.name}-root` : this.name };
  }

  async child(...path: readonly string[]): Promise<unknown> {
    const { body } = await this.#neighbours.cluster.request('GET', applicationPath(this.name));
    return at(body, ...path);
  }

  automated(): Promise<unknown> {
    return this.child('spec', 'syncPolicy', 'automated');
  }

  async patchParent(spec: object): Promise<void> {
    const { kind, name } = this.#parent;
    const args = ['patch', kind, name, '-n', ARGO_NAMESPACE, '--type=merge'];
    await kubectlOrThrow(this.#neighbours.cluster, [...args, '-p', JSON.stringify({ spec })]);
  }

  /** Makes the parent write the child, and waits until it has nothing left to do. */
  async relabel(team: string): Promise<void> {
    const { argo, cluster } = this.#neighbours;
    const { kind, name } = this.#parent;
    const labels = { team };
    if (kind === 'Application') {
      const child = this.application();
      const commit = await this.repository.commit('Label the Application', {
        'root/app.yaml': { ...child, metadata: { ...child.metadata, labels } },
      });
      await argo.refresh(name);
      await argo.ready(name, commit);
    } else await this.patchParent({ template: { metadata: { labels } } });
    await cluster.waitFor(
      `${this.name} has the label`,
      async () => (await this.child('metadata', 'labels', 'team')) === team,
    );
  }

  /** Waits for the warning of a policy, and returns what `doctor` says to add to the parent's spec. */
  async advice(): Promise<object> {
    const { cluster } = this.#neighbours;
    const { kind, name } = this.#parent;
    const subject = `${kind} ${ARGO_NAMESPACE}/${name} would`;
    await cluster.waitFor(`a policy warns of ${name}`, async () => {
      const { body } = await cluster.request(
        'GET',
        '/apis/homeostat.dev/v1alpha1/clusterhealingpolicies',
      );
      return JSON.stringify(listAt(body, 'items')).includes(subject);
    });
    const { stdout } = await runCommand(process.execPath, [
      join(ROOT, 'src/cli/main.ts'),
      'doctor',
      `--kubeconfig=${cluster.kubeconfigPath}`,
    ]);
    const [clause = ''] = stdout.replaceAll(/\s+/g, ' ').split(subject)[1]?.split(';') ?? [];
    const [, lines = '', , option] = clause.split('`');
    if (lines === '') throw new Error(stdout);
    return {
      ...parse(lines),
      ...(kind === 'Application' && { syncPolicy: { syncOptions: [option] } }),
    };
  }

  async approve(): Promise<void> {
    await new LiveShops(this.#neighbours.cluster).agree(this.name);
  }

  /** Releases the bad commit and approves its undo. */
  async undo(): Promise<void> {
    await this.release('bad');
    await this.approve();
    await this.until('it is rolled back', ({ reason }) =>
      ['Verifying', 'AwaitingRevert'].includes(reason ?? ''),
    );
    await this.runs('good');
  }

  /** Who has switched automated sync since the Application was created. A fight would show as more of them. */
  async switches(): Promise<readonly string[]> {
    return (await this.#neighbours.cluster.audit.read())
      .filter((each) => isChange(each) && each.objectRef?.resource === 'applications')
      .filter(({ responseObject }) => at(responseObject, 'metadata', 'name') === this.name)
      .toSorted((a, b) => versionOf(a) - versionOf(b))
      .map(({ responseObject, user }) => [
        at(responseObject, 'spec', 'syncPolicy', 'automated') ? 'on' : 'off',
        user.username.split(':').at(-1),
      ])
      .filter(([state], index, all) => index > 0 && state !== all[index - 1]?.[0])
      .map((each) => each.join(' by '));
  }
}
