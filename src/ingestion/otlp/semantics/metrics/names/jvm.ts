// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, level, type Quantity } from './quantity.ts';

/** `area` and `id` are Micrometer's, whose `jvm.memory.used` is otherwise the same. */
const MEMORY = {
  type: 'jvm.memory.type',
  pool: 'jvm.memory.pool.name',
  area: 'jvm.memory.type',
  id: 'jvm.memory.pool.name',
};
const BUFFER = { pool: 'jvm.buffer.pool.name' };
const GC = { gc: 'jvm.gc.name', action: 'jvm.gc.action', cause: 'jvm.gc.cause' };
const old = (name: string): string => `process.runtime.jvm.${name}`;

/** The Java virtual machine. */
export const JVM: readonly Quantity[] = [
  level('jvm.memory.used', 'memory', { rename: MEMORY, old: [old('memory.usage')] }),
  level('jvm.memory.committed', 'memory', { rename: MEMORY, old: [old('memory.committed')] }),
  level('jvm.memory.limit', 'memory', { rename: MEMORY, old: [old('memory.limit')] }),
  level('jvm.memory.init', 'memory', { rename: MEMORY, old: [old('memory.init')] }),
  level('jvm.memory.used_after_last_gc', 'memory', {
    rename: MEMORY,
    old: [old('memory.usage_after_last_gc')],
  }),
  distribution('jvm.gc.duration', 'time', {
    attributes: ['jvm.gc.name', 'jvm.gc.action'],
    rename: GC,
    old: [
      { name: old('gc.duration'), unit: 'ms' },
      { name: 'jvm.gc.pause', unit: 'ms', isForeign: true },
    ],
  }),
  level('jvm.thread.count', 'count', {
    rename: { daemon: 'jvm.thread.daemon', state: 'jvm.thread.state' },
    old: [old('threads.count'), { name: 'jvm.threads.live', isForeign: true }],
  }),
  // The conventions have no such metric. These are Micrometer's name and that of the Prometheus client.
  level('jvm.threads.deadlocked', 'count', {
    old: [{ name: 'jvm_threads_deadlocked', isForeign: true }],
  }),
  level('jvm.class.count', 'count', { old: [old('classes.current_loaded')] }),
  increment('jvm.class.loaded', 'count', { old: [old('classes.loaded')] }),
  increment('jvm.class.unloaded', 'count', { old: [old('classes.unloaded')] }),
  increment('jvm.cpu.time', 'time'),
  level('jvm.cpu.count', 'count'),
  level('jvm.cpu.recent_utilization', 'ratio', { old: [old('cpu.utilization')] }),
  level('jvm.system.cpu.utilization', 'ratio', { old: [old('system.cpu.utilization')] }),
  level('jvm.system.cpu.load_1m', 'count', { old: [old('system.cpu.load_1m')] }),
  level('jvm.buffer.memory.used', 'memory', {
    rename: BUFFER,
    old: ['jvm.buffer.memory.usage', old('buffer.usage')],
  }),
  level('jvm.buffer.memory.limit', 'memory', { rename: BUFFER, old: [old('buffer.limit')] }),
  level('jvm.buffer.count', 'count', { rename: BUFFER, old: [old('buffer.count')] }),
  level('jvm.file_descriptor.count', 'count'),
  level('jvm.file_descriptor.limit', 'count'),
];
