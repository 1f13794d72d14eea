// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

const NODE = { scope: 'node' } as const;
const CPU = { state: 'cpu.mode', 'system.cpu.state': 'cpu.mode', cpu: 'cpu.logical_number' };
const NETWORK = {
  device: 'network.interface.name',
  direction: 'network.io.direction',
  protocol: 'network.transport',
  state: 'network.connection.state',
  'system.network.state': 'network.connection.state',
};
const INTERFACE = ['network.interface.name', 'network.io.direction'] as const;
const DISK = { device: 'system.device.name', direction: 'disk.io.direction' };
const DEVICE = ['system.device.name', 'disk.io.direction'] as const;
const FILES = {
  device: 'system.device.name',
  mode: 'system.filesystem.mode',
  mountpoint: 'system.filesystem.mountpoint',
  state: 'system.filesystem.state',
  type: 'system.filesystem.type',
};
const PAGING = {
  direction: 'system.paging.direction',
  state: 'system.paging.state',
  type: 'system.paging.fault.type',
  device: 'system.device.name',
};

/** Machines, as the Collector's hostmetrics receiver measures them. */
export const SYSTEM: readonly Quantity[] = [
  increment('system.cpu.time', 'time', {
    ...NODE,
    attributes: ['cpu.mode'],
    rename: CPU,
    old: [{ name: 'cpu.time' }],
  }),
  level('system.cpu.utilization', 'ratio', { ...NODE, rename: CPU, old: ['cpu.utilization'] }),
  ...['1m', '5m', '15m'].map((span) => level(`system.cpu.load_average.${span}`, 'count', NODE)),
  level('system.memory.usage', 'memory', { ...NODE, rename: { state: 'system.memory.state' } }),
  level('system.memory.limit', 'memory', NODE),
  level('system.memory.utilization', 'ratio', {
    ...NODE,
    rename: { state: 'system.memory.state' },
  }),
  level('system.memory.linux.available', 'memory', {
    ...NODE,
    old: ['system.linux.memory.available'],
  }),
  increment('system.network.io', 'memory', { ...NODE, attributes: INTERFACE, rename: NETWORK }),
  increment('system.network.errors', 'count', { ...NODE, attributes: INTERFACE, rename: NETWORK }),
  increment('system.network.packet.dropped', 'count', {
    ...NODE,
    attributes: INTERFACE,
    rename: NETWORK,
    old: ['system.network.dropped', 'system.network.dropped_packets'],
  }),
  increment('system.network.packet.count', 'count', {
    ...NODE,
    attributes: INTERFACE,
    rename: NETWORK,
    old: ['system.network.packets'],
  }),
  level('system.network.connection.count', 'count', {
    ...NODE,
    rename: NETWORK,
    old: ['system.network.connections'],
  }),
  increment('system.disk.io', 'memory', { ...NODE, attributes: DEVICE, rename: DISK }),
  increment('system.disk.operations', 'count', { ...NODE, attributes: DEVICE, rename: DISK }),
  increment('system.disk.operation_time', 'time', {
    ...NODE,
    attributes: DEVICE,
    rename: DISK,
    old: ['system.disk.time'],
  }),
  increment('system.disk.io_time', 'time', {
    ...NODE,
    attributes: ['system.device.name'],
    rename: DISK,
  }),
  level('system.filesystem.usage', 'memory', { ...NODE, rename: FILES }),
  level('system.filesystem.limit', 'memory', { ...NODE, rename: FILES }),
  level('system.filesystem.utilization', 'ratio', { ...NODE, rename: FILES }),
  level('system.paging.usage', 'memory', { ...NODE, rename: PAGING }),
  level('system.paging.utilization', 'ratio', { ...NODE, rename: PAGING }),
  increment('system.paging.faults', 'count', {
    ...NODE,
    attributes: ['system.paging.fault.type'],
    rename: { ...PAGING, 'system.paging.type': 'system.paging.fault.type' },
  }),
  increment('system.paging.operations', 'count', {
    ...NODE,
    attributes: ['system.paging.direction', 'system.paging.fault.type'],
    rename: PAGING,
  }),
  level('system.process.count', 'count', NODE),
  level('system.uptime', 'time', { ...NODE, isRising: true }),
];
