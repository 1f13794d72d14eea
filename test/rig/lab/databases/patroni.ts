// SPDX-License-Identifier: Apache-2.0
// PostgreSQL under Patroni with its default timers, and the Kubernetes API as its store.
import { dirname } from 'node:path';
import pg from 'pg';
import { Agent, request } from 'undici';
import {
  CLIENT_TIMEOUT_MS,
  certificateOf,
  type Group,
  grantAccess,
  type Session,
  using,
  waitSlowly,
  wholeGroup,
} from './group.ts';
import type { DatabaseLab } from './lab.ts';
import { container, MEMBERS, Pods, SERVING, WHILE_HELD } from './pods.ts';

export interface PatroniLayout {
  /**
   * `zalando`: its labels and variables, ConfigMaps as the store, no readiness probe.
   * `upstream`: Patroni's own variables, Endpoints as the store, a readiness probe, and TLS and a login on the REST API.
   */
  readonly like: 'zalando' | 'upstream';
  readonly isSynchronous?: boolean;
  readonly rewinds?: boolean;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly diskSize?: string;
}

export interface PatroniGroup extends Group {
  sql<Row>(member: number, text: string): Promise<Row[]>;
  /** Throws unless the member's REST API agrees. */
  post(member: number, path: string, body: object): Promise<void>;
}

const NAME = 'pg';
const LOGIN = { username: 'admin', password: 'rest p@ss:word' };
const SQL_PASSWORD = 'sql p@ss';

const LAYOUTS = {
  zalando: {
    labels: { application: 'spilo', 'cluster-name': NAME, team: 'shop' },
    store: { role_label: 'spilo-role', leader_label_value: 'master', use_endpoints: false },
    env: {
      SCOPE: NAME,
      KUBERNETES_SCOPE_LABEL: 'cluster-name',
      KUBERNETES_ROLE_LABEL: 'spilo-role',
      KUBERNETES_LEADER_LABEL_VALUE: 'master',
      KUBERNETES_LABELS: '{"application":"spilo"}',
      KUBERNETES_USE_CONFIGMAPS: 'true',
      DCS_ENABLE_KUBERNETES_API: 'true',
    },
    primarySelector: { application: 'spilo', 'spilo-role': 'master', ...SERVING },
    leader: `configmaps/${NAME}-leader`,
    probe: {},
  },
  upstream: {
    labels: { application: 'patroni', 'cluster-name': NAME },
    store: { ports: [{ name: 'postgresql', port: 5432 }] },
    env: {
      PATRONI_SCOPE: NAME,
      PATRONI_KUBERNETES_USE_ENDPOINTS: 'true',
      PATRONI_KUBERNETES_LABELS: '{application: patroni, cluster-name: pg}',
      PATRONI_RESTAPI_CERTFILE: '/files/tls.crt',
      PATRONI_RESTAPI_KEYFILE: '/files/tls.key',
      PATRONI_RESTAPI_USERNAME: LOGIN.username,
      PATRONI_RESTAPI_PASSWORD: LOGIN.password,
    },
    primarySelector: undefined,
    leader: `endpoints/${NAME}`,
    probe: {
      readinessProbe: { httpGet: { scheme: 'HTTPS', path: '/readiness', port: 8008 } },
    },
  },
} as const;

const configOf = ({ namespace }: Pods, layout: PatroniLayout) => ({
  scope: NAME,
  kubernetes: {
    namespace,
    labels: { application: LAYOUTS[layout.like].labels.application },
    ...LAYOUTS[layout.like].store,
  },
  // Two replicas of equal rank can both get the lease on a slow machine, and then diverge for good.
  tags: { failover_priority: 'PRIORITY' },
  restapi: { listen: '0.0.0.0:8008' },
  bootstrap: {
    dcs: {
      synchronous_mode: layout.isSynchronous === true,
      postgresql: {
        use_pg_rewind: layout.rewinds ?? true,
        parameters: layout.parameters ?? {},
        pg_hba: [
          'local all all trust',
          'host all homeostat all scram-sha-256',
          'host all all all trust',
          'host replication all all trust',
        ],
      },
    },
    initdb: ['no-sync', 'no-locale', { encoding: 'UTF8' }, { 'wal-segsize': '1' }],
  },
  postgresql: {
    listen: '0.0.0.0:5432',
    data_dir: '/data/pgdata',
    pgpass: '/tmp/pgpass',
    authentication: {
      superuser: { username: 'postgres' },
      replication: { username: 'standby', password: 'standby' },
    },
    basebackup: [{ checkpoint: 'fast' }, 'no-sync'],
    // Members share one disk with all other tests, and no machine loses power here.
    parameters: {
      fsync: 'off',
      shared_buffers: '16MB',
      jit: 'off',
      unix_socket_directories: '/tmp',
    },
  },
});

const START = `${WHILE_HELD}
export PATRONI_RESTAPI_CONNECT_ADDRESS=$POD_IP:8008 PATRONI_POSTGRESQL_CONNECT_ADDRESS=$POD_IP:5432
sed "s/PRIORITY/$((3 - \${PATRONI_NAME##*-}))/" /files/patroni.yml >/tmp/patroni.yml
exec patroni /tmp/patroni.yml`;

const createAccount = async ({ lab, namespace, core }: Pods) => {
  const metadata = { name: NAME };
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`;
  await lab.must('POST', `${core}/serviceaccounts`, { metadata });
  await lab.must('POST', `${rbac}/roles`, {
    metadata,
    rules: [
      { apiGroups: [''], resources: ['configmaps', 'endpoints', 'pods', 'services'], verbs: ['*'] },
    ],
  });
  await lab.must('POST', `${rbac}/rolebindings`, {
    metadata,
    roleRef: { kind: 'Role', name: NAME },
    subjects: [{ kind: 'ServiceAccount', name: NAME, namespace }],
  });
};

const workloadOf = (pods: Pods, layout: PatroniLayout, files: object) => {
  const { labels, env, primarySelector, probe } = LAYOUTS[layout.like];
  const ports = [{ name: 'postgresql', port: 5432 }];
  const variables = {
    ...env,
    PATH: `${dirname(pods.lab.programs.patroni)}:/usr/bin`,
    POD_IP: 'status.podIP',
    PATRONI_NAME: 'metadata.name',
    PATRONI_KUBERNETES_POD_IP: 'status.podIP',
  };
  const declared = [8008, 5432].map((containerPort) => ({ containerPort }));
  return {
    labels,
    serviceName: NAME,
    diskSize: layout.diskSize,
    files: { ...files, 'patroni.yml': JSON.stringify(configOf(pods, layout)) },
    services: {
      [NAME]: { ports, selector: primarySelector },
      [`${NAME}-read`]: { ports, selector: { ...labels, ...SERVING } },
      [`${NAME}-config`]: { clusterIP: 'None' },
    },
    podSpec: {
      serviceAccountName: NAME,
      containers: [container('postgres', START, variables, { ports: declared, ...probe })],
    },
  };
};

const connect = async (host: string, timeoutMs = CLIENT_TIMEOUT_MS) => {
  const client = new pg.Client({
    host,
    user: 'postgres',
    database: 'postgres',
    ssl: false,
    connectionTimeoutMillis: timeoutMs,
    query_timeout: timeoutMs,
  });
  client.on('error', () => undefined);
  await client.connect();
  return {
    rows: async <Row>(text: string) => (await client.query(text)).rows as Row[],
    close: () => void client.end().catch(() => undefined),
  };
};

const open = async (pods: Pods, host: string): Promise<Session> => {
  const { rows, close } = await connect(host);
  let member = pods.owners.get(host);
  return {
    get member() {
      return member;
    },
    add: async (id) => {
      const [row] = await rows<{ host: string }>(
        `INSERT INTO writes VALUES (${id}) RETURNING host(inet_server_addr())`,
      );
      member = pods.owners.get(row!.host);
    },
    newest: async () => Number((await rows<{ max: string }>('SELECT max(id) FROM writes'))[0]!.max),
    all: async () => (await rows<{ id: string }>('TABLE writes')).map(({ id }) => Number(id)),
    state: async () => {
      const [row] = await rows<{ isPrimary: boolean; runId: string }>(
        'SELECT NOT pg_is_in_recovery() "isPrimary", pg_postmaster_start_time()::text "runId"',
      );
      return { ...row!, isFenced: false };
    },
    close,
  };
};

export const createPatroni = async (
  lab: DatabaseLab,
  namespace: string,
  layout: PatroniLayout,
): Promise<PatroniGroup> => {
  const pods = new Pods(lab, namespace, NAME);
  const tls = layout.like === 'upstream' ? await certificateOf(pods, NAME) : undefined;
  const credentials = {
    ...(tls && { 'ca.crt': tls.files['ca.crt'], ...LOGIN }),
    'postgres-password': SQL_PASSWORD,
  };
  await grantAccess(pods, credentials);
  await createAccount(pods);
  await pods.create(workloadOf(pods, layout, tls?.files ?? {}));
  const leaderPath = `${pods.core}/${LAYOUTS[layout.like].leader}`;
  const sql = async <Row>(member: number, text: string) =>
    using(connect(await pods.host(member), 30_000), ({ rows }) => rows<Row>(text));
  const synchronousStandby = async (primary: number) => {
    const [row] = await sql<{ name: string }>(
      primary,
      "SELECT application_name AS name FROM pg_stat_replication WHERE sync_state = 'sync'",
    );
    return row && Number(row.name.at(-1));
  };
  const group: PatroniGroup = {
    pods,
    target: { system: 'patroni', ...(tls && { serverName: tls.serverName }) },
    credentials,
    sql,
    synchronousStandby,
    readService: pods.services[`${NAME}-read`]!,
    open: (host) => open(pods, host),
    openPrimary: () => open(pods, pods.services[NAME]!),
    hasFenceOnDisk: () => Promise.resolve(false),
    isSettled: async (primary) => {
      const { metadata } = await lab.must<{ metadata: { annotations: { leader?: string } } }>(
        'GET',
        leaderPath,
      );
      if (metadata.annotations.leader !== pods.podName(primary)) return false;
      await sql(primary, 'CREATE TABLE IF NOT EXISTS writes (id bigint PRIMARY KEY)');
      return !layout.isSynchronous || (await synchronousStandby(primary)) !== undefined;
    },
    post: async (member, path, body) => {
      const url = `${tls ? 'https' : 'http'}://${await pods.host(member)}:8008${path}`;
      const answer = await request(url, {
        method: 'POST',
        headers: { authorization: `Basic ${btoa(`${LOGIN.username}:${LOGIN.password}`)}` },
        body: JSON.stringify(body),
        dispatcher: new Agent({ connect: { ca: tls?.files['ca.crt'], servername: 'localhost' } }),
      });
      const text = await answer.body.text();
      if (answer.statusCode >= 300) throw new Error(`${path}: ${answer.statusCode} ${text}`);
    },
  };
  // The others would wait a whole cycle for the first.
  await pods.release(0);
  if (!layout.diskSize) await waitSlowly('the first member runs', () => sql(0, 'SELECT 1'));
  for (const member of MEMBERS) await pods.release(member);
  await sql(await wholeGroup(group), `CREATE ROLE homeostat LOGIN PASSWORD '${SQL_PASSWORD}'`);
  return group;
};
