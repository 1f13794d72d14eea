// SPDX-License-Identifier: Apache-2.0
// A StatefulSet of three in a namespace of its own, and what can be done to its pods from outside.
import { readdirSync, readFileSync } from 'node:fs';
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitFor } from '../../control-plane/wait-for.ts';
import { cacheFolder } from '../../toolchain/cache.ts';
import { runOrThrow } from '../../toolchain/run-command.ts';
import { type DatabaseLab, IMAGE } from './lab.ts';

export const MEMBERS = [0, 1, 2] as const;
export const SERVING = { 'homeostat.dev/serving': 'true' };

type Labels = Readonly<Record<string, string>>;

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels: Labels;
    readonly annotations?: Labels;
  };
  readonly status: {
    readonly phase: string;
    readonly podIP?: string;
  };
}

const readOr = (path: string): string => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
};

/** Lists the processes in a pod's control group, as this machine numbers them. */
export const processesOf = ({ metadata }: Pod) =>
  readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && readOr(`/proc/${pid}/cgroup`).includes(metadata.uid))
    .map((pid) => ({ pid: Number(pid), command: readOr(`/proc/${pid}/cmdline`) }));

/** Signals the processes of a pod whose command lines match. Throws if there is none. */
export const signalPod = (pod: Pod, command: RegExp, signal: NodeJS.Signals): void => {
  const found = processesOf(pod).filter((each) => command.test(each.command));
  if (found.length === 0) throw new Error(`${pod.metadata.name} has no process ${command}`);
  for (const { pid } of found) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
};

const mounted = { usr: '/usr', programs: join(cacheFolder(), 'toolchain') };

/** What a pod of such containers needs besides `data` and `files`. */
export const VOLUMES = Object.entries(mounted).map(([name, path]) => ({
  name,
  hostPath: { path },
}));

/** A container that runs a script with the programs of this machine. `env` may name fields of the pod. */
export const container = (name: string, script: string, env: Labels, more: object = {}) => ({
  name,
  image: IMAGE,
  imagePullPolicy: 'Never',
  command: ['/bin/bash'],
  args: ['-ec', script],
  env: Object.entries(env).map(([key, value]) =>
    /^(metadata|status)\./.test(value)
      ? { name: key, valueFrom: { fieldRef: { fieldPath: value } } }
      : { name: key, value },
  ),
  resources: { requests: { cpu: '8m' } },
  volumeMounts: [
    ...Object.entries(mounted).map(([key, mountPath]) => ({
      name: key,
      mountPath,
      readOnly: true,
    })),
    { name: 'data', mountPath: '/data' },
    { name: 'files', mountPath: '/files' },
  ],
  ...more,
});

/** Begins a script that waits while its member is held. */
export const WHILE_HELD = 'while [ -e /data/hold ]; do sleep 0.5; done';

export interface Workload {
  readonly labels: Labels;
  readonly serviceName: string;
  readonly podSpec: object;
  /** Mounted at /files. */
  readonly files: Labels;
  /** The `spec` of each Service, by name. */
  readonly services: Readonly<Record<string, object>>;
  /** Gives each member a small disk in memory instead of a volume. */
  readonly diskSize?: string | undefined;
}

const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };

const statefulSet = (name: string, { labels, serviceName, podSpec, diskSize }: Workload) => ({
  metadata: { name, labels },
  spec: {
    replicas: MEMBERS.length,
    serviceName,
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: labels },
    template: {
      metadata: { labels: { ...labels, ...SERVING } },
      spec: {
        enableServiceLinks: false,
        ...podSpec,
        volumes: [
          ...VOLUMES,
          { name: 'files', secret: { secretName: name } },
          ...(diskSize
            ? [{ name: 'data', emptyDir: { medium: 'Memory', sizeLimit: diskSize } }]
            : []),
        ],
      },
    },
    volumeClaimTemplates: diskSize
      ? []
      : [
          {
            metadata: { name: 'data' },
            spec: { ...storage, resources: { requests: { storage: '1Gi' } } },
          },
        ],
  },
});

/** Members are numbered as their pods. */
export class Pods {
  readonly lab: DatabaseLab;
  readonly namespace: string;
  readonly name: string;
  /** The path of the namespace in the core API. */
  readonly core: string;
  readonly statefulSetPath: string;
  /** The address of each Service. */
  readonly services: Record<string, string> = {};
  /** The member of each address that one has had. */
  readonly owners = new Map<string, number>();
  readonly #cut = new Set<number>();
  #listed: { readonly atMs: number; readonly pods: Promise<readonly Pod[]> } | undefined;

  constructor(lab: DatabaseLab, namespace: string, name: string) {
    this.lab = lab;
    this.namespace = namespace;
    this.name = name;
    this.core = `/api/v1/namespaces/${namespace}`;
    this.statefulSetPath = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`;
  }

  podName(member: number): string {
    return `${this.name}-${member}`;
  }

  /** A path in a member's volume. */
  file(member: number, path = ''): string {
    return join(this.lab.address.dir, 'volumes', this.namespace, String(member), path);
  }

  /** The namespace must exist. Members wait for `release`. */
  async create(workload: Workload): Promise<void> {
    const { lab, namespace, name, core } = this;
    for (const member of MEMBERS) {
      await mkdir(this.file(member), { recursive: true });
      await chmod(this.file(member), 0o777);
      await this.hold(member);
      await lab.must('POST', '/api/v1/persistentvolumes', {
        metadata: { name: `${namespace}-${member}` },
        spec: {
          ...storage,
          capacity: { storage: '1Gi' },
          hostPath: { path: this.file(member) },
          claimRef: { namespace, name: `data-${this.podName(member)}` },
        },
      });
    }
    await lab.must('POST', `${core}/secrets`, { metadata: { name }, stringData: workload.files });
    for (const [service, spec] of Object.entries(workload.services)) {
      const made = await lab.must<{ spec: { clusterIP: string } }>('POST', `${core}/services`, {
        metadata: { name: service, labels: workload.labels },
        spec,
      });
      this.services[service] = made.spec.clusterIP;
    }
    await lab.must('POST', join(this.statefulSetPath, '..'), statefulSet(name, workload));
  }

  /** Ends the pods. The namespace stays, since deleting it would keep the API server busy. */
  async remove(): Promise<void> {
    await this.lab.request('DELETE', this.statefulSetPath);
    await this.lab.request('DELETE', `${this.core}/pods?gracePeriodSeconds=1`);
    await waitFor('the pods are gone', async () => (await this.list()).length === 0);
    await rm(join(this.file(0), '..'), { recursive: true, force: true });
  }

  /** At most a second old. */
  list(): Promise<readonly Pod[]> {
    if (this.#listed === undefined || Date.now() - this.#listed.atMs > 1000)
      this.#listed = { atMs: Date.now(), pods: this.#list() };
    return this.#listed.pods;
  }

  async #list(): Promise<readonly Pod[]> {
    const { items } = await this.lab.must<{ items: Pod[] }>('GET', `${this.core}/pods`);
    for (const { metadata, status } of items)
      if (status.podIP) this.owners.set(status.podIP, Number(metadata.name.at(-1)));
    return items;
  }

  /** Waits until a member has a pod with an address, other than the one with the UID `not`. */
  pod(member: number, not?: string): Promise<Pod> {
    return waitFor(`${this.podName(member)} has an address`, async () =>
      (await this.list()).find(
        ({ metadata, status }) =>
          metadata.name === this.podName(member) && metadata.uid !== not && status.podIP,
      ),
    );
  }

  async host(member: number): Promise<string> {
    return (await this.pod(member)).status.podIP!;
  }

  async signal(member: number, command: RegExp, signal: NodeJS.Signals): Promise<void> {
    signalPod(await this.pod(member), command, signal);
  }

  /** Keeps the member's next pod from starting its programs. */
  hold(member: number): Promise<void> {
    return writeFile(this.file(member, 'hold'), '');
  }

  release(member: number): Promise<void> {
    return rm(this.file(member, 'hold'), { force: true });
  }

  /** Deletes a member's pod and waits for the next. `kill`: its programs get no chance to say goodbye. */
  async replace(member: number, how: 'delete' | 'kill'): Promise<void> {
    const pod = await this.pod(member);
    if (how === 'kill') signalPod(pod, /^(?!\/pause)/, 'SIGSTOP');
    const grace = how === 'kill' ? '?gracePeriodSeconds=1' : '';
    await this.lab.must('DELETE', `${this.core}/pods/${pod.metadata.name}${grace}`);
    await this.pod(member, pod.metadata.uid);
  }

  /** Changes the template, and waits until Kubernetes has replaced every pod. */
  async rollOut(): Promise<void> {
    const before = (await this.list()).map(({ metadata }) => metadata.uid);
    await this.lab.must('PATCH', this.statefulSetPath, {
      spec: { minReadySeconds: 10, template: { metadata: { annotations: { release: 'next' } } } },
    });
    for (const member of MEMBERS.toReversed()) await this.pod(member, before[member]);
  }

  async #nft(member: number, input: string): Promise<void> {
    const [{ pid } = { pid: 0 }] = processesOf(await this.pod(member));
    await runOrThrow('nsenter', [`--net=/proc/${pid}/ns/net`, 'nft', '-f', '-'], { input });
  }

  /** Drops, inside a member's pod, all packets from and to these addresses. */
  async drop(member: number, addresses: readonly string[]): Promise<void> {
    this.#cut.add(member);
    const set = `{ ${addresses.join(', ')} }`;
    await this.#nft(
      member,
      `table ip cut {
        chain in { type filter hook input priority 0; ip saddr ${set} drop; }
        chain out { type filter hook output priority 0; ip daddr ${set} drop; }
      }\n`,
    );
  }

  /** Cuts on both sides, since a Service hides the other's address from the one that connects. */
  async cut(member: number, others: readonly number[]): Promise<void> {
    const [own, ...hosts] = await Promise.all([member, ...others].map((each) => this.host(each)));
    await Promise.all([this.drop(member, hosts), ...others.map((each) => this.drop(each, [own!]))]);
  }

  /** Lets the other members use a port only among themselves, so the cut also holds for the member's next pod. */
  async shutOut(member: number, port: number): Promise<void> {
    const others = MEMBERS.filter((each) => each !== member);
    const set = `{ ${(await Promise.all(others.map((each) => this.host(each)))).join(', ')} }`;
    const chain = (hook: string, peer: string) =>
      `chain ${hook}s { type filter hook ${hook} priority 0; tcp dport ${port} ip ${peer} != ${set} drop; tcp sport ${port} ip ${peer} != ${set} drop; }`;
    for (const each of others) this.#cut.add(each);
    const table = `table ip cut {\n${chain('input', 'saddr')}\n${chain('output', 'daddr')}\n}\n`;
    await Promise.all(others.map((each) => this.#nft(each, table)));
  }

  cutFromApiServer(member: number): Promise<void> {
    return this.drop(member, [this.lab.address.apiServiceIp]);
  }

  /** Ends all cuts. */
  async heal(): Promise<void> {
    await Promise.all([...this.#cut].map((member) => this.#nft(member, 'flush ruleset\n')));
    this.#cut.clear();
  }
}
