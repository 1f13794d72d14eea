// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonReader } from '../../../../src/kubernetes/client/transport/read-json.ts';
import { podFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { bulkOf, trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';
import { rawPod } from './raw-objects.ts';

const PODS = { group: '', resource: 'pods' };
const MIB = 2 ** 20;
const resources = { limits: { memory: '1Gi' }, requests: { memory: '600Mi' } };

type Variables = Readonly<Record<string, string | object>>;

const podWith = (variables: Variables, line: object = {}) => {
  const env = Object.entries(variables).map(([name, value]) =>
    typeof value === 'string' ? { name, value } : { name, valueFrom: value },
  );
  return { ...rawPod(), spec: { containers: [{ name: 'app', resources, env, ...line }] } };
};

/** As a watch reads a pod. */
const watched = (pod: object) =>
  trimmed(PODS, new JsonReader(bulkOf(PODS)).read(Buffer.from(JSON.stringify(pod))) as object);

const sh = (script: string) => ({ command: ['sh', '-c', script] });
const field = (resource: string, divisor = '0') => ({ resourceFieldRef: { resource, divisor } });

describe('the heap ceiling of a container with a limit of 1Gi', () => {
  it.each<[number | null, Variables, object?]>([
    [900, { GOMEMLIMIT: '900MiB' }],
    [900, { GOMEMLIMIT: '921600KiB' }],
    [900, { GOMEMLIMIT: '943718400B' }],
    [900, { GOMEMLIMIT: '943718400' }],
    [null, { GOMEMLIMIT: 'off' }],
    [null, { GOMEMLIMIT: '900M' }],
    [null, { GOMEMLIMIT: '1GiB' }],
    [null, { GOMEMLIMIT: field('limits.memory') }],
    [600, { GOMEMLIMIT: field('requests.memory') }],
    [600, { SIZE: field('requests.memory', '1Mi'), GOMEMLIMIT: '$(SIZE)MiB' }],
    [null, { GOMEMLIMIT: { configMapKeyRef: { name: 'sizes', key: 'go' } } }],
    [800, { GOMEMLIMIT: '900MiB' }, sh('export GOMEMLIMIT="800MiB"; exec /app')],
    [512, {}, { command: ['java', '-Xmx256m', '-Xmx512M', '-jar', 'app.jar', '-Xmx64m'] }],
    [512, {}, { args: ['-XX:MaxHeapSize=524288k'] }],
    [null, { JAVA_TOOL_OPTIONS: '-Xmx512m' }, { args: ['-Xmx2g'] }],
    [768, { JAVA_TOOL_OPTIONS: '-Dx=1 -XX:MaxRAMPercentage=75.0' }],
    [256, { JAVA_TOOL_OPTIONS: '-XX:MaxRAM=512m -XX:MaxRAMPercentage=50' }],
    [300, { JAVA_TOOL_OPTIONS: '-Xmx300m' }, { args: ['-XX:MaxRAMPercentage=75'] }],
    [400, { JDK_JAVA_OPTIONS: '-Xmx400m', JAVA_TOOL_OPTIONS: '-Xmx300m' }],
    [200, { _JAVA_OPTIONS: '-Xmx200m' }, { args: ['-Xmx300m'] }],
    [500, { JAVA_OPTS: '-Xmx500m', JDK_JAVA_OPTIONS: '-Xmx400m' }],
    [700, { CATALINA_OPTS: '-Xmx700m', JAVA_OPTS: '-Xmx500m' }],
    [700, { KAFKA_HEAP_OPTS: '-Xms1m -Xmx700m' }],
    [null, { JAVA_OPTS: '-Xmx500m' }, { command: ['/usr/bin/java', '-jar', 'app.jar'] }],
    [500, { JAVA_OPTS: '-Xmx500m' }, sh('exec java -Xmx100m $JAVA_OPTS -jar app.jar')],
    [640, {}, sh(`java \${OPTIONS:--Xmx640m} -jar app.jar`)],
    [640, {}, sh('JAVA_OPTS="-Xms1m -Xmx640m" ./start.sh')],
    [700, { NODE_OPTIONS: '--enable-source-maps --max-old-space-size=700' }],
    [600, { NODE_OPTIONS: '--max-old-space-size=700' }, { args: ['--max_old_space_size=600'] }],
    [512, { NODE_OPTIONS: '--max-old-space-size-percentage=50 --max-old-space-size=700' }],
    [512, { DOTNET_GCHeapHardLimit: '0x20000000', COMPlus_GCHeapHardLimit: '10000000' }],
    [256, { COMPlus_GCHeapHardLimit: '10000000', DOTNET_GCHeapHardLimitPercent: '4B' }],
    [768, { DOTNET_GCHeapHardLimitPercent: '4B' }],
    [null, { DOTNET_GCHeapHardLimitPercent: '75' }],
    [null, { GOMEMLIMIT: '900MiB' }, { resources: {} }],
    [800, {}, { args: ['--maxmemory', '800MB', '--maxmemory-samples', '5'] }],
    [8e8 / MIB, {}, { args: ['--maxmemory 800m'] }],
    [null, { REDIS_ARGS: '--maxmemory 800mb' }, { args: ['--maxmemory', '0'] }],
    [800, { VALKEY_EXTRA_FLAGS: '--maxmemory 800mb --maxmemory-clients 10%' }],
    [600, { SIZE: field('requests.memory') }, { args: ['--maxmemory', '$(SIZE)'] }],
    [700, {}, sh('exec redis-server --maxmemory \\\r\n "700mb"\r\n  # --maxmemory 1mb')],
    [700, {}, sh('echo "MAXMEMORY 700Mb" >> redis.conf; redis-server redis.conf')],
    [768, { DFLY_maxmemory: '0.75GiB' }],
    [null, {}, { args: ['--maxmemory', '2gb'] }],
    [850, {}, { image: 'memcached:1.6', args: ['-m 850', '-I 5m', '-c 16384'] }],
    [850, {}, { command: ['memcached', '-m850'] }],
    [850, {}, { name: 'memcached', args: ['--memory-limit=850'] }],
    [850, { MEMCACHED_CACHE_SIZE: '850' }, { image: 'bitnami/memcached' }],
    [null, { MEMCACHED_HOST: 'cache' }, { image: 'shop', args: ['-m', '850'] }],
    [700, {}, sh('varnishd -s malloc,700M -s Transient=malloc,50M')],
    [700, { VARNISH_SIZE: '700M' }, { image: 'varnish' }],
    [512, {}, { args: ['-c', 'shared_buffers=512MB', '-c', 'work_mem=4MB'] }],
    [512, {}, { args: ['--shared-buffers=65536'] }],
    [512, { SPILO_CONFIGURATION: '{"parameters":{"shared_buffers":"512 MB"}}' }],
    [640, { MYSQL_EXTRA_FLAGS: '--innodb_buffer_pool_size=640M' }],
    [640, {}, { args: ['--innodb-buffer-pool-size', '671088640'] }],
    [256, { MONGODB_EXTRA_FLAGS: '--wiredTigerCacheSizeGB=0.25' }],
    [256, {}, sh('exec /cockroach/cockroach start --cache=25% --max-sql-memory=30%')],
    [256, {}, sh('cockroach start --cache .25')],
    [900, { MSSQL_MEMORY_LIMIT_MB: '900' }],
  ])('is %s MiB with %j and %j', (mebibytes, variables, line) => {
    const pod = podWith(variables, line);
    const { heapCeiling } = podFacts(pod)!.containers[0]!;
    expect(heapCeiling?.bytes ?? null).toBe(mebibytes && mebibytes * MIB);
    expect(podFacts(watched(pod))).toEqual(podFacts(pod));
    expect(watched(watched(pod))).toEqual(watched(pod));
  });

  it('is all that the watch cache keeps of the environment and the command line', async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        const secret = `-Dpassword=hunter2${text}`;
        const pod = podWith({ JAVA_OPTS: `-Xmx512m ${secret}` }, { args: [secret] });
        expect(watched(pod)).toEqual(watched(podWith({ JAVA_OPTS: '-Xmx512m' })));
      }),
    );
  });

  it('is read from a manifest whose references would expand without end', () => {
    const nested = Array.from({ length: 60 }, (_, n) => [`V${n + 1}`, `$(V${n})`.repeat(100)]);
    const pod = podWith({ V0: 'x', ...Object.fromEntries(nested), GOMEMLIMIT: '900MiB' });
    expect(podFacts(pod)?.containers[0]?.heapCeiling?.setting).toBe('GOMEMLIMIT');
  });
});
