// SPDX-License-Identifier: Apache-2.0
/** Old and new names of attributes of metrics, with their values, in one canonical form. */
import { GRPC_STATUS } from '../../../../analysis/requests/status-codes.ts';
import { DATABASE_SYSTEMS } from '../database-systems.ts';
import type { Quantity } from './names/quantity.ts';

/** Old names that mean the same wherever they stand, with their new ones. */
export const ATTRIBUTE_RENAMES: Readonly<Record<string, string>> = {
  'http.method': 'http.request.method',
  'http.status_code': 'http.response.status_code',
  'http.scheme': 'url.scheme',
  'http.host': 'server.address',
  'http.server_name': 'server.address',
  'http.flavor': 'network.protocol.version',
  'net.host.name': 'server.address',
  'net.host.port': 'server.port',
  'net.protocol.name': 'network.protocol.name',
  'net.protocol.version': 'network.protocol.version',
  'net.transport': 'network.transport',
  'net.sock.peer.addr': 'network.peer.address',
  'net.peer.ip': 'network.peer.address',
  'db.system': 'db.system.name',
  'db.operation': 'db.operation.name',
  'db.name': 'db.namespace',
  'db.sql.table': 'db.collection.name',
  'db.mongodb.collection': 'db.collection.name',
  'db.cassandra.table': 'db.collection.name',
  'db.cosmosdb.container': 'db.collection.name',
  'db.redis.database_index': 'db.namespace',
  'db.elasticsearch.cluster.name': 'db.namespace',
  'db.client.connections.pool.name': 'db.client.connection.pool.name',
  'db.client.connections.state': 'db.client.connection.state',
  'rpc.system': 'rpc.system.name',
  'rpc.response.status_code': 'rpc.status_code',
  'rpc.connect_rpc.error_code': 'rpc.status_code',
  'messaging.system': 'messaging.system.name',
  'messaging.operation': 'messaging.operation.type',
  'messaging.kafka.consumer.group': 'messaging.consumer.group.name',
  'messaging.eventhubs.consumer.group': 'messaging.consumer.group.name',
  'messaging.kafka.destination.partition': 'messaging.destination.partition.id',
  'messaging.servicebus.destination.subscription_name': 'messaging.destination.subscription.name',
  'system.device': 'system.device.name',
  'system.cpu.logical_number': 'cpu.logical_number',
};

/** Old values with their new ones, by the new name of the attribute. */
export const VALUE_RENAMES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'db.system.name': DATABASE_SYSTEMS,
  'messaging.operation.type': { publish: 'send', deliver: 'process' },
  'jvm.memory.type': { nonheap: 'non_heap' },
};

const SERVICE = 'rpc.service';
const GRPC_CODE = 'rpc.grpc.status_code';

/** Keys as a Prometheus exporter writes them, with the canonical ones. */
const PROMETHEUS_KEYS = ((): ReadonlyMap<string, string> => {
  const found = new Map<string, string>();
  const add = (key: string, canonical: string): void => {
    if (key.includes('.')) found.set(key.replaceAll('.', '_'), canonical);
  };
  for (const [old, canonical] of Object.entries(ATTRIBUTE_RENAMES)) {
    add(old, canonical);
    add(canonical, canonical);
  }
  for (const key of ['error.type', 'http.route', 'rpc.method', 'url.scheme', 'server.address']) {
    add(key, key);
  }
  for (const key of [SERVICE, GRPC_CODE]) add(key, key);
  return found;
})();

const canonicalKey = (quantity: Quantity, key: string): string => {
  const { rename } = quantity;
  if (rename !== undefined && Object.hasOwn(rename, key)) return rename[key]!;
  if (Object.hasOwn(ATTRIBUTE_RENAMES, key)) return ATTRIBUTE_RENAMES[key]!;
  return fromPrometheus(quantity, key);
};

const fromPrometheus = (quantity: Quantity, key: string): string => {
  if (!key.includes('_') || key.includes('.')) return key;
  for (const own of [...(quantity.attributes ?? []), ...Object.values(quantity.rename ?? {})]) {
    if (own.replaceAll('.', '_') === key) return own;
  }
  return PROMETHEUS_KEYS.get(key) ?? key;
};

/** Attributes in canonical form, sorted by key. */
export type AttributeList = readonly (readonly [key: string, value: string])[];

/**
 * Gives the canonical attributes of a point: new names, new values, of increments and distributions
 * only those that tell series apart. Where an old and a new name both come, the new one counts.
 */
export const canonicalAttributes = (
  quantity: Quantity,
  attributes: ReadonlyMap<string, string>,
  set: Readonly<Record<string, string>> = {},
): AttributeList => {
  const found = new Map<string, string>();
  for (const [key, value] of attributes) {
    const canonical = canonicalKey(quantity, key);
    if (canonical !== key && (found.has(canonical) || attributes.has(canonical))) continue;
    found.set(canonical, renamedValue(canonical, value));
  }
  joinRpc(found);
  for (const [key, value] of Object.entries(set)) found.set(key, value);
  const kept =
    quantity.kind === 'level' ? [...found] : [...found].filter(([key]) => isKept(quantity, key));
  return kept.sort(([left], [right]) => (left < right ? -1 : 1));
};

const isKept = ({ attributes = [], fromResource = [] }: Quantity, key: string): boolean =>
  attributes.includes(key) || fromResource.includes(key);

const renamedValue = (key: string, value: string): string => {
  const values = Object.hasOwn(VALUE_RENAMES, key) ? VALUE_RENAMES[key]! : undefined;
  return values !== undefined && Object.hasOwn(values, value) ? values[value]! : value;
};

/** `rpc.service` went into `rpc.method`, and the number of a gRPC status became its name. */
const joinRpc = (found: Map<string, string>): void => {
  const service = found.get(SERVICE);
  const method = found.get('rpc.method');
  if (service !== undefined) {
    found.delete(SERVICE);
    if (method === undefined) found.set('rpc.method', service);
    else if (!method.includes('/')) found.set('rpc.method', `${service}/${method}`);
  }
  const code = found.get(GRPC_CODE);
  if (code === undefined) return;
  found.delete(GRPC_CODE);
  if (!found.has('rpc.status_code'))
    found.set('rpc.status_code', GRPC_STATUS[Number(code)] ?? code);
};
