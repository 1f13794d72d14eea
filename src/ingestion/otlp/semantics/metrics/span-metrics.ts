// SPDX-License-Identifier: Apache-2.0
/** Reads the attributes with which the Collector's spanmetrics connector describes the spans that it counts. */

type Attributes = ReadonlyMap<string, string>;

/** A consumer span of this operation, or with it in its name, waits for messages and processes none. */
const WAITING = /(?:^| )(?:receive|poll|settle)(?: |$)/;
/** The conventions name a server span after its method and its route, if it has one. */
const HTTP_NAME = /^(?:HTTP )?(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)(?: (.*))?$/;

/** Finds an attribute, also in the spelling of Prometheus. */
export const attributeOf = (attributes: Attributes, key: string): string | undefined =>
  attributes.get(key) ?? attributes.get(key.replaceAll('.', '_'));

const routeOf = (attributes: Attributes, name: string): Readonly<Record<string, string>> => {
  if (attributeOf(attributes, 'span.kind') === 'SPAN_KIND_CONSUMER')
    return { 'messaging.destination.name': name };
  const [, method, route = ''] = HTTP_NAME.exec(name) ?? [];
  if (method !== undefined) return { 'http.request.method': method, 'http.route': route };
  return { 'http.route': name || (attributeOf(attributes, 'rpc.method') ?? '') };
};

/** Adds the attributes that a request metric would have. @returns `undefined`: these spans are no requests */
export const asRequestAttributes = (attributes: Attributes): Attributes | undefined => {
  const get = (key: string): string | undefined => attributeOf(attributes, key);
  const name = get('span.name') ?? '';
  const operation = get('messaging.operation.type') ?? get('messaging.operation') ?? name;
  if (get('span.kind') === 'SPAN_KIND_CONSUMER' && WAITING.test(operation)) return undefined;
  const isError = (get('status.code') ?? get('otel.status_code'))?.endsWith('ERROR') === true;
  const derived = Object.entries(routeOf(attributes, name)).filter(
    ([key, value]) => value !== '' && get(key) === undefined,
  );
  return new Map([...attributes, ...derived, ['otel.status_code', isError ? 'ERROR' : 'OK']]);
};
