// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, level, type Quantity } from './quantity.ts';

/** The Go runtime. */
export const GO: readonly Quantity[] = [
  level('go.memory.used', 'memory'),
  level('go.memory.limit', 'memory'),
  level('go.memory.gc.goal', 'memory'),
  increment('go.memory.allocated', 'memory'),
  increment('go.memory.allocations', 'count'),
  increment('go.memory.gc.cycles', 'count', { old: ['process.runtime.go.gc.count'] }),
  distribution('go.memory.gc.pause.duration', 'time'),
  level('go.goroutine.count', 'count', {
    old: ['process.runtime.go.goroutines', 'go_goroutines'],
  }),
  level('go.processor.limit', 'count'),
  distribution('go.schedule.duration', 'time'),
  increment('go.cpu.time', 'time', { attributes: ['go.cpu.state'] }),
];
