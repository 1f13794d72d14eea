// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

const old = (name: string): string => `process.runtime.dotnet.${name}`;
const GENERATION = { generation: 'dotnet.gc.heap.generation' };

/** .NET. */
export const DOTNET: readonly Quantity[] = [
  level('dotnet.process.memory.working_set', 'memory', {
    gauge: { quantity: 'process.memory.usage', rank: 2 },
  }),
  level('dotnet.gc.last_collection.heap.size', 'memory', {
    rename: GENERATION,
    old: [old('gc.heap.size')],
  }),
  level('dotnet.gc.last_collection.heap.fragmentation.size', 'memory', {
    rename: GENERATION,
    old: [old('gc.heap.fragmentation.size')],
  }),
  level('dotnet.gc.last_collection.memory.committed_size', 'memory', {
    old: [old('gc.committed_memory.size')],
  }),
  increment('dotnet.gc.collections', 'count', {
    attributes: ['dotnet.gc.heap.generation'],
    rename: GENERATION,
    old: [old('gc.collections.count')],
  }),
  increment('dotnet.gc.heap.total_allocated', 'memory', {
    old: [old('gc.allocations.size')],
  }),
  increment('dotnet.gc.pause.time', 'time', { old: [{ name: old('gc.duration'), unit: 'ns' }] }),
  level('dotnet.thread_pool.thread.count', 'count', { old: [old('thread_pool.threads.count')] }),
  level('dotnet.thread_pool.queue.length', 'count', { old: [old('thread_pool.queue.length')] }),
  increment('dotnet.thread_pool.work_item.count', 'count', {
    old: [old('thread_pool.completed_items.count')],
  }),
  increment('dotnet.monitor.lock_contentions', 'count', {
    old: [old('monitor.lock_contention.count')],
  }),
  level('dotnet.timer.count', 'count', { old: [old('timer.count')] }),
  increment('dotnet.exceptions', 'count', {
    attributes: ['error.type'],
    old: [old('exceptions.count')],
  }),
  increment('dotnet.process.cpu.time', 'time', {
    attributes: ['cpu.mode'],
  }),
];
