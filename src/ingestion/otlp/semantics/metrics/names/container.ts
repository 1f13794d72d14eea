// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

const FAULT = 'system.paging.fault.type';

/** Containers as the container runtime and the kubelet measure them. */
export const CONTAINER: readonly Quantity[] = [
  level('container.cpu.usage', 'cpu', { old: ['container.cpu.utilization'] }),
  increment('container.cpu.time', 'time', {
    attributes: ['cpu.mode'],
    rename: { state: 'cpu.mode' },
    old: ['container_cpu_usage_seconds_total'],
  }),
  level('container.memory.working_set', 'memory', {
    gauge: { quantity: 'container.memory.working_set', rank: 2 },
  }),
  level('container.memory.rss', 'memory', {
    gauge: { quantity: 'container.memory.rss', rank: 2 },
  }),
  // Anonymous and shared memory. No convention has it: the Prometheus source derives it.
  level('container.memory.unreclaimable', 'memory', {
    gauge: { quantity: 'container.memory.unreclaimable', rank: 2 },
  }),
  level('container.memory.usage', 'memory'),
  level('container.memory.available', 'memory'),
  increment('container.paging.faults', 'count', {
    attributes: [FAULT],
    rename: { type: FAULT, 'system.paging.type': FAULT },
    old: [
      'container.memory.paging.faults',
      [
        { name: 'container.memory.page_faults', set: { [FAULT]: 'minor' }, isCounterGauge: true },
        {
          name: 'container.memory.major_page_faults',
          set: { [FAULT]: 'major' },
          isCounterGauge: true,
        },
      ],
    ],
  }),
  increment('container.network.io', 'memory', {
    attributes: ['network.interface.name', 'network.io.direction'],
    rename: { interface: 'network.interface.name', direction: 'network.io.direction' },
  }),
  increment('container.disk.io', 'memory', {
    attributes: ['disk.io.direction', 'system.device.name'],
    rename: { direction: 'disk.io.direction', device: 'system.device.name' },
  }),
  level('container.filesystem.available', 'memory'),
  level('container.filesystem.capacity', 'memory'),
  level('container.filesystem.usage', 'memory'),
  level('container.uptime', 'time', { isRising: true }),
];
