// SPDX-License-Identifier: Apache-2.0

/** How a runtime uses memory. */
export interface HeapRuntime {
  /** The process fails when its heap is full. Otherwise it collects more often, and grows on. */
  readonly isHard: boolean;
  /** The most that a process usually needs beside its heap: so many MiB, and this fraction of the ceiling. */
  readonly overhead: readonly [mebibytes: number, fraction: number];
  /** The gauge that shows what survives a collection, summed over its series. */
  readonly heapGauge?: string;
  /** That gauge includes garbage, so only a sample after a fall counts. */
  readonly includesGarbage?: true;
}

const JVM: HeapRuntime = {
  isHard: true,
  overhead: [256, 0.15],
  heapGauge: 'jvm.memory.used_after_last_gc',
};

/** The runtimes, by the setting that declares their ceiling. */
export const HEAP_RUNTIMES = {
  // It covers stacks and the runtime's own memory too.
  GOMEMLIMIT: { isHard: false, overhead: [32, 0.03] },
  '-Xmx': JVM,
  MaxRAMPercentage: JVM,
  '--max-old-space-size': {
    isHard: true,
    overhead: [128, 0.1],
    heapGauge: 'v8js.memory.heap.used',
    includesGarbage: true,
  },
  GCHeapHardLimit: {
    isHard: true,
    overhead: [128, 0.1],
    heapGauge: 'dotnet.gc.last_collection.heap.size',
  },
} as const satisfies Record<string, HeapRuntime>;

/** The size up to which a container's runtime may fill its heap, below the container's memory limit. */
export interface HeapCeiling {
  readonly setting: keyof typeof HEAP_RUNTIMES;
  readonly bytes: number;
}
