// SPDX-License-Identifier: Apache-2.0
/** The name, kind, attributes and status of a span, as OpenTelemetry's instrumentation sets them. */
import type { Service } from '../episode.ts';
import type { Operation, Outcome } from '../world/traffic.ts';
import { ROUTES, STATUS } from './histograms.ts';
import { type Attributes, Writer } from './protobuf.ts';

const KIND = { server: 2, client: 3 } as const;
const GRPC_CODE: Record<Outcome, number> = {
  ok: 0,
  error: 13,
  overloaded: 14,
  refused: 14,
  timeout: 4,
};
const METHODS = ['Get', 'List', 'Search', 'Summarize'];
const NO_RESPONSE: Partial<Record<Outcome, readonly [type: string, message: string]>> = {
  refused: ['ECONNREFUSED', 'connection refused'],
  timeout: ['ETIMEDOUT', 'deadline exceeded'],
};

type Described = readonly [name: string, attributes: Attributes];

const grpc = (service: string, { route, outcome }: Operation): Described => [
  `shop.${service}/${METHODS[route]}`,
  {
    'rpc.system': 'grpc',
    'rpc.service': `shop.${service}`,
    'rpc.method': METHODS[route]!,
    'rpc.grpc.status_code': GRPC_CODE[outcome],
  },
];

const http = (outcome: Outcome): Attributes => ({
  'http.request.method': 'GET',
  ...(outcome in NO_RESPONSE ? {} : { 'http.response.status_code': STATUS[outcome] }),
  ...(outcome !== 'ok' && { 'error.type': NO_RESPONSE[outcome]?.[0] ?? String(STATUS[outcome]) }),
});

const served = (operation: Operation): Described => {
  const { service, route, outcome } = operation;
  if (service.spec.protocol === 'grpc') return grpc(service.spec.name, operation);
  return [`GET ${ROUTES[route]}`, { ...http(outcome), 'http.route': ROUTES[route]! }];
};

const called = (operation: Operation, callee: Service | undefined): Described => {
  const { peer, outcome, service } = operation;
  const address = { 'server.address': callee?.name ?? `${peer}.example.com` };
  if (peer === 'postgres' || callee?.setup !== undefined) {
    const table = service.spec.name;
    const query = {
      'db.system.name': 'postgresql',
      'db.query.text': `SELECT * FROM ${table} WHERE id = $1`,
    };
    const type = NO_RESPONSE[outcome]?.[0];
    return [`SELECT ${table}`, { ...query, ...address, ...(type && { 'error.type': type }) }];
  }
  const [name, attributes] =
    callee?.protocol === 'grpc' ? grpc(callee.name, operation) : ['GET', http(outcome)];
  return [name, { ...attributes, ...address, 'server.port': callee ? 8080 : 443 }];
};

/** Encodes the fields that all spans of one operation and outcome share. */
export const spanFields = (operation: Operation, callee: Service | undefined): Uint8Array => {
  const { peer, outcome, lookupError } = operation;
  const refusal = operation.isLoginRefused
    ? 'password authentication failed'
    : NO_RESPONSE[outcome]?.[1];
  const message = lookupError ? `getaddrinfo ${lookupError} ${peer}` : refusal;
  const [name, attributes] = peer === null ? served(operation) : called(operation, callee);
  const writer = new Writer().text(5, name).small(6, peer === null ? KIND.server : KIND.client);
  writer.attributes(9, attributes);
  if (outcome !== 'ok') writer.message(15, () => writer.text(2, message ?? '').small(3, 2));
  return writer.take();
};

/** Encodes the name and the attributes of the span event of a flag's evaluation. */
export const flagFields = (variant: number): Uint8Array =>
  new Writer()
    .text(2, 'feature_flag.evaluation')
    .attributes(3, {
      'feature_flag.key': 'new-pricing',
      'feature_flag.result.variant': `v${variant}`,
    })
    .take();
