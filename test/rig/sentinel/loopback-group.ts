// SPDX-License-Identifier: Apache-2.0
// Real servers and Sentinels of Redis or Valkey, each pair at a loopback address of its own, like pods. It needs no
// root; processes can die, freeze and move, but the network between them cannot be cut.
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { UnixMs } from '../../../src/base/domain/runtime/clock.ts';
import type { ReplicatedGroup } from '../../../src/control/quorum/adapters/replication.ts';
import { type Component, createComponent } from '../control-plane/component.ts';
import { freePort } from '../control-plane/ports.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { startWatchdog } from '../control-plane/watchdog.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';

const run = promisify(execFile);

export const SERVER_NAME = 'cache.test';
/** It needs quoting in a shell and in a pattern. */
export const MONITORED = 'my*$(primary)';

type Process = 'server' | 'sentinel';

export interface GroupOptions {
  readonly program: 'redis' | 'valkey';
  readonly password?: string;
  readonly sentinelPassword?: string;
  /** With these only TLS is spoken, and clients need a certificate. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Further lines of the configuration files. */
  readonly server?: readonly string[];
  readonly sentinel?: readonly string[];
}

interface Pod extends Record<Process, Component> {
  readonly host: string;
  readonly folder: string;
}

const configOf = (options: GroupOptions, port: number, host: string, password?: string) => [
  `bind ${host}`,
  `bind-source-addr ${host}`,
  'protected-mode no',
  ...(password ? [`requirepass ${password}`] : []),
  ...(options.tls
    ? [
        'port 0',
        `tls-port ${port}`,
        'tls-replication yes',
        `tls-ca-cert-file ${options.tls.ca}`,
        `tls-cert-file ${options.tls.cert}`,
        `tls-key-file ${options.tls.key}`,
      ]
    : [`port ${port}`]),
];

/** The pods `db-0` and so on. Their processes end with this one at the latest. */
export class LoopbackGroup {
  readonly pods = new Map<string, Pod>();
  readonly #options: GroupOptions;
  readonly #program: string;
  readonly #ports: Record<Process, number>;
  readonly #watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-sentinel-')));
  readonly #network = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  #started = 0;

  private constructor(options: GroupOptions, program: string, ports: Record<Process, number>) {
    this.#options = options;
    this.#program = program;
    this.#ports = ports;
  }

  /** Starts the pods, with `db-0` as their primary. */
  static async start(options: GroupOptions, size = 3): Promise<LoopbackGroup> {
    const name = `${options.program}-server` as const;
    const ports = { server: await freePort(), sentinel: await freePort() };
    const group = new LoopbackGroup(options, (await ensureBinaries([name]))[name], ports);
    await group.replace('db-0');
    for (let at = 1; at < size; at += 1) await group.replace(`db-${at}`, group.pod('db-0').host);
    // A Sentinel that has not heard from the replicas yet rejects a failover, or wins an election and promotes nobody.
    for (const pod of group.pods.keys())
      await waitFor(`the Sentinel of ${pod} knows the replicas`, async () => {
        const replicas = await group.call(pod, 'sentinel', 'SENTINEL', 'REPLICAS', MONITORED);
        return [...replicas.matchAll(/^runid\n\w/gm)].length === size - 1;
      });
    return group;
  }

  pod(name: string): Pod {
    const pod = this.pods.get(name);
    if (pod === undefined) throw new Error(`${name} does not run`);
    return pod;
  }

  /** The group as Kubernetes would have it. */
  get described(): ReplicatedGroup {
    const containers = (['server', 'sentinel'] as const).map((process) => ({
      name: process === 'server' ? this.#options.program : process,
      command: [this.#program],
      ports: [{ containerPort: this.#ports[process] }],
      volumeMounts: [{ name: 'data', mountPath: '/' }],
    }));
    return {
      namespace: 'shop',
      name: 'db',
      target: { system: 'sentinel', ...(this.#options.tls && { serverName: SERVER_NAME }) },
      template: { spec: { containers } },
      pods: [...this.pods.keys()].toSorted().map((name) => ({
        name,
        host: this.pod(name).host,
        serverName: SERVER_NAME,
        labels: {},
        containers: containers.map((container) => container.name),
      })),
      nowMs: Date.now() as UnixMs,
      read: () => Promise.reject(new Error('the adapter reads no objects')),
    };
  }

  async kill(name: string): Promise<void> {
    const pod = this.pods.get(name);
    await Promise.all([pod?.server.stop('SIGKILL'), pod?.sentinel.stop('SIGKILL')]);
    this.pods.delete(name);
  }

  /** Starts a pod at a new address and without files: as a replica of `primary`, or else as a primary. */
  async replace(
    name: string,
    primary?: string,
    processes: readonly Process[] = ['server', 'sentinel'],
  ): Promise<void> {
    await this.kill(name);
    this.#started += 1;
    const host = `${this.#network}.${this.#started}`;
    const folder = join(this.#watchdog.folder, host);
    const { password, sentinelPassword, server = [], sentinel = [] } = this.#options;
    const followed = `${primary ?? host} ${this.#ports.server}`;
    mkdirSync(folder);
    const pod = {
      host,
      folder,
      server: this.#component(folder, 'server', [
        ...configOf(this.#options, this.#ports.server, host, password),
        'repl-diskless-sync-delay 0',
        ...(password ? [`masterauth ${password}`] : []),
        ...(primary ? [`replicaof ${followed}`] : []),
        ...server,
      ]),
      sentinel: this.#component(folder, 'sentinel', [
        ...configOf(this.#options, this.#ports.sentinel, host, sentinelPassword),
        `sentinel monitor ${MONITORED} ${followed} 2`,
        `sentinel announce-ip ${host}`,
        `sentinel down-after-milliseconds ${MONITORED} 5000`,
        `sentinel failover-timeout ${MONITORED} 18000`,
        ...(password ? [`sentinel auth-pass ${MONITORED} ${password}`] : []),
        ...sentinel,
      ]),
    };
    this.pods.set(name, pod);
    await Promise.all(processes.map((process) => pod[process].start()));
  }

  #component(folder: string, process: Process, lines: readonly string[]): Component {
    const [file, logFile] = [join(folder, `${process}.conf`), join(folder, `${process}.log`)];
    writeFileSync(file, `${[`dir ${folder}`, ...lines].join('\n')}\n`);
    const command = () => {
      writeFileSync(logFile, '');
      return [this.#program, file, ...(process === 'sentinel' ? ['--sentinel'] : [])];
    };
    const isReady = async () => /Ready to accept|\+monitor/.test(readFileSync(logFile, 'utf8'));
    return createComponent({ name: process, command, logFile, watchdog: this.#watchdog, isReady });
  }

  get #cli(): string {
    return this.#program.replace(/server$/, 'cli');
  }

  /** Runs a command as the administrator, and returns what the client prints. */
  async call(name: string, process: Process, ...words: string[]): Promise<string> {
    const { tls, password, sentinelPassword } = this.#options;
    const secret = process === 'server' ? password : sentinelPassword;
    const { stdout } = await run(this.#cli, [
      ...`-h ${this.pod(name).host} -p ${this.#ports[process]}`.split(' '),
      ...(tls ? ['--tls', '--cacert', tls.ca, '--cert', tls.cert, '--key', tls.key] : []),
      ...(secret ? ['-a', secret] : []),
      ...words,
    ]);
    return stdout.trim();
  }

  /** Runs a user's command in a shell whose `kubectl exec` reaches these pods and types the password. */
  async paste(command: string): Promise<string> {
    const { password, sentinelPassword, program } = this.#options;
    const hosts = [...this.pods].map(([name, { host }]) => `${name}) host=${host};;`);
    const kubectl = `kubectl() {
      secret='${password}'
      until [ "$1" = -- ]; do
        case $1 in ${hosts.join(' ')} sentinel) secret='${sentinelPassword}';; esac; shift
      done
      [ "$2" = ${program}-cli ] && shift 2 && echo "$secret" | '${this.#cli}' -h "$host" "$@"
    }`;
    return (await run('sh', ['-ec', `${kubectl}\n${command}`])).stdout;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.pods.keys()].map((name) => this.kill(name)));
    await this.#watchdog.finish();
  }
}
