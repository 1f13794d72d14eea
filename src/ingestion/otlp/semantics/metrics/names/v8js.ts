// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, level, type Quantity } from './quantity.ts';

/** Node.js and its engine. */
export const V8JS: readonly Quantity[] = [
  level('v8js.memory.heap.used', 'memory'),
  level('v8js.memory.heap.space.size', 'memory', { old: ['v8js.memory.heap.limit'] }),
  level('v8js.memory.heap.space.available_size', 'memory', {
    old: ['v8js.heap.space.available_size'],
  }),
  level('v8js.memory.heap.space.physical_size', 'memory', {
    old: ['v8js.heap.space.physical_size'],
  }),
  level('v8js.resource.active', 'count'),
  distribution('v8js.gc.duration', 'time', { attributes: ['v8js.gc.type'] }),
  level('nodejs.eventloop.utilization', 'ratio'),
  increment('nodejs.eventloop.time', 'time', { attributes: ['nodejs.eventloop.state'] }),
  ...['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'].map((part) =>
    level(`nodejs.eventloop.delay.${part}`, 'time'),
  ),
];
