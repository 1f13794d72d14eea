// SPDX-License-Identifier: Apache-2.0
// Real Patroni and PostgreSQL as processes on loopback, with a real API server as their store. Their pods are objects
// that no node runs. The REST API wants TLS, a client certificate and a login.
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { known, unknown } from '../../../src/base/domain/actions/fact.ts';
import type { ReplicatedGroup } from '../../../src/control/quorum/adapters/replication.ts';
import { listAt, textAt, textsAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { createComponent } from '../control-plane/component.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { freePort } from '../control-plane/ports.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runCommand } from '../toolchain/run-command.ts';

const CORE = '/api/v1/namespaces/default';
const SCOPE = 'orders';
const SERVER_NAME = 'patroni.test';
const LOGIN = { user: 'admin', password: 'p@ss: word' };
const LABELS = { application: 'patroni', 'cluster-name': SCOPE };
const HOSTS: Readonly<Record<string, string>> = {
  'db-0': '127.0.0.2',
  'db-1': '127.0.0.3',
  'db-2': '127.0.0.4',
};

/** PostgreSQL refuses to run as root. */
const AS_USER = process.getuid?.() === 0 ? ['unshare', '--map-user=1000', '--map-group=1000'] : [];

const configOf = async (
  plane: ControlPlane,
  name: string,
  [apiPort, port]: readonly [number, number],
  settings: object,
) => {
  const host = HOSTS[name]!;
  const { certFile, keyFile } = await plane.pki.issue({
    name,
    commonName: name,
    addresses: [SERVER_NAME, host],
  });
  const files = { certfile: certFile, keyfile: keyFile };
  const [api, postgres] = [`${host}:${apiPort}`, `${host}:${port}`];
  return {
    name,
    scope: SCOPE,
    kubernetes: { labels: LABELS, context: plane.name },
    ctl: { ...files, cacert: plane.caFile },
    restapi: {
      ...files,
      listen: api,
      connect_address: api,
      cafile: plane.caFile,
      verify_client: 'required',
      authentication: { username: LOGIN.user, password: LOGIN.password },
    },
    bootstrap: {
      dcs: { loop_wait: 3, postgresql: { use_pg_rewind: true }, ...settings },
      initdb: [
        'no-sync',
        'no-locale',
        { auth: 'trust' },
        { encoding: 'UTF8' },
        { 'wal-segsize': '1' },
      ],
    },
    postgresql: {
      listen: postgres,
      connect_address: postgres,
      data_dir: join(plane.dir, name),
      pgpass: join(plane.dir, `${name}.pgpass`),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'standby' } },
      basebackup: [{ checkpoint: 'fast' }, 'no-sync'],
      parameters: { fsync: 'off', shared_buffers: '16MB', unix_socket_directories: '' },
    },
  };
};

const readGroup = async (plane: ControlPlane, template: unknown): Promise<ReplicatedGroup> => ({
  namespace: 'default',
  name: 'db',
  target: { system: 'patroni', serverName: SERVER_NAME },
  template,
  pods: listAt((await plane.request('GET', `${CORE}/pods`)).body, 'items').map((pod) => ({
    name: textAt(pod, 'metadata', 'name'),
    host: HOSTS[textAt(pod, 'metadata', 'name')]!,
    serverName: SERVER_NAME,
    labels: textsAt(pod, 'metadata', 'labels'),
    containers: [],
  })),
  nowMs: Date.now(),
  read: async (resource, name) => {
    const { status, body } = await plane.request('GET', `${CORE}/${resource}/${name}`);
    if (status !== 200 && status !== 404) return unknown(`status ${status}`);
    return known(status === 200 ? body : null, Date.now(), name);
  },
});

/**
 * Starts three members, which end with the control plane; `db-0` leads. The template does not say that the store is ConfigMaps.
 * @param settings Patroni's dynamic configuration
 */
export const startPatroniGroup = async (plane: ControlPlane, settings: object = {}) => {
  const bin = dirname((await ensureBinaries(['patroni', 'postgres'])).patroni);
  const [apiPort, port] = [await freePort(), await freePort()];
  const env = { KUBECONFIG: plane.kubeconfigPath, PATH: `${bin}:${process.env['PATH']}` };
  const ports = [
    { name: 'patroni', containerPort: apiPort },
    { name: 'postgresql', containerPort: port },
  ];
  const spec = { containers: [{ name: 'postgres', image: 'patroni', ports }] };
  await plane.request('POST', `${CORE}/serviceaccounts`, { metadata: { name: 'default' } });
  const configFile = (name: string): string => join(plane.dir, `${name}.yml`);
  const programs = new Map<string, ReturnType<typeof createComponent>>();
  for (const name of Object.keys(HOSTS)) {
    await plane.request('POST', `${CORE}/pods`, { metadata: { name, labels: LABELS }, spec });
    await writeFile(
      configFile(name),
      JSON.stringify(await configOf(plane, name, [apiPort, port], settings)),
    );
    const logFile = join(plane.dir, `${name}.log`);
    const program = createComponent({
      name,
      command: () => [...AS_USER, join(bin, 'patroni'), configFile(name)],
      logFile,
      watchdog: plane.watchdog,
      env,
      isReady: async () => (await readFile(logFile, 'utf8')).includes('no action. I am'),
    });
    programs.set(name, program);
  }
  const [first, ...others] = programs.values();
  await first!.start();
  await Promise.all(others.map((program) => program.start()));
  const client = await plane.pki.issue({ name: 'homeostat', commonName: 'homeostat' });
  const text = (file: string) => readFile(file, 'utf8');
  const tls = {
    ca: await text(plane.caFile),
    cert: await text(client.certFile),
    key: await text(client.keyFile),
  };
  const run = async (program: string, args: readonly string[], input = '') => {
    const { code, stdout, stderr } = await runCommand(join(bin, program), args, { env, input });
    if (code !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${stdout}${stderr}`);
    return stdout.trim();
  };
  return {
    access: { tls, login: LOGIN },
    /** PostgreSQL on `db-0`. */
    server: { host: HOSTS['db-0']!, port },
    /** Patroni's process; PostgreSQL is not in its process group. */
    program: (name: string) => programs.get(name)!,
    read: () => readGroup(plane, { spec }),
    sql: (name: string, statement: string) =>
      run('psql', ['-h', HOSTS[name]!, '-p', `${port}`, '-U', 'postgres', '-Atc', statement]),
    /** One of PostgreSQL's clients, to be connected to `db-0`. */
    client: (program: string, args: readonly string[]) =>
      createComponent({
        name: program,
        command: () => [
          join(bin, program),
          '-h',
          HOSTS['db-0']!,
          '-p',
          `${port}`,
          '-U',
          'postgres',
          ...args,
        ],
        logFile: join(plane.dir, `${program}.log`),
        watchdog: plane.watchdog,
        isReady: async () => true,
      }),
    patronictl: (args: readonly string[], input?: string) =>
      run('patronictl', ['-c', configFile('db-0'), ...args], input),
  };
};
