// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, vi } from 'vitest';
import { investigationSchema } from '../../../../../../src/api/incident-investigation.ts';
import type { LogRequest } from '../../../../../../src/base/domain/diagnosis/clue.ts';
import {
  investigationRows,
  investigationStatus,
} from '../../../../../../src/control/healing/detect/investigate/status.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';
import { Namespaces, ONSET_MS, timeOf } from './namespace.ts';

const READ_ONLY = 'ERROR: cannot execute INSERT in a read-only transaction';
const NOISE = 'ERROR cannot refresh the feed: connection reset by peer';
const ACCESS = '10.0.0.1 - - [01/Jan/2026:12:00:00 +0000] "GET /unauthorized HTTP/1.1" 401 12';
const shop = (web?: object) => new Namespaces().add('web', web);

describe('errors', () => {
  it.each([
    ['quiet', 60],
    ['busy', 0.1],
  ])('are new in a %s log, unlike its usual ones', async (_, every) => {
    const own = shop().log('web-0', [NOISE, -600, 7], [ACCESS, -600, every], [READ_ONLY, -20]);
    expect(await own.clues('Error')).toMatchObject([
      {
        classes: ['ReadOnly', 'ServerState'],
        perMinute: { before: 0 },
        continues: true,
        survivesRestart: false,
      },
    ]);
    expect(own.logs.requests).toHaveLength(every < 1 ? 2 : 1);
  });

  it.each([300, 3_000, 12_000])('are found at the end of lines of %i bytes', async (bytes) => {
    // Two bytes a letter, since the limit is in bytes.
    const long = JSON.stringify({ level: 30, msg: 'done', agent: 'é'.repeat(bytes / 2) });
    const own = shop().log('web-0', [NOISE, -600, 2], [long, -600, 1], [READ_ONLY, -5]);
    expect(await own.clues('Error')).toMatchObject([
      { classes: ['ReadOnly', 'ServerState'], continues: true },
    ]);
  });

  it('stay known at every moment when they push the time before out of the tail', async () => {
    const own = shop().log('web-0', [NOISE, -600, 7], [READ_ONLY, 0]);
    expect(await own.clues('Error')).toHaveLength(1);
    own.log('web-0', [NOISE, -600, 7, 60], [READ_ONLY, 0, 0.1, 60]);
    for (let second = 0; second < 25; second += 1) {
      expect(own.ask().clues.filter(({ type }) => type === 'Error')).toMatchObject([
        { classes: ['ReadOnly', 'ServerState'], perMinute: { before: 0 } },
      ]);
      await own.clock.advance(1_000);
    }
    expect(own.logs.requests.filter(({ sinceMs }) => sinceMs !== undefined)).toHaveLength(1);
  });

  it('are new also among more distinct ones than are kept', async () => {
    const others = [...'abcdefghijklmnopqrstuvwxyz'].map((each): [string, number, number] => [
      `ERROR step z${each} failed`,
      0,
      30,
    ]);
    const own = shop().log('web-0', [ACCESS, -600, 60], [READ_ONLY, 0, 3], ...others);
    expect((await own.clues('Error'))[0]).toMatchObject({ count: 10, perMinute: { before: 0 } });
  });

  it('count when they become much more frequent, or come back', async () => {
    expect(await shop().log('web-0', [NOISE, -3_600, 30], [NOISE, 0]).clues('Error')).toHaveLength(
      1,
    );
    const again = shop({ startedS: -300 }).log('web-0', [NOISE, -300, 1, -200], [NOISE, 0]);
    expect(await again.clues('Error')).toHaveLength(1);
  });

  it('are quoted as they read now, and not as their usual form does', async () => {
    const refused = (user: string) => `ERROR Access denied for user '${user}'@'10.0.0.1'`;
    const own = shop().log('web-0', [refused('monitor'), -600, 20], [refused('shop'), 0]);
    expect(await own.clues('Error')).toMatchObject([{ quote: expect.stringContaining("'shop'") }]);
  });

  it('are usual also if the log was rotated minutes ago', async () => {
    expect(await shop().log('web-0', [NOISE, -180, 5]).clues('Error')).toEqual([]);
  });

  it('are masked, need no class, and may have ended', async () => {
    const own = shop().log('web-0', ['ERROR the ledger sulks password=zorbquux', 0, 1, 5]);
    expect(await own.clues('Error')).toMatchObject([{ classes: [], continues: false }]);
    expect(JSON.stringify(own.ask())).not.toContain('zorbquux');
  });

  it('are not called new if a short baseline may have missed them', async () => {
    const own = shop({ startedS: -240 }).log('web-0', [NOISE, -50, 40]);
    expect(await own.clues('Error')).toMatchObject([{ count: 2, perMinute: { before: null } }]);
  });

  it('have no baseline just after a rotation, but have one if a silent pod floods its log', async () => {
    const rotated = shop({ startedS: -86_400 }).log('web-0', [ACCESS, 10, 0.1], [NOISE, 10, 4]);
    expect(await rotated.clues('Error')).toMatchObject([{ perMinute: { before: null } }]);
    const flooded = shop().log('web-0', [READ_ONLY, 0, 0.05]);
    expect(await flooded.clues('Error')).toMatchObject([{ perMinute: { before: 0 } }]);
  });

  it('single out one replica', async () => {
    expect(await shop({ replicas: 3 }).log('web-1', [READ_ONLY, 0]).clues('Error')).toMatchObject([
      { pods: [{ name: 'web-1' }], cleanPods: { length: 2 } },
    ]);
  });

  it('have no baseline in a new pod, unless its predecessor was read', async () => {
    const restarted = (own: Namespaces) =>
      own.add('web', { startedS: 10 }).log('web-0', [NOISE, 10, 7], [READ_ONLY, 10]).clues('Error');
    expect((await restarted(shop())).map(({ perMinute }) => perMinute.before)).toEqual([
      null,
      null,
    ]);
    const own = shop().log('web-0', [NOISE, -600, 7]);
    await own.clues('Error');
    expect(await restarted(own)).toMatchObject([
      { perMinute: { before: 0 }, survivesRestart: true },
    ]);
  });

  it.each([
    ["Error: ENOSPC: no space left on device, open '/data/db/a'", ['data']],
    ['PANIC: could not write to file "pg_wal/x": No space left on device', ['data']],
    ["Error: ENOSPC: no space left on device, open '/data/tmp/a'", []],
    ["Error: ENOSPC: no space left on device, open '/database/a'", []],
    ['ERROR pq: could not extend file "base/1/2": No space left on device', []],
  ])('lead from %s to the claims %s', async (line, claims) => {
    const own = shop({
      container: {
        volumeMounts: [
          { name: 'a', mountPath: '/data' },
          { name: 'b', mountPath: '/data/tmp' },
        ],
      },
      volumes: [
        { name: 'a', persistentVolumeClaim: { claimName: 'data' } },
        { name: 'b', emptyDir: {} },
      ],
    });
    expect((await own.log('web-0', [line, 0]).clues('Volume')).map(({ claim }) => claim)).toEqual(
      claims,
    );
  });
});

it.each([
  [
    'Readiness probe failed: HTTP probe failed with statuscode: 503',
    0,
    { result: 'Status', status: 503 },
  ],
  [
    'Liveness probe failed: Get "http://10.0.0.1/": context deadline exceeded',
    0,
    { result: 'Timeout' },
  ],
  [
    'Readiness probe failed: psql: error: connection refused',
    0,
    { result: 'Failed', classes: ['Unreachable'] },
  ],
  [
    'Readiness probe warning: Probe terminated redirects, Response body: x',
    0,
    { result: 'Redirect' },
  ],
  ['Readiness probe warning: Probe terminated redirects, Response body: x', -900, undefined],
])('reads the Event %s, first seen at %d s', async (message, firstS, clue) => {
  const own = shop();
  own.events.push({
    involvedObject: { uid: own.state.podsOf('web')[0]?.facts.uid },
    reason: message.includes('warning') ? 'ProbeWarning' : 'Unhealthy',
    message,
    firstTimestamp: timeOf(firstS),
    lastTimestamp: timeOf(20),
  });
  expect(await own.clues('Probe')).toMatchObject(clue ? [clue] : []);
});

it('takes no clue from the redirected probe of a new pod', async () => {
  const own = shop({ startedS: 5 });
  own.events.push({
    involvedObject: { uid: own.state.podsOf('web')[0]?.facts.uid },
    reason: 'ProbeWarning',
    message: 'Readiness probe warning: Probe terminated redirects',
    lastTimestamp: timeOf(20),
  });
  expect(await own.clues('Probe')).toEqual([]);
});

describe('dependencies', () => {
  const linksIn = async (own: Namespaces, name?: string) =>
    (await own.clues('Dependency', name)).map(
      ({ workload, host, sources, state }) =>
        `${workload.name} ${host} ${sources.map(({ type }) => type)} ${state}`,
    );

  it.each([
    ['URL', 'postgres://app:1234@db/app', true],
    ['PGHOST', 'db', true],
    ['IMAGE_SERVICE_URL', 'http://db', true],
    ['SENTRY_DB_HOST', 'db', true],
    ['WORKER_IMAGE', 'db:16', false],
    ['BROKERS', 'a:9092,db:9092', true],
    ['DSN', 'user=app host=db sslmode=disable', true],
    ['DSN', 'app:x@tcp(db:3306)/app', true],
    ['PRIMARY', 'db-0.db.shop.svc.cluster.local', true],
    ['DB_HOST', 'db.shop', true],
    ['CART', 'dns:///db:7070', true],
    ['CONNECTION', 'Server=tcp:db,1433;Database=app', true],
    ['JDBC', 'jdbc:oracle:thin:@//db:1521/app', true],
    ['API', 'http://$(DB_SERVICE_HOST):$(DB_SERVICE_PORT)', true],
    ['EXTRA', "define('DB_HOST', 'db');", true],
    ['CASSANDRA_SEEDS', 'db', true],
    ['DATABASE_SERVICE_NAME', 'db', true],
    ['DATA', 'file:///db/app', false],
    ['DB_HOST', 'db.other.svc', false],
    ['DB_HOST', 'db.example.com', false],
    ['DB_USER', 'db', false],
    ['URL', 'db://db:1234@elsewhere/db', false],
    ['NO_PROXY', 'db:5432', false],
    ['OTEL_EXPORTER_OTLP_ENDPOINT', 'http://db:4318', false],
  ])('follow from %s=%s without logs: %s', async (key, value, isLink) => {
    const own = new Namespaces(null)
      .add('web', { env: { [key]: value } })
      .add('db', { ready: false });
    expect(await linksIn(own)).toEqual(isLink ? ['web db Setting Down'] : []);
  });

  it('follow from an address that is made of other variables', async () => {
    const env = [
      { name: 'NS', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
      { name: 'NAME', value: 'db' },
      { name: 'PRIMARY', value: '$(NAME).$(NS).svc' },
    ];
    expect(await linksIn(shop({ container: { env } }).add('db'))).toEqual(['web db Setting Ready']);
  });

  it('are not guessed among equals whose settings cannot be read', async () => {
    const unread = { release: 'shop', container: { envFrom: [{ configMapRef: { name: 'x' } }] } };
    const own = shop({ release: 'shop' })
      .add('relay', unread)
      .add('db', { ...unread, port: 5432 });
    expect(await linksIn(own)).toEqual(['web db Release Ready']);
  });

  it('are found among many other hosts', async () => {
    const FEEDS = Array.from({ length: 99 }, (_, index) => `https://a${index}.example.com`).join(
      '\n',
    );
    expect(await linksIn(shop({ env: { FEEDS, PGHOST: 'db' } }).add('db'))).toHaveLength(1);
  });

  it('keep an outage in the status while the alarm outlasts it', async () => {
    const own = shop({ env: { PGHOST: 'db' } });
    const subject = { workload: own.state.workloads('shop')[0]?.ref };
    const incident: Json = { metadata: { namespace: 'shop' }, spec: { subject }, status: {} };
    const fault: Json = { symptoms: [{ subject, symptom: { sinceMs: ONSET_MS } }] };
    for (const ready of [false, true]) {
      await own.add('db', { ready }).clues('Dependency');
      incident.status.investigation = investigationStatus(
        own.investigator.cluesOf,
        incident,
        fault,
        own.state,
      );
    }
    expect(incident.status.investigation.dependencies).toMatchObject([
      { state: 'Ready', earlierState: 'Down' },
    ]);
  });

  it('lead over two hops, to what the last one logs', async () => {
    const own = shop()
      .add('pool', { ip: '10.96.0.7', container: { envFrom: [{ configMapRef: { name: 'ini' } }] } })
      .add('db', { env: { S3_HOST: 'third' }, startedS: -5 })
      .add('third')
      .log('web-0', ['Error: connect ECONNREFUSED 10.96.0.7:6432', 0])
      .log('db-0', [READ_ONLY, 0]);
    own.put('configmaps', {
      metadata: { name: 'ini' },
      data: { 'a.ini': '; host=third\n* = host=db port=5432' },
    });
    expect(await linksIn(own)).toEqual(['web pool Error Ready', 'pool db Setting Ready']);
    expect(await own.clues('Error')).toMatchObject([
      { server: { name: 'pool' } },
      { workload: { name: 'db' } },
    ]);
    const rows = investigationSchema.parse(investigationRows(own.ask(), ONSET_MS));
    expect(rows.dependencies[1]?.restartedAt).toBe(timeOf(-5));
  });

  it('follow from a shared Secret or release, towards the store only', async () => {
    const shared = { secret: 'login', release: 'shop' };
    const own = shop(shared)
      .add('db', { ...shared, port: 5432 })
      .add('cache', { port: 6379, targetPort: 'main', replicas: 0 })
      .add('front', { release: 'shop', container: { args: ['--upstream', 'web'] } })
      .add('docs', { release: 'docs' });
    expect(await linksIn(own)).toEqual(['web cache Port Stopped', 'web db Secret,Release Ready']);
    expect(await linksIn(own, 'db')).toEqual([]);
    expect(own.requests.map(({ resource }) => resource)).not.toContain('secrets');
  });

  it.each([
    ['connect ECONNREFUSED 10.96.0.9:5432', '10.96.0.9 Error Outside'],
    ['getaddrinfo ENOTFOUND db.other.svc', 'db.other.svc Error Outside'],
    ['getaddrinfo ENOTFOUND db', 'db Error Missing'],
  ])('stay in the namespace after %s', async (line, link) => {
    const own = shop()
      .add('db', { namespace: 'other', ip: '10.96.0.9' })
      .log('web-0', [`Error: ${line}`, 0]);
    expect(await linksIn(own)).toEqual([`web ${link}`]);
    expect(
      [...own.requests, ...own.logs.requests].filter(({ namespace }) => namespace !== 'shop'),
    ).toEqual([]);
  });
});

describe('reads', () => {
  it('of a new fault come first while those of many namespaces are repeated', async () => {
    const own = shop({ replicas: 5 });
    const teams = Array.from({ length: 30 }, (_, index) => `team-${index}`);
    for (const name of teams) own.add(name, { namespace: name, replicas: 5 });
    for (let s = 0; s < 40; s += 2) {
      await own.clock.advance(2_000);
      for (const name of teams) own.ask(name, name);
    }
    await own.clock.advance(0);
    own.ask();
    await own.clock.advance(0);
    expect(own.ask()).toMatchObject({ isPending: false, checked: [{ pods: 5 }, { pods: 5 }] });
  });

  it.each([
    ['Disabled', null],
    ['Forbidden', () => Promise.reject({ code: 403 })],
    ['Failed', () => Promise.reject(new Error('timeout'))],
    ['Pending', () => new Promise<string>(() => undefined)],
  ])('are reported as %s', async (result, read) => {
    const own = new Namespaces(read).add('web');
    expect(own.ask().isPending).toBe(true);
    await own.clock.advance(11_000);
    expect(own.ask()).toMatchObject({ isPending: false, checked: [{ what: 'Logs', result }, {}] });
  });

  it.each([
    ['respond', async () => '', 40 + 2 * 20],
    ['hang', () => new Promise<string>(() => undefined), 4],
  ])(
    'are bounded when the logs of 500 workloads %s, and another namespace does not wait',
    async (_, ofFlood, most) => {
      const flood = vi.fn(ofFlood);
      const own = new Namespaces(async ({ namespace }: LogRequest) =>
        namespace === 'shop' ? `${timeOf(1)} ${READ_ONLY}` : flood(),
      ).add('web');
      const names = Array.from({ length: 500 }, (__, index) => `app-${index}`);
      for (const name of names) own.add(name, { namespace: 'flood' });
      for (let s = 0; s < 18; s += 1) {
        own.investigator.follow([]);
        for (const name of names) own.ask(name, 'flood');
        await own.clock.advance(1_000);
      }
      expect(await own.clues('Error')).toHaveLength(1);
      expect(flood.mock.calls.length).toBeLessThanOrEqual(most);
      expect(own.requests.length).toBeLessThan(90);
    },
  );
});
