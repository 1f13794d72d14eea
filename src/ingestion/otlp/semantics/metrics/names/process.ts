// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

/** `type` is what the SDK for Python says. */
const CPU = { state: 'cpu.mode', 'process.cpu.state': 'cpu.mode', type: 'cpu.mode' };
/** The SDK for Python has these beside the names of the conventions; older ones have nothing else. */
const python = (name: string): string => `process.runtime.cpython.${name}`;
const FAULT = 'system.paging.fault.type';

/** Processes, as they measure themselves. */
export const PROCESS: readonly Quantity[] = [
  level('process.memory.usage', 'memory', {
    gauge: { quantity: 'process.memory.usage', rank: 3 },
    old: ['process.memory.physical_usage', 'process_resident_memory_bytes'],
  }),
  level('process.memory.virtual', 'memory', {
    old: ['process.memory.virtual_usage', 'process_virtual_memory_bytes'],
  }),
  increment('process.cpu.time', 'time', {
    attributes: ['cpu.mode'],
    rename: CPU,
    old: [python('cpu_time'), 'process_cpu_seconds_total'],
  }),
  level('process.cpu.utilization', 'ratio', { rename: CPU }),
  level('process.unix.file_descriptor.count', 'count', {
    old: [
      'process.open_file_descriptor.count',
      'process.open_file_descriptors',
      'process_open_fds',
    ],
  }),
  level('process.windows.handle.count', 'count', { old: ['process.handles'] }),
  level('process.thread.count', 'count', { old: ['process.threads', python('thread_count')] }),
  level('process.uptime', 'time', { isRising: true }),
  increment('process.context_switches', 'count', {
    attributes: ['process.context_switch.type'],
    rename: { type: 'process.context_switch.type' },
    old: [python('context_switches')],
  }),
  increment('process.paging.faults', 'count', {
    attributes: [FAULT],
    rename: { type: FAULT, 'process.paging.fault_type': FAULT },
  }),
  increment('process.disk.io', 'memory', {
    attributes: ['disk.io.direction'],
    rename: { direction: 'disk.io.direction' },
  }),
  increment('process.network.io', 'memory', {
    attributes: ['network.io.direction'],
    rename: { direction: 'network.io.direction' },
  }),
];
