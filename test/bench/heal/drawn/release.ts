// SPDX-License-Identifier: Apache-2.0
import { createHash } from 'node:crypto';
import { mustHelm } from '../../../chart/helm.ts';
import { manifest } from '../application.ts';
import { AUTHORIZATION } from '../senders.ts';
import type { Stage } from '../stage.ts';
import { type ChartInput, chartOf, render, VOLUME_MIB } from './chart.ts';
import { edited, isMutated, type Mutation, mutated, type Rendered } from './mutation.ts';

export const CONTAINER = ['spec', 'template', 'spec', 'containers', 0];

interface Pod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly status: {
    readonly podIP?: string;
    readonly containerStatuses?: readonly { containerID?: string; ready: boolean }[];
  };
}

const isWorkload = ({ kind }: Rendered): boolean => ['Deployment', 'StatefulSet'].includes(kind);

const tracing = (name: string, endpoint: string) => [
  ...['namespace', 'name', 'uid'].map((field) => ({
    name: `POD_${field.toUpperCase()}`,
    valueFrom: { fieldRef: { fieldPath: `metadata.${field}` } },
  })),
  { name: 'OTEL_SERVICE_NAME', value: name },
  { name: 'OTEL_EXPORTER_OTLP_ENDPOINT', value: endpoint },
  { name: 'OTEL_EXPORTER_OTLP_HEADERS', value: `Authorization=${encodeURI(AUTHORIZATION)}` },
  {
    name: 'OTEL_RESOURCE_ATTRIBUTES',
    value: 'k8s.namespace.name=$(POD_NAMESPACE),k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)',
  },
];

/** One Helm release, and what its owner can do to it. */
export class Release {
  readonly name: string;
  readonly input: ChartInput;
  /** What the next deploy applies. */
  objects: readonly Rendered[] = [];
  /** Set once the login was rotated, so that a deploy does not bring the old one back. */
  password: string | undefined;
  /** It was deployed again after its installation. */
  isUpgraded = false;
  /** Only its owner's own edits justify --force-conflicts. A conflict that Homeostat leaves must fail the deploy. */
  #isEditedByHand = false;
  readonly #stage: Stage;
  readonly #endpoint: string;

  /** @param endpoint where traces go; empty: nowhere */
  constructor(stage: Stage, input: ChartInput, endpoint = '') {
    this.#stage = stage;
    this.#endpoint = endpoint;
    this.input = input;
    this.name = input.components[0].name;
  }

  /** @param prepare runs when all but the first component is installed */
  async install(extra: readonly Rendered[] = [], prepare?: () => Promise<void>): Promise<void> {
    const { cluster } = this.#stage;
    const { namespace, components, shape } = this.input;
    if (components.some(({ hasVolume }) => hasVolume)) await this.#createVolume();
    const objects = [...(await render(cluster.dir, this.input)), ...extra];
    if (prepare && components.length > 1) {
      this.objects = objects.filter(({ metadata }) => metadata.name !== this.name);
      await this.deploy();
    }
    await prepare?.();
    this.objects = objects;
    await this.deploy();
    this.isUpgraded = false;
    await cluster.waitFor(
      `the pods of ${namespace}/${this.name} are Ready`,
      async () => this.isRolledOut() && this.replicas() >= shape.replicas,
      180_000,
    );
  }

  async deploy(): Promise<void> {
    const objects = this.objects.map((each) => this.#completed(each));
    const chart = await chartOf(this.#stage.cluster.dir, this.name, objects);
    await this.helm(
      'upgrade',
      chart,
      '--install',
      '--create-namespace',
      '--disable-openapi-validation',
    );
    this.isUpgraded = true;
  }

  helm(verb: string, ...args: string[]): Promise<string> {
    const forces = this.#isEditedByHand && (verb === 'upgrade' || verb === 'rollback');
    return mustHelm(
      [
        verb,
        this.name,
        ...args,
        ...(forces ? ['--force-conflicts'] : []),
        '-n',
        this.input.namespace,
      ],
      this.#stage.cluster.kubeconfigPath,
    );
  }

  async kubectl(...args: string[]): Promise<string> {
    this.#isEditedByHand ||= ['scale', 'patch', 'set'].includes(args[0] ?? '');
    const { code, stdout, stderr } = await this.#stage.cluster.kubectl([
      '-n',
      this.input.namespace,
      ...args,
    ]);
    if (code !== 0) throw new Error(`kubectl ${args.join(' ')} failed: ${stderr}`);
    return stdout;
  }

  /** Changes a field of a workload, for the next deploy. */
  edit(
    path: readonly (string | number)[],
    change: (old: never) => unknown,
    name = this.name,
  ): void {
    this.objects = this.objects.map((each) =>
      isWorkload(each) && each.metadata.name === name ? edited(each, path, change) : each,
    );
  }

  /** Returns whether the API server would accept it from Helm. */
  async accepts(mutation: Mutation): Promise<boolean> {
    const object = mutated(this.objects, mutation).find((each) => isMutated(mutation, each));
    if (object === undefined) return true;
    const { apiVersion, kind, metadata } = object;
    const plural = `${kind.toLowerCase().replace(/s$/, 'se')}s`;
    const { status, body } = await this.#stage.cluster.request(
      'PATCH',
      `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/${this.input.namespace}/${plural}/${metadata.name}?dryRun=All&fieldManager=helm&force=true`,
      object,
      { contentType: 'application/apply-patch+yaml' },
    );
    // A list entry without its key gets a 500.
    if (![200, 400, 422, 500].includes(status))
      throw new Error(`the dry run failed: ${JSON.stringify(body)}`);
    return status === 200;
  }

  replicas(): number {
    return this.#workload(this.name)?.spec.replicas ?? 0;
  }

  isRolledOut(): boolean {
    return this.input.components.every(({ name }) => {
      const { spec, status } = this.#workload(name) ?? {};
      return ['replicas', 'updatedReplicas', 'readyReplicas'].every(
        (count) => (status?.[count] ?? 0) === spec?.replicas,
      );
    });
  }

  /** Returns the pods of one workload, or of all. */
  async pods(workload?: string): Promise<readonly Pod[]> {
    const label = workload ? `name%3D${workload}` : `instance%3D${this.name}`;
    const path = `/api/v1/namespaces/${this.input.namespace}/pods?labelSelector=app.kubernetes.io/${label}`;
    return (await this.#stage.cluster.request<{ items: Pod[] }>('GET', path)).body.items;
  }

  /** Runs a script on the node, with the folder of the volume as `$1`. */
  async onVolume(script: string): Promise<void> {
    const { code, stderr } = await this.#stage.cluster.exec([
      'sh',
      '-ec',
      script,
      'sh',
      this.#volumePath(),
    ]);
    if (code !== 0) throw new Error(`${script} failed: ${stderr}`);
  }

  /** The node's /run is its own, and in memory. */
  #volumePath(): string {
    return `/run/volumes/${this.input.namespace}`;
  }

  async #createVolume(): Promise<void> {
    await this.onVolume(`mkdir -p "$1"; mount -t tmpfs -o size=${VOLUME_MIB}m tmpfs "$1"`);
    const spec = {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: `${VOLUME_MIB}Mi` },
      hostPath: { path: this.#volumePath() },
    };
    await this.#stage.cluster.request(
      'POST',
      '/api/v1/persistentvolumes',
      manifest('v1', 'PersistentVolume', this.input.namespace, { spec }),
    );
  }

  #workload(name: string) {
    const { deployments, statefulSets } = this.#stage.seen;
    return [deployments, statefulSets]
      .flatMap((list) => list(this.input.namespace))
      .find(({ metadata }) => metadata.name === name);
  }

  /** Adds what comes after a mutation: the checksum must follow it, and the operator's address must escape it. */
  #completed(object: Rendered): Rendered {
    const { name } = object.metadata;
    if (object.kind === 'Secret' && this.password)
      return edited(object, ['stringData', 'password'], () => this.password);
    if (!isWorkload(object)) return object;
    const component = this.input.components.find((each) => each.name === name);
    const traced =
      this.#endpoint && component?.canTrace
        ? edited(object, [...CONTAINER, 'env'], (env?: object[]) => [
            ...(env ?? []),
            ...tracing(name, this.#endpoint),
          ])
        : object;
    if (!this.input.shape.hasChecksum || component?.kind) return traced;
    const read = this.objects.filter(
      ({ kind, metadata }) => kind === 'Secret' || metadata.name === `${name}-config`,
    );
    return edited(traced, ['spec', 'template', 'metadata', 'annotations', 'checksum/config'], () =>
      createHash('sha256').update(JSON.stringify(read)).digest('hex'),
    );
  }
}
