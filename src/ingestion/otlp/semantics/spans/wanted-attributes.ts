// SPDX-License-Identifier: Apache-2.0
/**
 * The attributes of spans that are read, in old and new names of the semantic conventions. All others
 * are passed over by the decoder.
 */
import { UNIQUE_ATTRIBUTES } from '../../../../base/domain/telemetry/telemetry.ts';
import { type WantedKeys, wantedKeys } from '../../decode/wanted-keys.ts';

/** What an attribute of a span tells. Where two names mean the same, the new one wins. */
export const SPAN_ROLE = {
  none: 0,
  peerService: 1,
  oldPeerService: 2,
  databaseSystem: 3,
  oldDatabaseSystem: 4,
  databaseNamespace: 5,
  oldDatabaseName: 6,
  messagingSystem: 7,
  destination: 8,
  oldDestination: 9,
  host: 10,
  oldHost: 11,
  address: 12,
  oldAddress: 13,
  olderAddress: 14,
  errorType: 15,
  httpStatus: 16,
  oldHttpStatus: 17,
  operation: 18,
  oldOperation: 19,
  oldUrl: 20,
  rpcStatus: 21,
  micrometerStatus: 22,
  micrometerOutcome: 23,
  userAgent: 24,
  contentType: 25,
  operationName: 26,
  envoyFlags: 27,
} as const;

const ROLES: Readonly<Record<string, number>> = {
  'service.peer.name': SPAN_ROLE.peerService,
  'peer.service': SPAN_ROLE.oldPeerService,
  'db.system.name': SPAN_ROLE.databaseSystem,
  'db.system': SPAN_ROLE.oldDatabaseSystem,
  'db.namespace': SPAN_ROLE.databaseNamespace,
  'db.name': SPAN_ROLE.oldDatabaseName,
  'messaging.system': SPAN_ROLE.messagingSystem,
  'messaging.destination.name': SPAN_ROLE.destination,
  'messaging.destination': SPAN_ROLE.oldDestination,
  'network.peer.address': SPAN_ROLE.address,
  'net.sock.peer.addr': SPAN_ROLE.oldAddress,
  'net.peer.ip': SPAN_ROLE.olderAddress,
  'error.type': SPAN_ROLE.errorType,
  'messaging.operation.type': SPAN_ROLE.operation,
  'messaging.operation': SPAN_ROLE.oldOperation,
  'messaging.operation.name': SPAN_ROLE.operationName,
};

/** The same for values that get no symbols: they differ each time, or only their bytes are compared. */
const TEXT_ROLES: Readonly<Record<string, number>> = {
  // Only the host of a call becomes a symbol: that of a server span is whatever its client sent.
  'server.address': SPAN_ROLE.host,
  'net.peer.name': SPAN_ROLE.oldHost,
  // All that clients for Python say of the other end, unless they were told to use the new names.
  'http.url': SPAN_ROLE.oldUrl,
  'http.response.status_code': SPAN_ROLE.httpStatus,
  'http.status_code': SPAN_ROLE.oldHttpStatus,
  'rpc.response.status_code': SPAN_ROLE.rpcStatus,
  'rpc.status_code': SPAN_ROLE.rpcStatus,
  'rpc.grpc.status_code': SPAN_ROLE.rpcStatus,
  'rpc.connect_rpc.error_code': SPAN_ROLE.rpcStatus,
  'grpc.status_code': SPAN_ROLE.rpcStatus,
  status: SPAN_ROLE.micrometerStatus,
  outcome: SPAN_ROLE.micrometerOutcome,
  'user_agent.original': SPAN_ROLE.userAgent,
  'http.user_agent': SPAN_ROLE.userAgent,
  user_agent: SPAN_ROLE.userAgent,
  'http.response.header.content-type': SPAN_ROLE.contentType,
  'http.response.header.content_type': SPAN_ROLE.contentType,
  response_flags: SPAN_ROLE.envoyFlags,
};
const ALL_ROLES = { ...ROLES, ...TEXT_ROLES };

/** Attributes that hold the path of a request, or its whole URL. */
export const PATH_ATTRIBUTES = ['url.path', 'http.target', 'http.url', 'http.path'] as const;
export const FLAG_ATTRIBUTE = {
  key: 'feature_flag.key',
  variant: 'feature_flag.result.variant',
  oldVariant: 'feature_flag.variant',
  value: 'feature_flag.result.value',
} as const;
/** Read only for the few spans that a reader asks about, or that have a flag. */
const ON_DEMAND = [
  ...PATH_ATTRIBUTES,
  'exception',
  'exception.message',
  ...Object.values(FLAG_ATTRIBUTE),
];

/** What is read of log records and of events of spans. */
const LOG_ATTRIBUTES = ['exception.type', 'event.name'] as const;

const isText = (name: string): boolean => UNIQUE_ATTRIBUTES.includes(name);

/** Compiles what RED, the service graph and logs read, with what detectors want besides. */
export const wantedSpanAttributes = (more: readonly string[] = []): WantedKeys =>
  wantedKeys(
    [...Object.keys(ROLES), ...LOG_ATTRIBUTES, ...more.filter((name) => !isText(name))],
    [...Object.keys(TEXT_ROLES), ...ON_DEMAND, ...more.filter(isText)],
  );

/** Gives the role of each key id of a set; other keys have {@link SPAN_ROLE.none}. */
export const rolesOf = (wanted: WantedKeys | null): Uint8Array => {
  const roles = new Uint8Array((wanted?.names.length ?? 0) + 1);
  wanted?.names.forEach((name, index) => {
    if (Object.hasOwn(ALL_ROLES, name)) roles[index + 1] = ALL_ROLES[name]!;
  });
  return roles;
};
