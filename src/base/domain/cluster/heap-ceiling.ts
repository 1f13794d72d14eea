// SPDX-License-Identifier: Apache-2.0
/**
 * A heap ceiling is the size up to which a process is configured to fill its heap or cache, such as `-Xmx` or
 * `maxmemory`. Memory that grows towards such a ceiling may be no leak. This file lists the settings that declare one.
 */

import { EXPECTED_MEMORY } from './marks.ts';

const MIB = 2 ** 20;

/** How a cache or a database declares its size. */
export interface StoreSetting {
  /** Matches the option or the variable in front of the size, in lower case and with `-` for `_`. */
  readonly name: RegExp;
  /** For a name that other programs use too: a word that the container's name, image or command line must contain. */
  readonly program?: string;
  /** How many bytes a number without a unit stands for. The default is 1. */
  readonly unitBytes?: number;
  /** The units that are powers of 1000. All others are powers of 1024. */
  readonly decimalUnits?: RegExp;
}

/** How a runtime or a data store uses memory. */
export interface HeapRuntime {
  /** True if the process fails when its heap is full. Otherwise it collects more often, and keeps growing. */
  readonly isHard: boolean;
  /** The most that a process usually needs beside its heap: a fixed amount, plus a fraction of the ceiling. */
  readonly overhead: { readonly mebibytes: number; readonly fraction: number };
  /** The gauge that shows what survives a collection, summed over its series. */
  readonly heapGauge?: string;
  /** That gauge includes garbage, so only a sample after a fall counts. */
  readonly includesGarbage?: true;
  /** Present for a cache or a database. A language runtime has its own reader instead, because its settings override each other. */
  readonly store?: StoreSetting;
}

/** Fragmentation and the buffers of clients come on top of the declared size. */
const cache = (store: StoreSetting): HeapRuntime => ({
  isHard: false,
  overhead: { mebibytes: 128, fraction: 0.5 },
  store,
});
/** Sessions, sorts and other caches may together need as much as the buffer pool. */
const database = (store: StoreSetting): HeapRuntime => ({
  isHard: false,
  overhead: { mebibytes: 512, fraction: 1 },
  store,
});

const JVM: HeapRuntime = {
  isHard: true,
  overhead: { mebibytes: 256, fraction: 0.15 },
  heapGauge: 'jvm.memory.used_after_last_gc',
};

/** The runtimes, caches and databases, by the setting that declares their ceiling. */
export const HEAP_RUNTIMES = {
  [EXPECTED_MEMORY]: { isHard: false, overhead: { mebibytes: 0, fraction: 0.02 } },
  // It covers stacks and the runtime's own memory too.
  GOMEMLIMIT: { isHard: false, overhead: { mebibytes: 32, fraction: 0.03 } },
  '-Xmx': JVM,
  MaxRAMPercentage: JVM,
  '--max-old-space-size': {
    isHard: true,
    overhead: { mebibytes: 128, fraction: 0.1 },
    heapGauge: 'v8js.memory.heap.used',
    includesGarbage: true,
  },
  GCHeapHardLimit: {
    isHard: true,
    overhead: { mebibytes: 128, fraction: 0.1 },
    heapGauge: 'dotnet.gc.last_collection.heap.size',
  },
  // Redis, Valkey, KeyDB and Dragonfly.
  maxmemory: cache({ name: /maxmemory/, decimalUnits: /^[kmg]$/ }),
  'memcached -m': cache({
    name: /(?<![\w-])-[a-z]?m|--memory-limit|memcached-(?:cache-size|max-memory|memory-limit)/,
    program: 'memcache',
    unitBytes: MIB,
  }),
  'varnishd -s': cache({
    name: /(?<!transient=)s?(?:malloc|default),|varnish-size/,
    program: 'varnish',
  }),
  shared_buffers: database({ name: /c?shared-buffers/, unitBytes: 8_192 }),
  innodb_buffer_pool_size: database({ name: /innodb-buffer-pool-size/ }),
  wiredTigerCacheSizeGB: database({ name: /(?:wiredtiger)?cachesizegb/, unitBytes: 1_024 * MIB }),
  'cockroach --cache': database({
    name: /--cache/,
    program: 'cockroach',
    decimalUnits: /^[kmgt]b?$/,
  }),
  MSSQL_MEMORY_LIMIT_MB: database({ name: /mssql-memory-limit-mb/, unitBytes: MIB }),
} as const satisfies Record<string, HeapRuntime>;

/** The size up to which a container may fill its heap or cache, below the container's memory limit. */
export interface HeapCeiling {
  readonly setting: keyof typeof HEAP_RUNTIMES;
  readonly bytes: number;
}
