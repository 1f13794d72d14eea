// SPDX-License-Identifier: Apache-2.0
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort } from './control-plane/ports.ts';
import { waitFor } from './control-plane/wait-for.ts';
import type { RealNodeCluster } from './real-node/real-node-cluster.ts';
import { condaSource } from './toolchain/conda.ts';
import { debianProgram } from './toolchain/debian.ts';
import { runOrThrow } from './toolchain/run-command.ts';

/** What a Prometheus starts with. */
export interface PrometheusOptions {
  /** Past samples in the OpenMetrics format, without the `# EOF`. */
  readonly history?: string;
  /** Its configuration file. The rules are in `rules.yaml`. */
  readonly config?: object;
  readonly rules?: object;
  readonly flags?: readonly string[];
  /** Address to listen on; loopback by default. */
  readonly host?: string;
  /** Path of another Prometheus than Debian's. */
  readonly program?: string | undefined;
}

/** A Prometheus on this machine. */
export interface Prometheus {
  readonly url: string;
  signal(signal: NodeJS.Signals): void;
  /** Kills it, and removes its files. */
  stop(): Promise<void>;
}

/** Gets the oldest Prometheus that Homeostat supports. */
export const oldestPrometheus = async (): Promise<string | undefined> => {
  const source = condaSource([['prometheus', '2.34.0', 'ha8f183a_0']], 'bin/prometheus');
  if ((await source.find()) === undefined) await source.fetch(undefined);
  return source.find();
};

/** Returns the scrape job for the cAdvisor metrics of a real node. */
export const cadvisorJob = async ({ pki, nodeIp }: RealNodeCluster) => {
  const { certFile, keyFile } = await pki.issue({
    name: 'prometheus',
    commonName: 'prometheus',
    organizations: ['system:masters'],
  });
  return {
    job_name: 'kubelet',
    scheme: 'https',
    metrics_path: '/metrics/cadvisor',
    tls_config: { cert_file: certFile, key_file: keyFile, insecure_skip_verify: true },
    static_configs: [{ targets: [`${nodeIp}:10250`] }],
  };
};

/** Starts one, and resolves when it answers queries. */
export const startPrometheus = async (options: PrometheusOptions): Promise<Prometheus> => {
  const file = await debianProgram('prometheus', 'prometheus');
  const cwd = await mkdtemp(join(tmpdir(), 'prometheus-'));
  await writeFile(join(cwd, 'config.yaml'), JSON.stringify(options.config ?? {}));
  await writeFile(join(cwd, 'rules.yaml'), JSON.stringify(options.rules ?? {}));
  if (options.history !== undefined) {
    await writeFile(join(cwd, 'history.txt'), `${options.history}\n# EOF\n`);
    const create = ['tsdb', 'create-blocks-from', '--max-block-duration=1000h', 'openmetrics'];
    await runOrThrow(join(dirname(file), 'promtool'), [...create, 'history.txt', 'data'], { cwd });
  }
  // Older ones do not log the port that they got.
  const { host = '127.0.0.1' } = options;
  const given = options.program && `${host}:${await freePort()}`;
  const flags = [
    '--config.file=config.yaml',
    `--web.listen-address=${given ?? `${host}:0`}`,
    '--storage.tsdb.path=data',
    '--storage.tsdb.retention.time=10y',
    ...(options.flags ?? []),
  ];
  const child = spawn(options.program ?? file, flags, { cwd, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    log = (log + chunk).slice(0, 100_000);
  });
  const stop = async (): Promise<void> => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
    await rm(cwd, { recursive: true, force: true });
  };
  const listening = (): string => {
    const address = given ?? /msg="Listening on".*? address=(\S+)/.exec(log)?.[1];
    if (address === undefined || !log.includes('Server is ready')) throw new Error(log);
    return `http://${address}`;
  };
  const url = await waitFor('Prometheus is ready', listening).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { url, signal: (signal) => void child.kill(signal), stop };
};
