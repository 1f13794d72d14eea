// SPDX-License-Identifier: Apache-2.0
import { distribution, type Quantity } from './quantity.ts';

const ATTRIBUTES = ['rpc.system.name', 'rpc.method', 'rpc.status_code', 'error.type'] as const;

/** Remote procedure calls. */
export const RPC: readonly Quantity[] = [
  distribution('rpc.server.call.duration', 'time', {
    attributes: ATTRIBUTES,
    old: [{ name: 'rpc.server.duration', unit: 'ms' }],
  }),
  distribution('rpc.client.call.duration', 'time', {
    attributes: [...ATTRIBUTES, 'server.address'],
    rename: { 'net.peer.name': 'server.address' },
    old: [{ name: 'rpc.client.duration', unit: 'ms' }],
  }),
];
